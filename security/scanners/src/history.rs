//! The scanner `secrets`, and the jobs for the history that it leaves: other refs and older commits.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::{AccountId, Repository, RepositoryKey};
use frontend_content::short_id;
use git_id::ObjectId;
use git_pack::not_reached;
use git_services::{Link, Range};
use git_store::View;
use platform_db::Batch;
use platform_jobs::{Job, JobError, Lane, Progress, RefsPushed};
use review_findings::limits::{BYTES_PER_SCAN, FINDINGS_PER_REPORT};
use review_findings::{Extent, Policy, Report, Scanner, Scope, Selection, Target, walk_changes};
use scan_core::{Finding, SkipReason};
use scan_secrets::CustomRules;
use serde::{Deserialize, Serialize};

use crate::SecurityModule;
use crate::commits::{CommitScan, FILE_BYTES, Limits, Outcome};
use crate::inherit::Inheritance;
use crate::rules;

/// The time limit of one scan, and of one round.
pub(crate) const SCAN_TIMEOUT: Duration = Duration::from_secs(9 * 60);

/// The source of the findings of later rounds.
const HISTORY: &str = "secrets-history";

/// The limits of one round.
const ROUND: Limits = Limits {
    commits: 2000,
    pause_bytes: 256 << 20,
    max_bytes: BYTES_PER_SCAN,
};

/// The limits of the first round after a push or in a fork. The rest is bulk work, which a fork may inherit.
const SHORT_ROUND: Limits = Limits {
    commits: 100,
    pause_bytes: 16 << 20,
    ..ROUND
};

/// The time after which a fork looks again whether its parent's search has ended.
const PARENT_WAIT: Duration = Duration::from_secs(30);

/// The most such waits before each round.
const PARENT_WAITS: u32 = 120;

/// The most rounds for one range.
const ROUNDS: u32 = 1000;

/// The most tips, and the most known commits, in one job.
pub(crate) const JOB_COMMITS: usize = 4000;

/// One round of a search whose findings get the source `secrets-history`.
#[derive(Serialize, Deserialize)]
pub(crate) struct ScanHistory {
    repository: RepositoryKey,
    tips: Vec<String>,
    known: Vec<String>,
    round: u32,
    /// How often it has waited for the search of the fork's parent.
    #[serde(default)]
    waits: u32,
    /// The account that pushed the commits, if they come from one push.
    #[serde(default)]
    pusher: Option<AccountId>,
}

impl Job for ScanHistory {
    const NAME: &'static str = "security.history";
    const IS_SCAN: bool = true;
    const MAX_ATTEMPTS: u32 = 4;
    const LANE: Lane = Lane::Bulk;

    fn owner(&self) -> Option<platform_db::Statement> {
        Some(self.repository.owner_query())
    }
}

pub(crate) fn parse<'a>(ids: impl IntoIterator<Item = &'a String>) -> Vec<ObjectId> {
    ids.into_iter().filter_map(|id| id.parse().ok()).collect()
}

fn is_branch_or_tag(name: &str) -> bool {
    name.starts_with("refs/heads/") || name.starts_with("refs/tags/")
}

/// Returns a report that only adds findings.
fn to_report(outcome: Outcome, is_partial: bool) -> Report {
    let mut report = Report {
        skipped: outcome.skipped.into_values().collect(),
        extent: Extent::Paths(HashSet::new()),
        is_partial,
        ..Report::default()
    };
    for (finding, commit) in outcome.secrets.into_iter().rev() {
        report
            .commits
            .entry(finding.fingerprint())
            .or_insert(commit);
        report.findings.push(finding);
    }
    report.warnings.extend(is_partial.then(|| {
        format!(
            "The search for secrets stopped at its limit of commits, bytes or {FINDINGS_PER_REPORT} findings. \
             Older commits were not scanned."
        )
    }));
    report
}

/// Ignores the markers of commits that the default branch lacks. They are judged when they get there.
async fn ignore_unmerged_markers(view: &View, report: &mut Report) -> Result<(), JobError> {
    let marked = Vec::from_iter(report.findings.iter_mut().filter(|it| it.is_marked));
    let commit_of = |it: &&mut Finding| report.commits.get(&it.fingerprint()).copied();
    let (commits, tips) = (
        Vec::from_iter(marked.iter().filter_map(commit_of)),
        Vec::from_iter(view.refs().head_id()),
    );
    if commits.is_empty() {
        return Ok(());
    }
    let unmerged = view.run_with_timeout(SCAN_TIMEOUT, move |services| {
        not_reached(services.objects, tips, &commits, 1, services.cancel)
    });
    let unmerged: HashSet<ObjectId> = unmerged.await?.into_iter().collect();
    for finding in marked {
        finding.is_marked = commit_of(&finding).is_some_and(|it| !unmerged.contains(&it));
    }
    Ok(())
}

async fn scan_commits(
    target: &Target,
    rules: CustomRules,
    commits: Vec<Link>,
) -> Result<Report, JobError> {
    let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
        CommitScan::new(services.objects, &rules, Limits::WHOLE, services.cancel)
            .commits(&commits, Vec::new())
    });
    let outcome = scan.await?;
    let is_partial = outcome.is_partial();
    Ok(to_report(outcome, is_partial))
}

async fn scan_pull(target: &Target, rules: CustomRules) -> Result<Report, JobError> {
    let (head, known) = (target.commit, Vec::from_iter(target.base));
    let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
        let mut scan = CommitScan::new(services.objects, &rules, Limits::WHOLE, services.cancel);
        // The secrets that remain are reported on the head's lines.
        scan.commit(head, &known)?;
        scan.ignore_seen();
        let remaining = scan.outcome.secrets.len();
        Ok((
            remaining,
            scan.range(&Range {
                tips: vec![head],
                known,
            })?,
        ))
    });
    let (remaining, mut outcome) = scan.await?;
    for (finding, commit) in &mut outcome.secrets[remaining..] {
        let note = "A later commit removes it, but it stays in the history.";
        let text = format!(
            "Commit {} adds this secret. {note} {}",
            short_id(commit),
            finding.description
        );
        finding.description = text.trim_end().to_owned();
    }
    let is_partial = outcome.is_partial();
    let mut report = to_report(outcome, is_partial);
    if !is_partial {
        report.extent = Extent::All;
    }
    if report
        .skipped
        .iter()
        .any(|it| it.reason == SkipReason::TooLarge)
    {
        let range = (target.base, head);
        let selection = Selection {
            wanted: |_| true,
            max_bytes: FILE_BYTES,
        };
        let walk = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            walk_changes(services, range, selection, drop)
        });
        let mut walk = walk.await?;
        walk.skipped
            .retain(|it| it.reason == SkipReason::TooLarge && walk.old_gaps.contains(&it.path));
        report.old_gaps = walk.skipped.into_iter().map(|it| it.path).collect();
    }
    Ok(report)
}

#[async_trait]
impl Scanner for SecurityModule {
    fn source(&self) -> &str {
        "secrets"
    }

    async fn version(&self, policy: &Policy) -> Result<String, JobError> {
        Ok(rules::version(policy))
    }

    async fn scan(&self, target: &Target, policy: &Policy) -> Result<Report, JobError> {
        if target.scope != Scope::DefaultBranch {
            return scan_pull(target, rules::compile(policy)?).await;
        }
        let range = Range {
            tips: vec![target.commit],
            known: Vec::from_iter(target.base),
        };
        let limits = target.repository.fork_of.map_or(ROUND, |_| SHORT_ROUND);
        let report = self.round(target, policy, range, (0, limits), None).await?;
        if report.is_partial {
            // The next push replaces this scan's row, but the gap in the history stays.
            self.findings
                .record(target, HISTORY, to_report(Outcome::default(), true))
                .await?;
        } else if target.base.is_none() {
            let refs = target.view.refs().refs().iter();
            let refs =
                refs.filter(|it| is_branch_or_tag(it.name.as_str()) && it.id != target.commit);
            let others = Range {
                tips: refs.map(|it| it.id).collect(),
                known: vec![target.commit],
            };
            self.enqueue(target, &others, 1, None).await?;
        }
        Ok(report)
    }
}

impl SecurityModule {
    async fn enqueue(
        &self,
        target: &Target,
        range: &Range,
        round: u32,
        pusher: Option<AccountId>,
    ) -> Result<(), JobError> {
        let text = |ids: &[ObjectId]| {
            ids.iter()
                .take(JOB_COMMITS)
                .map(ObjectId::to_string)
                .collect()
        };
        for tips in range.tips.chunks(JOB_COMMITS) {
            let (repository, mut batch) = (target.repository.key, Batch::new());
            let job = ScanHistory {
                repository,
                tips: text(tips),
                known: text(&range.known),
                round,
                waits: 0,
                pusher,
            };
            job.enqueue(&self.findings.db, &mut batch)?;
            self.findings.db.execute(batch).await?;
        }
        Ok(())
    }

    /// Scans the newest commits of a range, and leaves the others to a job.
    async fn round(
        &self,
        target: &Target,
        policy: &Policy,
        range: Range,
        (round, limits): (u32, Limits),
        pusher: Option<AccountId>,
    ) -> Result<Report, JobError> {
        let (known, rules) = (range.known.clone(), rules::compile(policy)?);
        let scan = target.view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            CommitScan::new(services.objects, &rules, limits, services.cancel).range(&range)
        });
        let mut outcome = scan.await?;
        let tips = std::mem::take(&mut outcome.rest);
        let is_partial = outcome.is_cut || round == ROUNDS && !tips.is_empty();
        if !is_partial {
            self.enqueue(target, &Range { tips, known }, round + 1, pusher)
                .await?;
        }
        Ok(to_report(outcome, is_partial))
    }

    /// Opens a repository, unless it is not to be scanned.
    pub(crate) async fn open(
        &self,
        repository: Option<Repository>,
    ) -> Result<Option<(Repository, View)>, JobError> {
        match repository {
            Some(repository) if self.findings.policy(&repository).await?.scanning => {
                let view = View::open(&self.findings.state.git, &repository).await?;
                Ok(Some((repository, view)))
            }
            _ => Ok(None),
        }
    }

    /// Runs a round, or scans only the commits that a fork has `inherited`. It writes nothing if it finds nothing.
    async fn search(
        &self,
        (repository, view): (Repository, View),
        range: Range,
        round: u32,
        pusher: Option<AccountId>,
        inherited: Option<Vec<Link>>,
    ) -> Result<Progress, JobError> {
        if let Some(commit) = view.refs().head_id().or(range.tips.first().copied()) {
            let (view, scope) = (Arc::new(view), Scope::DefaultBranch);
            let target = Target {
                repository,
                view,
                scope,
                commit,
                base: None,
            };
            let policy = self.findings.policy(&target.repository).await?;
            let mut report = match inherited {
                Some(commits) => scan_commits(&target, rules::compile(&policy)?, commits).await?,
                None => {
                    let limits = if round == 0 { SHORT_ROUND } else { ROUND };
                    self.round(&target, &policy, range, (round, limits), pusher)
                        .await?
                }
            };
            report.pusher = pusher;
            if pusher.is_none() {
                ignore_unmerged_markers(&target.view, &mut report).await?;
            }
            if report.is_partial || !report.findings.is_empty() {
                // A later round does not cover the commits that an earlier one left out.
                let scans = self.findings.scans(target.repository.key, scope).await?;
                if let Some(partial) = scans
                    .into_iter()
                    .find(|it| it.source == HISTORY && it.is_partial)
                {
                    (report.is_partial, report.warnings) = (true, partial.warnings);
                }
                self.findings.record(&target, HISTORY, report).await?;
            }
        }
        Ok(Progress::Done)
    }

    pub(crate) async fn scan_history(self, job: ScanHistory) -> Result<Progress, JobError> {
        let repository = self
            .findings
            .state
            .forge
            .repositories
            .by_key(job.repository)
            .await?;
        let Some(opened) = self.open(repository).await? else {
            return Ok(Progress::Done);
        };
        let range = Range {
            tips: parse(&job.tips),
            known: parse(&job.known),
        };
        let inherited = match Box::pin(self.inherit(&opened.0, &range)).await? {
            Inheritance::Nothing => None,
            Inheritance::Commits(commits) => Some(commits),
            Inheritance::Pending if job.waits >= PARENT_WAITS => None,
            Inheritance::Pending => {
                let job = ScanHistory {
                    waits: job.waits + 1,
                    ..job
                };
                let mut batch = Batch::new();
                job.enqueue_after(&self.findings.db, &mut batch, PARENT_WAIT)?;
                self.findings.db.execute(batch).await?;
                return Ok(Progress::Done);
            }
        };
        Box::pin(self.search(opened, range, job.round, job.pusher, inherited)).await
    }

    /// Searches the pushed commits that the scans of the default branch will not see.
    pub(crate) async fn after_push(self, mut push: RefsPushed) -> Result<Progress, JobError> {
        push.updates
            .retain(|it| is_branch_or_tag(&it.name) && it.new.is_some());
        if push.updates.is_empty() {
            return Ok(Progress::Done);
        }
        let repositories = &self.findings.state.forge.repositories;
        let repository = match repositories.by_storage(push.repository).await? {
            // Unlike `by_storage`, this finds no deleted repository.
            Some(found) => repositories.by_key(found.key).await?,
            None => None,
        };
        let Some((repository, view)) = self.open(repository).await? else {
            return Ok(Progress::Done);
        };
        let default = view.refs().head_target().map(|name| name.as_str());
        let mut range = Range {
            tips: Vec::new(),
            known: Vec::from_iter(view.refs().head_id()),
        };
        for update in &push.updates {
            if Some(update.name.as_str()) == default {
                // A force-push may have removed commits before they were scanned.
                range.tips.extend(parse(&update.old));
            } else {
                range.tips.extend(parse(&update.new));
                range.known.extend(parse(&update.old));
            }
        }
        let pusher = Some(AccountId(push.actor.cast_signed()));
        Box::pin(self.search((repository, view), range, 0, pusher, None)).await
    }
}

//! The rows and refs of pull requests.

use std::collections::{BTreeMap, BTreeSet};

use domain::RepositoryKey;
use git_client::Refspec;
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_store::{Changes, RefUpdate};
use integrations_sources::Service;
use integrations_sources::model::{Issue, Pull};
use platform_db::sql;
use review_pulls::Analysis;
use tracker_core::Change;

use super::commits::{Commits, keeper};
use super::compare::{Compared, Diff, Tips, compare};
use super::git::fetch_options;
use super::reviews::reviewed_commits;
use super::tables::Table;
use super::text::line;
use super::{Result, Run};
use crate::import::to_json;
use crate::limits::{COMPARE_TIMEOUT, ITEM_ATTEMPTS, NAME_BYTES};

/// The head repository of a pull request whose branch is not here. Readers take it for a deleted fork.
const NO_REPOSITORY: RepositoryKey = RepositoryKey(0);

const UNSERVED_COMMITS: &str = "The source did not serve all commits of these pull requests.";

fn head_ref(prefix: &str, number: u64) -> Option<RefName> {
    RefName::new(&format!("{prefix}/{number}/head")).ok()
}

impl Run<'_> {
    /// Adds pull requests whose authors are loaded, with their `refs/pull/N/head`.
    pub(super) async fn add_pulls(&mut self, issues: Vec<Issue>) -> Result {
        let mut all = Box::pin(self.find_tips(&issues)).await?;
        let wanted = BTreeSet::from_iter(all.iter().flat_map(|it| it.fetched.clone()));
        let commits = Box::pin(self.fetch_commits(wanted)).await?;
        for (issue, tips) in issues.iter().zip(&mut all) {
            self.note_failed_commits(issue.number, tips, &commits);
            tips.fetched.retain(|id| commits.fetched.contains(id));
        }
        let view = self.view().await?;
        let refs = view.snapshot();
        let compared = view.run_with_timeout(COMPARE_TIMEOUT, move |services| {
            let compared = all
                .into_iter()
                .map(|it| Ok((compare(services, &refs, &it)?, it)));
            compared.collect::<std::result::Result<Vec<_>, ReadError>>()
        });
        for (issue, (compared, tips)) in issues.iter().zip(Box::pin(compared).await?) {
            let Some(compared) = compared else {
                let reason =
                    "Pull requests were left out because the repository has no commit for them.";
                self.omit_counted(issue.number, reason);
                continue;
            };
            self.add_pull(issue, &tips.pull, &compared)?;
            self.add_revision(issue, &compared.analysis).await?;
            Box::pin(self.add_reviews(issue.number, &tips.pull, &compared.analysis)).await?;
            let (id, own) = (
                self.issue_id(issue.number),
                head_ref("refs/pull", issue.number),
            );
            // A first run has fetched the source's own ref, which may have another name.
            let fetched = self
                .source_ref(issue.number)
                .filter(|it| !self.is_update() && Some(it) != own.as_ref());
            let unneeded = compared
                .reached
                .iter()
                .copied()
                .filter_map(keeper)
                .chain(fetched);
            self.rows.refs.extend(unneeded.map(|name| (id, name, None)));
            self.rows
                .refs
                .extend(own.map(|name| (id, name, Some(compared.analysis.head))));
        }
        Ok(())
    }

    /// Returns the name of the source's ref for a pull request's head.
    fn source_ref(&self, number: u64) -> Option<RefName> {
        let prefix = self.import.plan.service.and_then(Service::pull_refs)?;
        head_ref(prefix, self.pull_number_at_source(number))
    }

    /// Collects the commits that pull requests name. `fetched` has all that may have to be fetched.
    async fn find_tips(&mut self, issues: &[Issue]) -> Result<Vec<Tips>> {
        for issue in issues {
            Box::pin(self.fetch_fork(issue)).await?;
        }
        // An update leaves the source's refs there, because their numbers may be taken here.
        let remote = match self.is_update() {
            true => Some(self.module.git.list_refs(&self.remote()?).await?.refs),
            false => None,
        };
        let view = self.view().await?;
        let local = |name: RefName| view.refs().get(&name).map(|it| it.id);
        let tips = issues.iter().map(|issue| {
            let (pull, number) = (issue.pull.clone().unwrap_or_default(), issue.number);
            let own = head_ref("refs/pull", number).and_then(local);
            let ref_head = match (&remote, self.source_ref(number)) {
                (Some(refs), Some(name)) => refs.get(&name).copied(),
                (None, Some(name)) => own.or_else(|| local(name)),
                (_, None) => own.filter(|_| pull.fork_address.is_some()),
            };
            let mut named = reviewed_commits(&pull);
            named.push(pull.head.clone());
            named.extend(pull.is_merged.then(|| pull.merge_commit.clone()));
            let ids = named
                .iter()
                .filter_map(|it| it.parse::<ObjectId>().ok())
                .chain(ref_head);
            Tips {
                fetched: ids
                    .filter(|id| id.kind() == self.repository.hash && !id.is_null())
                    .collect(),
                is_open: issue.closed.is_none(),
                ref_head,
                pull,
            }
        });
        Ok(tips.collect())
    }

    fn note_failed_commits(&mut self, number: u64, tips: &Tips, commits: &Commits) {
        if let Some((_, cause)) = commits
            .failed
            .iter()
            .find(|it| tips.fetched.contains(&it.0))
        {
            self.omit_gap_in(number, UNSERVED_COMMITS, cause);
        }
    }

    pub(super) async fn write_refs(&self, wanted: Vec<(RefName, Option<ObjectId>)>) -> Result {
        if wanted.is_empty() {
            return Ok(());
        }
        let wanted = BTreeMap::from_iter(wanted);
        let writer = self.writer();
        let write = writer.write_all(move |context| {
            let updates = wanted.iter().filter_map(|(name, new)| {
                let (name, old, new) = (name.clone(), context.refs.get(name).map(|it| it.id), *new);
                (old != new).then_some(RefUpdate { name, old, new })
            });
            let (updates, pack) = (updates.collect(), None);
            Ok(Changes { updates, pack })
        });
        write.await?;
        Ok(())
    }

    /// Fetches an open pull request's head from its fork, if the source has no ref for it.
    async fn fetch_fork(&mut self, issue: &Issue) -> Result {
        let pull = issue.pull.as_ref().filter(|_| issue.closed.is_none());
        let Some((pull, address)) = pull.and_then(|it| Some((it, it.fork_address.as_ref()?)))
        else {
            return Ok(());
        };
        let Ok(remote) = self.import.plan.remote_at(address, &self.credentials) else {
            return Ok(());
        };
        let refspec = Refspec::new(
            format!("refs/heads/{}", pull.head_branch),
            format!("refs/pull/{}/head", issue.number),
        );
        let options = fetch_options(vec![refspec]);
        // A fork that is gone or private leaves its pull request without commits, which is reported.
        if let Err(error) = self
            .module
            .git
            .fetch(&remote, &self.repository, &options)
            .await
            && error.is_transient()
        {
            let cause = self.tolerate_transfer(ITEM_ATTEMPTS, error).await?;
            self.omit_gap_in(issue.number, UNSERVED_COMMITS, &cause);
        }
        Ok(())
    }

    fn add_pull(&mut self, issue: &Issue, pull: &Pull, compared: &Compared) -> Result {
        let (number, analysis, own) = (issue.number, &compared.analysis, self.repository.key);
        let [base_branch, head_branch] =
            [&pull.base_branch, &pull.head_branch].map(|it| line(it, NAME_BYTES));
        // An open pull request without its branch would be closed as soon as someone looks at it.
        let is_detached =
            pull.is_from_fork || (issue.closed.is_none() && !compared.has_head_branch);
        let key = format!("{own}:{head_branch}:{base_branch}");
        self.add_issue(issue, (!is_detached).then_some(key))?;
        let reason = match compared.diff {
            Diff::Empty => Some(
                "The source no longer has the commits of these pull requests, so their diff is empty.",
            ),
            Diff::Merge => Some(
                "These pull requests show the changes of their merge commit, because their own commits are gone.",
            ),
            Diff::OwnCommits if is_detached && issue.closed.is_none() => Some(
                "Forks were left out. These open pull requests have their commits, but follow no branch.",
            ),
            Diff::OwnCommits => None,
        };
        if let Some(reason) = reason {
            self.omit_in(number, reason, 1);
        }
        let (id, head) = (self.issue_id(number), analysis.head.to_string());
        let base = compared
            .has_base_branch
            .then_some(analysis.base.to_string());
        let merge_commit = compared.merge_commit.unwrap_or(analysis.head).to_string();
        let merge_commit = pull.is_merged.then_some(merge_commit);
        let merger = pull
            .is_merged
            .then(|| self.authors.get(issue.closed_by.as_ref()));
        let head_repository = if is_detached { NO_REPOSITORY } else { own };
        let comments: usize = pull.reviews.iter().map(|it| it.comments.len()).sum();
        // With `owners_head` at the head, no review is requested from code owners.
        self.rows.add(
            Table::Pulls,
            id,
            self.subject(number),
            &[
                &own,
                &number,
                &base_branch,
                &head_repository,
                &head_branch,
                &false,
                &compared.has_head_branch,
                &head,
                &base.unwrap_or_default(),
                &to_json(analysis)?,
                &head,
                &comments,
                &merge_commit,
                &merger,
            ],
        );
        if let (Some(commit), Some(actor), Some(time)) = (merge_commit, merger, issue.closed) {
            let base = base_branch;
            self.add_end(number, actor, time, &Change::Merged { commit, base })?;
        }
        Ok(())
    }

    /// Adds the first revision of a pull request, or another if its head has moved.
    async fn add_revision(&mut self, issue: &Issue, analysis: &Analysis) -> Result {
        let (subject, head) = (self.subject(issue.number), analysis.head.to_string());
        let last = "SELECT number, head FROM pull_revisions WHERE issue_id = $1 ORDER BY number DESC LIMIT 1";
        let last: Option<(u64, String)> = match self.is_update() {
            true => {
                self.module
                    .db
                    .fetch_optional(sql!(last, subject.issue))
                    .await?
            }
            false => None,
        };
        let key = self.key(issue.number);
        let (name, number, time) = match last {
            Some((_, last)) if last == head => return Ok(()),
            Some((number, _)) => (
                format!("revision {key} {number}"),
                number + 1,
                issue.updated,
            ),
            None => (format!("revision {key}"), 1, issue.created),
        };
        let (author, parent) = (self.authors.get(issue.author.as_ref()), subject.issue);
        self.rows.add(
            Table::Revisions,
            self.id(format_args!("{name}")),
            subject,
            &[
                &self.repository.key,
                &parent,
                &number,
                &head,
                &analysis.merge_base.to_string(),
                &false,
                &author,
                &time,
            ],
        );
        Ok(())
    }
}

//! A branch rule's requirements for reviews.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use domain::{AccountId, Repository};
use review_protection::{BranchSettings, Person, RequiredReviewer};
use review_pulls::{Attribution, OwnedFiles, Pull};
use review_reviews::StandingVerdict;
use tracker_core::{Reviewer, Verdict};

use crate::error::Result;
use crate::inputs::Inputs;
use crate::limits::LISTED_NAMES;
use crate::requirements::{count, naming};
use crate::{Merger, Requirement, RequirementKind};

const STALE: &str = "Approvals of earlier changes no longer count.";
const BY_SERVICE_ACCOUNT: &str = "A service account cannot approve.";
const BY_INITIATOR: &str =
    "The people behind the job or service account that opened it cannot approve.";
const BY_CONTRIBUTOR: &str =
    "A bot opened it, so one of the people who pushed its changes counts as its author.";
const UNKNOWN_CONTRIBUTOR: &str =
    "It needs one more than usual, because a bot opened it and not all of its pushers are known.";
const BY_PUSHER: &str = "The last pusher cannot approve.";
const UNKNOWN_INITIATOR: &str =
    "It needs one more than usual, because no known person started the job that opened it.";
const UNKNOWN_PUSHER: &str = "The last pusher is not known, so no approval can be checked against them. \
     Unless the push has only just happened, push a change from a user's account.";
const UNAPPROVED_PUSH: &str = "Someone other than the last pusher must approve the latest changes.";
const TOO_FEW_APPROVERS: &str = "Too few of the rule's approvers are still members or collaborators with \
     access; an administrator must update its list.";

/// The standing verdicts on a pull request, as one rule counts them.
struct Tally<'a> {
    rule: &'a BranchSettings,
    verdicts: Vec<StandingVerdict>,
    people: Arc<HashMap<AccountId, Person>>,
    /// Why approvals do not count, or why more are needed.
    notes: Vec<&'static str>,
}

impl Tally<'_> {
    fn counts(&self, account: AccountId) -> bool {
        self.people
            .get(&account)
            .is_some_and(|person| self.rule.counts_review(person))
    }

    fn with(&self, verdict: Verdict) -> impl Iterator<Item = &StandingVerdict> {
        self.verdicts.iter().filter(move |it| it.verdict == verdict)
    }

    fn is_outdated(&self, approval: &StandingVerdict) -> bool {
        approval.is_stale && (self.rule.dismiss_stale_approvals || self.rule.ignore_stale_approvals)
    }

    /// Drops the approvals of some accounts, and notes the reason if there were any.
    fn exclude(&mut self, note: &'static str, accounts: &BTreeSet<AccountId>) {
        let before = self.verdicts.len();
        self.verdicts
            .retain(|it| it.verdict != Verdict::Approved || !accounts.contains(&it.reviewer));
        if self.verdicts.len() < before {
            self.notes.push(note);
        }
    }

    /// Treats one contributor to a bot's pull request as its author. Returns whether that takes one more
    /// approval, because the author could be any of several approvers.
    fn discount(&mut self, contributors: &Attribution) -> bool {
        let approving = self
            .with(Verdict::Approved)
            .filter(|it| self.counts(it.reviewer) && !self.is_outdated(it))
            .filter(|it| contributors.accounts.contains(&it.reviewer))
            .count();
        if contributors.has_unknown {
            self.notes.push(UNKNOWN_CONTRIBUTOR);
        } else if approving > 1 {
            self.notes.push(BY_CONTRIBUTOR);
        } else {
            self.exclude(BY_CONTRIBUTOR, &contributors.accounts);
            return false;
        }
        true
    }

    fn approvals(&self, required: u64) -> Requirement {
        let counted = self
            .with(Verdict::Approved)
            .filter(|it| self.counts(it.reviewer));
        let (stale, valid): (Vec<_>, Vec<_>) = counted.partition(|it| self.is_outdated(it));
        let valid = valid.len() as u64;
        let tally = format!(
            "It has {valid} of {}.",
            count(required, "required approval")
        );
        let mut sentences = vec![tally.as_str()];
        sentences.extend((!stale.is_empty()).then_some(STALE));
        sentences.extend(self.notes.iter().copied());
        RequirementKind::Approvals.item((valid < required).then(|| sentences.join(" ")), &tally)
    }

    fn last_push(&self, pushers: &Attribution) -> Requirement {
        let is_approved = self
            .with(Verdict::Approved)
            .any(|it| !it.is_stale && self.counts(it.reviewer));
        let problem = match pushers.has_unknown {
            true => Some(UNKNOWN_PUSHER),
            false => (!is_approved).then_some(UNAPPROVED_PUSH),
        };
        RequirementKind::LastPush.item(
            problem.map(str::to_owned),
            "Someone other than the last pusher approved the latest changes.",
        )
    }

    /// Returns the requirement of a team, one of whose files changes. `name` is the team's, if the viewer sees it.
    fn team(&self, entry: &RequiredReviewer, name: Option<&String>, file: &str) -> Requirement {
        let is_member = |id: AccountId| {
            self.people
                .get(&id)
                .is_some_and(|it| it.teams.contains(&entry.team()))
        };
        let valid = self
            .with(Verdict::Approved)
            .filter(|it| {
                self.counts(it.reviewer) && !self.is_outdated(it) && is_member(it.reviewer)
            })
            .count() as u64;
        let required = u64::from(entry.minimum_approvals);
        let team = name.map_or_else(
            || "a team that is secret or does not exist here".to_owned(),
            |name| format!("the team {name}"),
        );
        let tally = format!(
            "It changes {file}, and has {valid} of {} by writers in {team}.",
            count(required, "required approval")
        );
        RequirementKind::Approvals.item((valid < required).then(|| tally.clone()), &tally)
    }

    fn code_owners(&self, owned: &[OwnedFiles], author: AccountId) -> Requirement {
        // An administrator takes part in the repair of a file that nobody else can approve.
        let is_by_administrator = self
            .people
            .get(&author)
            .is_some_and(Person::is_administrator);
        let may_repair = |person: &Person| person.is_administrator() || is_by_administrator;
        let is_approved = |files: &OwnedFiles| {
            let mut approvers = self
                .with(Verdict::Approved)
                .filter(|it| !self.is_outdated(it))
                .filter_map(|it| Some((it.reviewer, self.people.get(&it.reviewer)?)))
                .filter(|(_, person)| person.may_write() || self.rule.counts_review(person));
            if files.is_orphaned && files.is_repair {
                return approvers.any(|(_, person)| may_repair(person));
            }
            let owners = approvers.filter(|(id, person)| {
                files.names(*id) || files.teams.iter().any(|team| person.teams.contains(team))
            });
            owners.count() >= files.approvals
        };
        // Nobody could approve the files that only the author owns.
        let is_own = |files: &OwnedFiles| files.is_only_owner(author) && !files.is_orphaned;
        let waiting = owned
            .iter()
            .filter(|files| !is_own(files) && !is_approved(files));
        let problem = naming(
            "A code owner must approve",
            waiting.clone().flat_map(|files| &files.paths),
        );
        let problem = problem
            .map(|text| text + &explain_counts(waiting.clone()) + &explain_orphaned(waiting));
        RequirementKind::CodeOwners.item(problem, "No file waits for a code owner's approval.")
    }
}

/// Returns whether a rule has requirements for approvals, review requests or threads.
pub(crate) fn needs_reviews(rule: &BranchSettings) -> bool {
    rule.required_approvals > 0
        || rule.block_on_rejected_reviews
        || rule.block_on_official_review_requests
        || rule.require_code_owner_approval
        || rule.require_last_push_approval
        || rule.require_resolved_threads
        || !rule.required_reviewers.is_empty()
}

impl Inputs<'_> {
    /// Returns what the rule requires of approvals, review requests and threads.
    #[boxed::future]
    pub(crate) async fn review_items(
        &self,
        pull: &Pull,
        rule: &BranchSettings,
    ) -> Result<Vec<Requirement>> {
        if !needs_reviews(rule) {
            return Ok(Vec::new());
        }
        let opinions = self.opinions(pull).await?;
        let mut tally = Tally {
            notes: Vec::new(),
            rule,
            people: opinions.people,
            verdicts: opinions.verdicts,
        };
        let mut items = self
            .approval_items(pull, &opinions.initiators, &mut tally)
            .await?;
        if rule.block_on_rejected_reviews {
            let objections = tally
                .with(Verdict::ChangesRequested)
                .filter(|it| tally.counts(it.reviewer));
            let problem = some(
                objections.count() as u64,
                "Changes are requested by",
                "reviewer",
            );
            items.push(
                RequirementKind::RequestedChanges.item(problem, "No reviewer requests changes."),
            );
        }
        if rule.block_on_official_review_requests {
            let pending = opinions.requests.iter().filter(|reviewer| match reviewer {
                Reviewer::User(account) => tally.counts(*account),
                Reviewer::Team(team) => rule.counts_team(*team),
            });
            let problem = some(pending.count() as u64, "It waits for", "requested review");
            items.push(
                RequirementKind::ReviewRequests.item(problem, "No requested review is pending."),
            );
        }
        if rule.require_code_owner_approval {
            let owned = self.code_owners(pull).await?;
            items.push(tally.code_owners(&owned, pull.issue.author_id));
        }
        if rule.require_resolved_threads {
            let problem = some(
                self.unresolved_threads(pull).await?,
                "It has",
                "unresolved conversation",
            );
            items.push(RequirementKind::Threads.item(problem, "All conversations are resolved."));
        }
        Ok(items)
    }

    /// Drops the approvals that are no second person's, and returns what the rule requires of the rest.
    async fn approval_items(
        &self,
        pull: &Pull,
        initiators: &Attribution,
        tally: &mut Tally<'_>,
    ) -> Result<Vec<Requirement>> {
        let rule = tally.rule;
        let mut required = u64::from(
            rule.required_approvals
                .max(rule.require_last_push_approval.into()),
        );
        let teams = self.affected_reviewers(pull, rule).await?;
        let needs_owners = rule.require_code_owner_approval || !teams.is_empty();
        let services = tally
            .people
            .iter()
            .filter(|(_, person)| person.is_service_account);
        let services = services.map(|(id, _)| *id).collect();
        tally.exclude(BY_SERVICE_ACCOUNT, &services);
        tally.exclude(BY_INITIATOR, &initiators.accounts);
        if initiators.has_unknown && (required > 0 || needs_owners) {
            // Any one of the approvers could be that person.
            required = required.max(1) + 1;
            tally.notes.push(UNKNOWN_INITIATOR);
        }
        let mut last_push = None;
        if rule.require_last_push_approval {
            let pushers = self.last_pushers(pull).await?;
            tally.exclude(BY_PUSHER, &pushers.accounts);
            last_push = Some(tally.last_push(&pushers));
        }
        let is_approved = tally.with(Verdict::Approved).next().is_some();
        if is_approved
            && !initiators.has_unknown
            && (required > 0 || needs_owners)
            && let Some(contributors) = self.contributors(pull).await?
            && tally.discount(&contributors)
        {
            required = required.max(1) + 1;
        }
        if rule.enable_approvals_whitelist
            && required > 0
            && self
                .approvers_left(rule)
                .await?
                .is_some_and(|left| left < required)
        {
            tally.notes.push(TOO_FEW_APPROVERS);
        }
        let approvals = (required > 0).then(|| tally.approvals(required));
        let mut items = Vec::from_iter(approvals.into_iter().chain(last_push));
        for (entry, file) in teams {
            let name = self.team_names().await?.get(&entry.team());
            items.push(tally.team(&entry, name, &file));
        }
        Ok(items)
    }

    /// Returns the rule's required reviewers whose files it changes, each with one of those files.
    async fn affected_reviewers(
        &self,
        pull: &Pull,
        rule: &BranchSettings,
    ) -> Result<Vec<(RequiredReviewer, String)>> {
        if rule.required_reviewers.is_empty() || !pull.is_open() {
            return Ok(Vec::new());
        }
        let (view, range) = (self.view().await?, [pull.analysis.merge_base, pull.head()]);
        let protection = &self.merger.protection;
        Ok(protection
            .affected_reviewers(view, &rule.required_reviewers, range)
            .await?)
    }
}

impl Merger {
    /// Dismisses the approvals of earlier changes, if the rule says so. They already do not count.
    pub(crate) async fn dismiss_stale_approvals(
        &self,
        repository: &Repository,
        pull: Pull,
        pusher: AccountId,
    ) -> Result<()> {
        let rules = self
            .protection
            .branch_rules(repository, &pull.base_branch)
            .await?;
        if !pull.is_open() || !rules.iter().any(|rule| rule.dismiss_stale_approvals) {
            return Ok(());
        }
        let pull = self.pulls().refresh(repository, pull).await?;
        for approval in self.reviews.summary(repository, &pull).await?.verdicts {
            if approval.is_stale && approval.verdict == Verdict::Approved {
                let message = "The changes are no longer those that were approved.";
                self.reviews
                    .dismiss_as(&pull, approval.review, pusher, message)
                    .await?;
            }
        }
        Ok(())
    }
}

/// Returns a sentence for each line that needs several approvals, each after a space.
fn explain_counts<'a>(waiting: impl Iterator<Item = &'a OwnedFiles>) -> String {
    let several = waiting.filter(|files| files.approvals > 1 && !files.is_orphaned);
    let counts = BTreeSet::from_iter(several.map(|files| (files.line, files.approvals)));
    let sentences = counts
        .iter()
        .take(LISTED_NAMES)
        .map(|(line, count)| format!(" Line {line} of CODEOWNERS needs {count} approvals."));
    sentences.collect()
}

/// Returns the sentences that say why nobody can approve some of the files, each after a space.
fn explain_orphaned<'a>(waiting: impl Iterator<Item = &'a OwnedFiles>) -> String {
    let orphaned = Vec::from_iter(waiting.filter(|files| files.is_orphaned));
    let mut problems = Vec::from_iter(orphaned.iter().filter_map(|files| files.problem.as_deref()));
    problems.dedup();
    problems.truncate(LISTED_NAMES);
    if problems.is_empty() {
        return String::new();
    }
    let problems = problems.join(" ");
    if orphaned.iter().all(|files| files.is_unlisted) {
        return format!(" {problems}");
    }
    format!(
        " {problems} Correct CODEOWNERS in a pull request of its own; if that file has no owner left, an \
         administrator can approve it."
    )
}

/// Returns a sentence that ends in a counted noun, unless the number is 0.
fn some(number: u64, start: &str, noun: &str) -> Option<String> {
    (number > 0).then(|| format!("{start} {}.", count(number, noun)))
}

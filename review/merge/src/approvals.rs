//! A branch rule's requirements for reviews.

use std::collections::HashMap;

use domain::{AccountId, Repository};
use review_protection::{BranchSettings, Person};
use review_pulls::{OwnedFiles, Pull};
use review_reviews::StandingVerdict;
use tracker_core::{Reviewer, Verdict};

use crate::error::Result;
use crate::limits::LISTED_NAMES;
use crate::requirements::{count, naming};
use crate::{Merger, Requirement, RequirementKind};

/// The standing verdicts on a pull request, as one rule counts them.
struct Tally<'a> {
    rule: &'a BranchSettings,
    verdicts: Vec<StandingVerdict>,
    people: HashMap<AccountId, Person>,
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

    fn approvals(&self) -> Requirement {
        let counted = self
            .with(Verdict::Approved)
            .filter(|it| self.counts(it.reviewer));
        let (stale, valid): (Vec<_>, Vec<_>) = counted.partition(|it| self.is_outdated(it));
        let (valid, required) = (valid.len() as u64, u64::from(self.rule.required_approvals));
        let tally = format!(
            "It has {valid} of {}.",
            count(required, "required approval")
        );
        let note = match stale.is_empty() {
            true => "",
            false => " Approvals of earlier changes no longer count.",
        };
        RequirementKind::Approvals
            .item((valid < required).then(|| format!("{tally}{note}")), &tally)
    }

    fn code_owners(&self, owned: &[OwnedFiles], author: AccountId) -> Requirement {
        // An administrator takes part in the repair of a file that nobody else can approve.
        let is_by_administrator = self
            .people
            .get(&author)
            .is_some_and(Person::is_administrator);
        let may_repair = |person: &Person| person.is_administrator() || is_by_administrator;
        let is_approved = |files: &OwnedFiles| {
            let mut approvals = self
                .with(Verdict::Approved)
                .filter(|it| !self.is_outdated(it));
            approvals.any(|approval| {
                self.people.get(&approval.reviewer).is_some_and(|person| {
                    let is_in_team = files.teams.iter().any(|team| person.teams.contains(team));
                    let is_owner = is_in_team
                        || files.users.contains(&approval.reviewer)
                        || (files.is_orphaned && files.is_repair && may_repair(person));
                    is_owner && (person.may_write() || self.rule.counts_review(person))
                })
            })
        };
        // Nobody could approve the files that only the author owns.
        let is_own = |files: &OwnedFiles| {
            files.teams.is_empty() && files.users == [author] && !files.is_orphaned
        };
        let waiting = owned
            .iter()
            .filter(|files| !is_own(files) && !is_approved(files));
        let problem = naming(
            "A code owner must approve",
            waiting.clone().flat_map(|files| &files.paths),
        );
        let problem = problem.map(|text| text + &explain_orphaned(waiting));
        RequirementKind::CodeOwners.item(problem, "No file waits for a code owner's approval.")
    }
}

impl Merger {
    /// Returns what the rule requires of approvals, review requests and threads.
    pub(crate) async fn review_items(
        &self,
        repository: &Repository,
        pull: &Pull,
        rule: &BranchSettings,
    ) -> Result<Vec<Requirement>> {
        let is_needed = rule.required_approvals > 0
            || rule.block_on_rejected_reviews
            || rule.block_on_official_review_requests
            || rule.require_code_owner_approval
            || rule.require_resolved_threads;
        if !is_needed {
            return Ok(Vec::new());
        }
        let summary = self.reviews.summary(repository, pull).await?;
        let requests = match rule.block_on_official_review_requests {
            true => self.tracker().review_requests(&[pull.issue.id]).await?,
            false => Vec::new(),
        };
        let requested = requests.iter().filter_map(|(_, reviewer)| match reviewer {
            Reviewer::User(account) => Some(*account),
            Reviewer::Team(_) => None,
        });
        let accounts = Vec::from_iter(
            summary
                .verdicts
                .iter()
                .map(|it| it.reviewer)
                .chain(requested)
                .chain([pull.issue.author_id]),
        );
        let tally = Tally {
            rule,
            people: self.protection.people(repository, &accounts).await?,
            verdicts: summary.verdicts,
        };
        let mut items = Vec::from_iter((rule.required_approvals > 0).then(|| tally.approvals()));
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
            let pending = requests.iter().filter(|(_, reviewer)| match reviewer {
                Reviewer::User(account) => tally.counts(*account),
                Reviewer::Team(team) => rule.counts_team(*team),
            });
            let problem = some(pending.count() as u64, "It waits for", "requested review");
            items.push(
                RequirementKind::ReviewRequests.item(problem, "No requested review is pending."),
            );
        }
        if rule.require_code_owner_approval {
            let owned = self.pulls().code_owners(repository, pull).await?;
            items.push(tally.code_owners(&owned, pull.issue.author_id));
        }
        if rule.require_resolved_threads {
            let problem = some(
                summary.unresolved_threads,
                "It has",
                "unresolved conversation",
            );
            items.push(RequirementKind::Threads.item(problem, "All conversations are resolved."));
        }
        Ok(items)
    }

    /// Dismisses the approvals of earlier changes, if the rule says so. They already do not count.
    pub(crate) async fn dismiss_stale_approvals(
        &self,
        repository: &Repository,
        pull: Pull,
        pusher: AccountId,
    ) -> Result<()> {
        let rule = self
            .protection
            .branch_rule(repository, &pull.base_branch)
            .await?;
        if !pull.is_open() || !rule.is_some_and(|rule| rule.dismiss_stale_approvals) {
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

/// Returns the sentences that say why nobody can approve some of the files, each after a space.
fn explain_orphaned<'a>(waiting: impl Iterator<Item = &'a OwnedFiles>) -> String {
    let orphaned = waiting.filter(|files| files.is_orphaned);
    let mut problems = Vec::from_iter(orphaned.filter_map(|files| files.problem.as_deref()));
    problems.dedup();
    problems.truncate(LISTED_NAMES);
    if problems.is_empty() {
        return String::new();
    }
    format!(
        " {} Correct CODEOWNERS in a pull request of its own; if that file has no owner left, an \
         administrator can approve it.",
        problems.join(" ")
    )
}

/// Returns a sentence that ends in a counted noun, unless the number is 0.
fn some(number: u64, start: &str, noun: &str) -> Option<String> {
    (number > 0).then(|| format!("{start} {}.", count(number, noun)))
}

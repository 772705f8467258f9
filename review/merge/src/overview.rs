//! The merge states and review decisions of a list of pull requests.
//!
//! What they share is read once. A pull request is evaluated alone only where a branch rule or a blocking issue
//! decides.

use std::collections::HashMap;

use domain::statuses::StatusState;
use domain::{Repository, Viewer};
use git_id::ObjectId;
use platform_db::{sql, text_enum};
use review_protection::EffectiveRules;
use review_pulls::Pull;
use review_reviews::conditions::verdicts;
use tracker_core::query::{concat, distinct, is_in};
use tracker_core::{Condition, IssueId, Relation, Verdict};

use crate::error::Result;
use crate::limits::PULLS_PER_QUERY;
use crate::requirements::state_items;
use crate::{MergeState, Merger, RequirementKind, queued_condition};

text_enum! {
    /// Where the reviews of a pull request stand. The names are GitHub's.
    pub enum ReviewDecision {
        /// It has the approvals that its rules require.
        Approved = "APPROVED",
        /// A writer requests changes.
        ChangesRequested = "CHANGES_REQUESTED",
        /// It lacks a required approval.
        ReviewRequired = "REVIEW_REQUIRED",
    }
}

#[derive(Clone, Copy, Debug, Default, serde::Deserialize)]
pub(crate) struct Flags {
    id: i64,
    pub(crate) is_approved: bool,
    pub(crate) is_rejected: bool,
    pub(crate) is_queued: bool,
    pub(crate) has_blockers: bool,
    pub(crate) is_objection_open: bool,
    pub(crate) is_requested: bool,
    pub(crate) may_have_parent: bool,
}

/// The merge state of some pull requests of one repository. Its methods take one of those.
#[derive(Debug)]
pub struct Overview<'a> {
    pub(crate) merger: &'a Merger,
    pub(crate) repository: &'a Repository,
    rules: HashMap<String, EffectiveRules>,
    flags: HashMap<IssueId, Flags>,
    pub(crate) statuses: HashMap<ObjectId, StatusState>,
}

impl<'a> Overview<'a> {
    /// Reads the rules, verdicts and statuses of pull requests. Checks no permission.
    #[boxed::future]
    pub async fn load(
        merger: &'a Merger,
        repository: &'a Repository,
        pulls: &[&Pull],
    ) -> Result<Overview<'a>> {
        let (mut rules, mut flags, mut statuses) = (HashMap::new(), HashMap::new(), HashMap::new());
        let branches = distinct(pulls.iter().map(|it| &it.base_branch));
        let names = Vec::from_iter(branches.iter().map(|it| it.as_str()));
        rules.extend(
            branches.into_iter().cloned().zip(
                merger
                    .protection
                    .rules_of_branches(repository, &names)
                    .await?,
            ),
        );
        let select = select_flags();
        let forge = &merger.state().forge;
        for pulls in pulls.chunks(PULLS_PER_QUERY as usize) {
            let query = is_in(select.clone(), pulls.iter().map(|it| it.issue.id));
            flags.extend(
                forge
                    .db
                    .fetch_all::<Flags>(query)
                    .await?
                    .into_iter()
                    .map(|it| (IssueId(it.id), it)),
            );
            let heads = Vec::from_iter(pulls.iter().map(|it| it.head()));
            statuses.extend(forge.statuses.combined(repository.key, &heads).await?);
        }
        Ok(Self {
            merger,
            repository,
            rules,
            flags,
            statuses,
        })
    }

    pub(crate) fn flags(&self, pull: &Pull) -> Flags {
        self.flags.get(&pull.issue.id).copied().unwrap_or_default()
    }

    /// Returns the rules of a pull request's base branch.
    pub fn rules(&self, pull: &Pull) -> &EffectiveRules {
        &self.rules[&pull.base_branch]
    }

    /// Returns whether a pull request is in a merge queue.
    pub fn is_queued(&self, pull: &Pull) -> bool {
        self.flags(pull).is_queued
    }

    /// Returns the same as [`Merger::merge_state`].
    #[boxed::future]
    pub async fn merge_state(&self, viewer: &Viewer, pull: &Pull) -> Result<MergeState> {
        let is_plain = self.rules(pull).is_empty()
            && !self.flags(pull).has_blockers
            && state_items(pull).iter().all(|it| it.is_met);
        if !is_plain {
            return self.merger.merge_state(viewer, self.repository, pull).await;
        }
        Ok(match self.statuses.get(&pull.head()) {
            Some(state) if !state.has_passed() => MergeState::Unstable,
            _ => MergeState::Clean,
        })
    }

    /// Returns the decision, or `None` if nobody objects and no approval is required.
    #[boxed::future]
    pub async fn review_decision(&self, pull: &Pull) -> Result<Option<ReviewDecision>> {
        use RequirementKind::{Approvals, CodeOwners, LastPush};
        let flags = self.flags(pull);
        if flags.is_rejected {
            return Ok(Some(ReviewDecision::ChangesRequested));
        }
        let mut decision = None;
        for rule in self.rules(pull).iter() {
            for item in Box::pin(self.merger.review_items(self.repository, pull, rule)).await? {
                match item.kind {
                    Approvals | CodeOwners | LastPush if !item.is_met => {
                        return Ok(Some(ReviewDecision::ReviewRequired));
                    }
                    CodeOwners if !flags.is_approved => {}
                    Approvals | CodeOwners | LastPush => decision = Some(ReviewDecision::Approved),
                    _ => {}
                }
            }
        }
        Ok(decision)
    }
}

fn select_flags() -> platform_db::Statement {
    let blocked =
        "EXISTS (SELECT 1 FROM issue_relations x WHERE x.issue_id = i.id AND x.relation = $1)";
    let requested =
        "EXISTS (SELECT 1 FROM issue_reviewers x WHERE x.issue_id = i.id AND x.is_requested = 1)";
    let stacked = "EXISTS (SELECT 1 FROM pulls p CROSS JOIN pulls q WHERE p.issue_id = i.id \
        AND q.head_repository_id = p.repository_id AND q.head_branch = p.base_branch AND q.merge_commit IS NULL)";
    let conditions = [
        ("is_approved", verdicts(Verdict::Approved, 1)),
        ("is_rejected", verdicts(Verdict::ChangesRequested, 1)),
        ("is_queued", queued_condition()),
        (
            "has_blockers",
            Condition::new(sql!(blocked, Relation::BlockedBy)),
        ),
        (
            "is_objection_open",
            review_reviews::conditions::unanswered_objection(),
        ),
        ("is_requested", Condition::new(sql!(requested))),
        ("may_have_parent", Condition::new(sql!(stacked))),
    ];
    let columns = conditions.map(|(name, it)| {
        concat([
            sql!(", (CASE WHEN"),
            it.into_sql(),
            sql!(format!("THEN 1 ELSE 0 END) AS {name}")),
        ])
    });
    concat([
        sql!("SELECT i.id"),
        concat(columns),
        sql!("FROM issues i WHERE i.id"),
    ])
}

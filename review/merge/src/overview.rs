//! The merge states and review decisions of a list of pull requests.
//!
//! They cost the same statements for one pull request as for a page of them: see `inputs.rs`.

use std::collections::HashMap;

use domain::statuses::StatusState;
use domain::{Repository, RepositoryKey, Viewer};
use git_id::ObjectId;
use platform_db::{sql, text_enum};
use review_protection::EffectiveRules;
use review_pulls::Pull;
use review_reviews::conditions::verdicts;
use tracker_core::query::{concat, distinct, is_in};
use tracker_core::{Condition, IssueId, Relation, Verdict};

use crate::error::{MergeError, Result};
use crate::inputs::Inputs;
use crate::limits::PULLS_PER_QUERY;
use crate::requirements::state_items;
use crate::{MergeState, Merger, RequirementKind, Requirements, queued_condition};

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
    pub(crate) inputs: Inputs<'a>,
    flags: HashMap<IssueId, Flags>,
    pub(crate) statuses: HashMap<ObjectId, StatusState>,
}

impl<'a> Overview<'a> {
    /// Reads the rules, verdicts and statuses of pull requests. Checks no permission.
    #[boxed::future]
    pub async fn load(
        merger: &'a Merger,
        viewer: &'a Viewer,
        repository: &'a Repository,
        pulls: &[&'a Pull],
    ) -> Result<Overview<'a>> {
        let mut all = Self::load_each(merger, viewer, vec![(repository, pulls.to_vec())]).await?;
        all.pop().ok_or(MergeError::NotFound)
    }

    /// Like [`Self::load`], for the pull requests of several repositories, which share the queries.
    #[boxed::future]
    pub async fn load_each(
        merger: &'a Merger,
        viewer: &'a Viewer,
        groups: Vec<(&'a Repository, Vec<&'a Pull>)>,
    ) -> Result<Vec<Overview<'a>>> {
        let (mut branches, mut all) = (Vec::new(), Vec::<&Pull>::new());
        for (repository, pulls) in &groups {
            branches.push((
                *repository,
                distinct(pulls.iter().map(|it| it.base_branch.as_str())),
            ));
            all.extend(pulls);
        }
        let rules = merger.protection.rules_of_repositories(&branches).await?;
        let (db, mut flags) = (merger.db(), HashMap::new());
        let mut states = Vec::<(RepositoryKey, String, StatusState)>::new();
        for pulls in all.chunks(PULLS_PER_QUERY as usize) {
            let query = is_in(select_flags(), pulls.iter().map(|it| it.issue.id));
            let rows: Vec<Flags> = db.fetch_all(query).await?;
            flags.extend(rows.into_iter().map(|it| (IssueId(it.id), it)));
            states.append(&mut db.fetch_all(select_states(pulls)).await?);
        }
        let mut overviews = Vec::new();
        for (((repository, pulls), (_, names)), rules) in groups.iter().zip(branches).zip(rules) {
            let (mut own_flags, mut statuses) = (HashMap::new(), HashMap::new());
            for pull in pulls {
                let (id, head) = (pull.issue.id, pull.head().to_string());
                own_flags.extend(flags.get(&id).map(|it| (id, *it)));
                let own = states
                    .iter()
                    .filter(|it| it.0 == repository.key && it.1 == head);
                statuses
                    .extend(StatusState::combine(own.map(|it| it.2)).map(|it| (pull.head(), it)));
            }
            let rules = names.into_iter().map(str::to_owned).zip(rules).collect();
            overviews.push(Self {
                inputs: Inputs::new(merger, viewer, repository, pulls.clone(), rules),
                flags: own_flags,
                statuses,
            });
        }
        Ok(overviews)
    }

    pub(crate) fn flags(&self, pull: &Pull) -> Flags {
        self.flags.get(&pull.issue.id).copied().unwrap_or_default()
    }

    /// Returns the rules of a pull request's base branch.
    pub fn rules(&self, pull: &Pull) -> &EffectiveRules {
        self.inputs.rules(pull)
    }

    /// Returns whether a pull request is in a merge queue.
    pub fn is_queued(&self, pull: &Pull) -> bool {
        self.flags(pull).is_queued
    }

    /// Returns the same as [`Merger::requirements`].
    #[boxed::future]
    pub async fn requirements(&self, pull: &Pull) -> Result<Requirements> {
        self.inputs.requirements(pull).await
    }

    /// Returns the same as [`Merger::merge_state`].
    #[boxed::future]
    pub async fn merge_state(&self, pull: &Pull) -> Result<MergeState> {
        let is_plain = self.rules(pull).is_empty()
            && !self.flags(pull).has_blockers
            && state_items(pull).iter().all(|it| it.is_met);
        if !is_plain {
            return self.inputs.merge_state(pull).await;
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
            for item in self.inputs.review_items(pull, rule).await? {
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

/// Selects the different states of the latest statuses of each head.
fn select_states(pulls: &[&Pull]) -> platform_db::Statement {
    let select = "SELECT DISTINCT repository_id, commit_id, state FROM commit_statuses WHERE is_latest = 1 \
        AND repository_id";
    concat([
        is_in(
            sql!(select),
            distinct(pulls.iter().map(|it| it.issue.repository_id)),
        ),
        is_in(
            sql!("AND commit_id"),
            pulls.iter().map(|it| it.head().to_string()),
        ),
    ])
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

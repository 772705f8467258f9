//! Summaries of where pull requests stand on their way to a merge.

use std::collections::HashMap;

use domain::repositories::MergeMethod;
use domain::{AccountId, Repository, Viewer};
use platform_db::{Db, DbError, sql, text_enum};
use review_pulls::{Mergeability, Pull};
use runtime::Timestamp;
use tracker_core::query::fetch_in;
use tracker_core::{Condition, IssueId};

use crate::error::Result;
use crate::inputs::Inputs;
use crate::limits::PULLS_PER_QUERY;
use crate::pending::from_json;
use crate::{MergeOptions, Merger, RequirementKind};

text_enum! {
    /// The main obstacle to a merge, for any caller. The names are GitHub's.
    pub enum MergeState {
        /// A rule requires the head to contain the base.
        Behind = "behind",
        /// Another requirement is unmet.
        Blocked = "blocked",
        /// There is none.
        Clean = "clean",
        /// Git cannot merge it.
        Dirty = "dirty",
        /// It is a draft.
        Draft = "draft",
        /// It is closed, or was not evaluated.
        Unknown = "unknown",
        /// It can be merged, although a status has not passed.
        Unstable = "unstable",
    }
}

impl MergeState {
    /// Returns the state if it does not depend on rules and statuses.
    pub fn of_row(pull: &Pull) -> Option<Self> {
        match pull.analysis.mergeability {
            _ if !pull.is_open() => Some(Self::Unknown),
            Mergeability::Conflicts | Mergeability::Unrelated | Mergeability::TooLarge => {
                Some(Self::Dirty)
            }
            _ => pull.issue.is_draft.then_some(Self::Draft),
        }
    }
}

/// The request to merge a pull request once its requirements are met.
#[derive(Clone, Debug)]
pub struct AutoMerge {
    /// The user who enabled it.
    pub actor: AccountId,
    /// The method.
    pub method: MergeMethod,
    /// The first line of the commit message, unless it is the default.
    pub title: Option<String>,
    /// The rest of the message, unless it is the default.
    pub message: Option<String>,
    /// When it was enabled.
    pub enabled: Timestamp,
}

/// Loads the auto-merges of some pull requests. Checks no permission.
#[boxed::future]
pub async fn auto_merges(
    db: &Db,
    pulls: &[IssueId],
) -> Result<HashMap<IssueId, AutoMerge>, DbError> {
    let select = "SELECT issue_id, actor_id, method, options, created FROM pending_merges \
         WHERE sequence = 0 AND issue_id";
    let rows: Vec<(IssueId, AccountId, MergeMethod, String, Timestamp)> =
        fetch_in(db, [select, ""], pulls, PULLS_PER_QUERY as usize).await?;
    let mut found = HashMap::new();
    for (issue, actor, method, options, enabled) in rows {
        let MergeOptions { title, message, .. } = from_json(&options)?;
        found.insert(
            issue,
            AutoMerge {
                actor,
                method,
                title,
                message,
                enabled,
            },
        );
    }
    Ok(found)
}

/// Matches the pull requests that are in a merge queue.
pub fn queued_condition() -> Condition {
    Condition::ids(sql!(
        "SELECT issue_id FROM pending_merges WHERE sequence > 0"
    ))
}

impl Merger {
    /// Summarises the requirements of a pull request, apart from the viewer's permission to merge.
    #[boxed::future]
    pub async fn merge_state(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
    ) -> Result<MergeState> {
        if let Some(state) = MergeState::of_row(pull) {
            return Ok(state);
        }
        let inputs = Inputs::load(self, viewer, repository, vec![pull]).await?;
        inputs.merge_state(pull).await
    }
}

impl Inputs<'_> {
    #[boxed::future]
    pub(crate) async fn merge_state(&self, pull: &Pull) -> Result<MergeState> {
        if let Some(state) = MergeState::of_row(pull) {
            return Ok(state);
        }
        let found = self.requirements(pull).await?;
        if found.lacks(RequirementKind::UpToDate) {
            return Ok(MergeState::Behind);
        }
        if found
            .unmet()
            .any(|item| item.kind != RequirementKind::Permission)
        {
            return Ok(MergeState::Blocked);
        }
        let statuses = self.statuses(pull).await?;
        Ok(match statuses.iter().all(|it| it.state.has_passed()) {
            true => MergeState::Clean,
            false => MergeState::Unstable,
        })
    }
}

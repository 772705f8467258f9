//! Finds out in one query which optional parts an issue has, so that its page loads only those.

use domain::DbError;
use platform_db::sql;
use serde::Deserialize;

use crate::{Issue, Tracker};

const SELECT: &str = "SELECT \
     CASE WHEN EXISTS (SELECT 1 FROM issue_labels WHERE issue_id = $1) THEN 1 ELSE 0 END AS has_labels, \
     CASE WHEN EXISTS (SELECT 1 FROM issue_assignees WHERE issue_id = $1) THEN 1 ELSE 0 END AS has_assignees, \
     CASE WHEN EXISTS (SELECT 1 FROM issue_attachments WHERE post_id = $1) THEN 1 ELSE 0 END AS has_attachments, \
     CASE WHEN EXISTS (SELECT 1 FROM issue_reactions WHERE issue_id = $1) THEN 1 ELSE 0 END AS has_reactions, \
     CASE WHEN EXISTS (SELECT 1 FROM issue_relations WHERE issue_id = $1) THEN 1 ELSE 0 END AS has_relations, \
     CASE WHEN EXISTS (SELECT 1 FROM sub_issues WHERE child_id = $1) THEN 1 ELSE 0 END AS has_parent, \
     CASE WHEN EXISTS (SELECT 1 FROM sub_issues WHERE issue_id = $1) THEN 1 ELSE 0 END AS has_sub_issues";

/// The optional parts that an issue has. It covers those that a viewer may not read, so never show it.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct IssueParts {
    /// Whether it has a label.
    pub has_labels: bool,
    /// Whether it has an assignee.
    pub has_assignees: bool,
    /// Whether its body has an attachment.
    pub has_attachments: bool,
    /// Whether its body or a comment has a reaction.
    pub has_reactions: bool,
    /// Whether it has a relation to another issue.
    pub has_relations: bool,
    /// Whether it is a sub-issue.
    pub has_parent: bool,
    /// Whether it has a sub-issue.
    pub has_sub_issues: bool,
}

impl IssueParts {
    /// Makes a reader look for every part.
    pub(super) const ALL: Self = Self {
        has_labels: true,
        has_assignees: true,
        has_attachments: true,
        has_reactions: true,
        has_relations: true,
        has_parent: true,
        has_sub_issues: true,
    };
}

impl Tracker {
    /// Returns which optional parts an issue has.
    #[boxed::future]
    pub async fn parts_of(&self, issue: &Issue) -> Result<IssueParts, DbError> {
        self.db.fetch_one(sql!(SELECT, issue.id)).await
    }
}

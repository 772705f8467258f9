//! The filters and orders of lists.

use domain::{AccountId, TeamId};
use platform_db::{Statement, sql};
use runtime::Timestamp;

use crate::{Condition, Kind, LabelId, Measure, MilestoneId, State};

/// A range of the time of the last change. Both ends are included.
#[derive(Clone, Copy, Debug, Default)]
pub struct Period {
    /// The earliest time.
    pub since: Option<Timestamp>,
    /// The latest time.
    pub before: Option<Timestamp>,
}

/// A filter on a value that an issue may lack.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Match<T> {
    /// No filter.
    #[default]
    All,
    /// Issues without a value.
    Missing,
    /// Issues with any of these values.
    AnyOf(Vec<T>),
}

/// The order of a list of issues.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sort {
    /// The last opened first.
    #[default]
    Newest,
    /// The first opened first.
    Oldest,
    /// The last changed first.
    RecentlyUpdated,
    /// The last changed last.
    LeastRecentlyUpdated,
    /// The last closed first.
    RecentlyClosed,
    /// The most comments first.
    MostComments,
    /// The fewest comments first.
    LeastComments,
    /// The highest vote score first.
    MostVotes,
    /// The earliest due date first, and those without one last.
    NearestDue,
    /// The latest due date first, and those without one last.
    FarthestDue,
    /// Pinned ones first, then the newest.
    Priority,
    /// By any measure, without an index.
    By {
        /// The measure.
        measure: Measure,
        /// Whether the greatest comes first.
        is_descending: bool,
    },
}

impl Sort {
    /// The orders that have a name in addresses.
    pub const ALL: [(Self, &'static str); 11] = [
        (Self::Newest, "latest"),
        (Self::Oldest, "oldest"),
        (Self::RecentlyUpdated, "recentupdate"),
        (Self::LeastRecentlyUpdated, "leastupdate"),
        (Self::RecentlyClosed, "recentclose"),
        (Self::MostComments, "mostcomment"),
        (Self::LeastComments, "leastcomment"),
        (Self::MostVotes, "mostvotes"),
        (Self::NearestDue, "nearduedate"),
        (Self::FarthestDue, "farduedate"),
        (Self::Priority, "priority"),
    ];

    /// Parses a name in [`Self::ALL`].
    pub fn parse(name: &str) -> Option<Self> {
        let found = Self::ALL.iter().find(|(_, known)| *known == name);
        found.map(|(sort, _)| *sort)
    }
}

/// Selects issues. The default selects all, of both kinds and states.
#[derive(Clone, Debug, Default)]
pub struct IssueFilter {
    /// Only issues or only pull requests.
    pub kind: Option<Kind>,
    /// Only open or only closed ones.
    pub state: Option<State>,
    /// Words and quoted phrases that the number, title, body or comments must contain.
    pub text: String,
    /// An issue needs one label of each group. An empty group matches nothing.
    pub labels: Vec<Vec<LabelId>>,
    /// Labels that it must not have.
    pub excluded_labels: Vec<LabelId>,
    /// Only those without labels.
    pub is_unlabeled: bool,
    /// Its milestone.
    pub milestone: Match<MilestoneId>,
    /// Its assignees.
    pub assignee: Match<AccountId>,
    /// Its author.
    pub author: Option<AccountId>,
    /// An account that it mentions.
    pub mentioned: Option<AccountId>,
    /// An account whose review is requested, directly or through a team.
    pub review_requested: Option<AccountId>,
    /// An account that has reviewed it.
    pub reviewed_by: Option<AccountId>,
    /// An account that takes part in it or has subscribed to it.
    pub involves: Option<AccountId>,
    /// Only locked ones, or none.
    pub is_locked: Option<bool>,
    /// Only drafts, or none.
    pub is_draft: Option<bool>,
    /// Only merged ones, or none.
    pub is_merged: Option<bool>,
    /// The time of its last change.
    pub updated: Period,
    /// The owner of its repository.
    pub owner: Option<AccountId>,
    /// A team that has its repository. The caller checks that the viewer may see the team.
    pub team: Option<TeamId>,
    /// A further SQL condition on the issue `i`, such as one on a pull request's base branch.
    pub condition: Option<Statement>,
    /// Further conditions that must all hold.
    pub conditions: Vec<Condition>,
    /// The order.
    pub sort: Sort,
}

/// The numbers of open and closed issues that match a filter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StateCounts {
    /// The open ones.
    pub open: u64,
    /// The closed ones.
    pub closed: u64,
    /// Whether a search had too many results to count them all.
    pub is_lower_bound: bool,
}

/// Selects milestones.
#[derive(Clone, Debug, Default)]
pub struct MilestoneFilter {
    /// Only open or only closed ones.
    pub state: Option<State>,
    /// A part of the title, in any case.
    pub title: String,
    /// The order.
    pub sort: MilestoneSort,
    /// Whether the order is reversed.
    pub is_descending: bool,
}

/// The order of a list of milestones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum MilestoneSort {
    /// By due date, and those without one last.
    #[default]
    Due,
    /// By the share of closed issues.
    Completeness,
    /// By number.
    Number,
    /// By the time of creation.
    Created,
    /// By the time of the last edit.
    Updated,
}

/// The order of a list of comments. The default is the oldest first.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommentOrder {
    /// Whether the time of the last edit counts.
    pub by_update: bool,
    /// Whether the newest comes first.
    pub is_descending: bool,
}

impl CommentOrder {
    /// Returns `ORDER BY`, given the column of the last edit and the columns of the default order.
    pub fn clause(self, updated: &str, columns: &[&str]) -> Statement {
        let direction = if self.is_descending { "DESC" } else { "ASC" };
        let first = self.by_update.then_some(updated);
        let terms = Vec::from_iter(
            first
                .iter()
                .chain(columns)
                .map(|it| format!("{it} {direction}")),
        );
        sql!(format!("ORDER BY {}", terms.join(", ")))
    }
}

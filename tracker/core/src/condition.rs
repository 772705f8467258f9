//! Conditions on issues that can be combined and negated.

use domain::repositories::RepositoryVisibility;
use domain::{AccountId, RepositoryKey, TeamId};
use platform_db::{Statement, sql};

use crate::query::{concat, is_in};
use crate::review_requests::requests_of_account;
use crate::{CloseReason, IssueId, Kind, LabelId, MilestoneId, name_key};

/// A condition on the issue `i`, for [`IssueFilter::conditions`](crate::IssueFilter::conditions).
#[derive(Clone, Debug)]
pub struct Condition {
    pub(crate) sql: Statement,
    /// Whether its own index yields the ids, so that a query should start there.
    pub(crate) yields_ids: bool,
}

/// A number, or a time in seconds, that a range can limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Measure {
    /// When it was opened.
    Created,
    /// When it last changed.
    Updated,
    /// When it was closed or merged.
    Closed,
    /// When it was merged.
    Merged,
    /// The number of its comments.
    Comments,
    /// The number of reactions to its body, or of those with one of the known names.
    Reactions(Option<&'static str>),
    /// Comments and reactions together.
    Interactions,
}

impl Measure {
    /// Returns its SQL expression, in which a time has milliseconds.
    pub(crate) fn expression(self) -> String {
        const REACTIONS: &str =
            "SELECT count(*) FROM issue_reactions x WHERE x.issue_id = i.id AND x.post_id = i.id";
        match self {
            Self::Created => "i.created".to_owned(),
            Self::Updated => "i.updated".to_owned(),
            Self::Closed => "i.closed".to_owned(),
            Self::Merged => "i.merged".to_owned(),
            Self::Comments => "i.comment_count".to_owned(),
            Self::Reactions(None) => format!("({REACTIONS})"),
            Self::Reactions(Some(name)) => format!("({REACTIONS} AND x.content = '{name}')"),
            Self::Interactions => format!("i.comment_count + ({REACTIONS})"),
        }
    }
}

/// A text of an issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TextField {
    /// The title.
    Title,
    /// The description.
    Body,
    /// Any comment.
    Comments,
}

impl Condition {
    /// Returns its SQL, for a query whose issues are `i`.
    pub fn into_sql(self) -> Statement {
        self.sql
    }

    /// Returns whether a query should start from its index rather than from the repository's.
    pub fn yields_ids(&self) -> bool {
        self.yields_ids
    }

    /// Wraps an SQL condition on the issue `i`.
    pub fn new(condition: Statement) -> Self {
        Self {
            sql: concat([sql!("("), condition, sql!(")")]),
            yields_ids: false,
        }
    }

    /// Matches the issues whose ids an indexed query selects.
    pub fn ids(query: Statement) -> Self {
        Self {
            sql: concat([sql!("i.id IN ("), query, sql!(")")]),
            yields_ids: true,
        }
    }

    /// Matches these issues.
    pub fn among(ids: &[IssueId]) -> Self {
        Self {
            sql: is_in(sql!("i.id"), ids),
            yields_ids: true,
        }
    }

    /// Matches no issue.
    pub fn never() -> Self {
        Self::new(sql!("1 = 0"))
    }

    /// Matches what any of the conditions matches.
    pub fn any(conditions: Vec<Self>) -> Self {
        let either = |one: Self, other: Self| Self {
            yields_ids: one.yields_ids && other.yields_ids,
            ..Self::new(concat([one.sql, sql!("OR"), other.sql]))
        };
        conditions
            .into_iter()
            .reduce(either)
            .unwrap_or_else(Self::never)
    }

    /// Matches what both conditions match.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self::new(concat([self.sql, sql!("AND"), other.sql]))
    }

    /// Matches all other issues, also those for which this condition is NULL.
    #[must_use]
    pub fn negate(self) -> Self {
        Self::new(concat([
            sql!("CASE WHEN"),
            self.sql,
            sql!("THEN 1 ELSE 0 END = 0"),
        ]))
    }

    /// Matches issues or pull requests.
    pub fn kind(kind: Kind) -> Self {
        Self::new(sql!("i.is_pull = $1", kind == Kind::Pull))
    }

    /// Matches closed and merged ones.
    pub fn closed() -> Self {
        Self::new(sql!("i.is_closed = 1"))
    }

    /// Matches merged pull requests.
    pub fn merged() -> Self {
        Self::new(sql!("i.merged IS NOT NULL"))
    }

    /// Matches drafts.
    pub fn draft() -> Self {
        Self::new(sql!("i.is_draft = 1"))
    }

    /// Matches locked ones.
    pub fn locked() -> Self {
        Self::new(sql!("i.lock_reason IS NOT NULL"))
    }

    /// Matches those with a label.
    pub fn has_label() -> Self {
        Self::new(sql!("i.label_count > 0"))
    }

    /// Matches those with an assignee.
    pub fn has_assignee() -> Self {
        Self::new(sql!("i.assignee_count > 0"))
    }

    /// Matches those with a milestone.
    pub fn has_milestone() -> Self {
        Self::new(sql!("i.milestone_id IS NOT NULL"))
    }

    /// Matches those assigned to an account.
    pub fn assignee(account: AccountId) -> Self {
        let select = "SELECT issue_id FROM issue_assignees WHERE account_id = $1";
        Self::ids(sql!(select, account))
    }

    /// Matches those that mention an account.
    pub fn mentions(account: AccountId) -> Self {
        let select = "SELECT issue_id FROM issue_mentions WHERE account_id = $1";
        Self::ids(sql!(select, account))
    }

    /// Matches those to which an account is subscribed.
    pub fn subscriber(account: AccountId) -> Self {
        let select =
            "SELECT issue_id FROM issue_subscriptions WHERE account_id = $1 AND is_subscribed = 1";
        Self::ids(sql!(select, account))
    }

    /// Matches those that an account has reviewed.
    pub fn reviewed_by(account: AccountId) -> Self {
        let select =
            "SELECT issue_id FROM issue_reviewers WHERE reviewer_id = $1 AND has_reviewed = 1";
        Self::ids(sql!(select, account))
    }

    /// Matches those that request an account's review by name.
    pub fn user_review_requested(account: AccountId) -> Self {
        let select =
            "SELECT issue_id FROM issue_reviewers WHERE reviewer_id = $1 AND is_requested = 1";
        Self::ids(sql!(select, account))
    }

    /// Matches those that request a team's review. The caller checks that the viewer may see the team.
    pub fn team_review_requested(team: TeamId) -> Self {
        let select =
            "SELECT issue_id FROM issue_reviewers WHERE reviewer_id = $1 AND is_requested = 1";
        Self::ids(sql!(select, team))
    }

    /// Matches those that request an account's review, directly or through a team.
    pub fn review_requested(account: AccountId) -> Self {
        let select = format!("SELECT issue_id FROM {}", requests_of_account());
        Self::ids(sql!(select, account))
    }

    /// Matches those that an account opened.
    pub fn author(account: AccountId) -> Self {
        Self::new(sql!("i.author_id = $1", account))
    }

    /// Matches those on which an account has commented.
    pub fn commenter(account: AccountId) -> Self {
        let exists = "i.comment_count > 0 AND EXISTS (SELECT 1 FROM issue_posts x \
             WHERE x.issue_id = i.id AND x.is_comment = 1 AND x.author_id = $1)";
        Self::new(sql!(exists, account))
    }

    /// Matches issues that were closed for a reason.
    pub fn close_reason(reason: CloseReason) -> Self {
        Self::new(sql!("i.is_pull = 0 AND i.close_reason = $1", reason))
    }

    /// Matches those with any of these labels.
    pub fn labels(ids: &[LabelId]) -> Self {
        Self::ids(is_in(
            sql!("SELECT issue_id FROM issue_labels WHERE label_id"),
            ids,
        ))
    }

    /// Matches those in a milestone.
    pub fn milestone(id: MilestoneId) -> Self {
        Self::new(sql!("i.milestone_id = $1", id))
    }

    /// Matches those whose milestone has a title, in any case.
    pub fn milestone_title(title: &str) -> Self {
        let named = "i.milestone_id IN (SELECT id FROM milestones WHERE title_key = $1)";
        Self::new(sql!(named, name_key(title)))
    }

    /// Matches those of a repository.
    pub fn repository(key: RepositoryKey) -> Self {
        Self::new(sql!("i.repository_id = $1", key))
    }

    fn in_repositories(condition: Statement) -> Self {
        let start = "EXISTS (SELECT 1 FROM repositories r WHERE r.id = i.repository_id AND (";
        Self::new(concat([sql!(start), condition, sql!("))")]))
    }

    /// Matches those in the repositories of an owner.
    pub fn owner(owner: AccountId) -> Self {
        Self::in_repositories(sql!("r.owner_id = $1", owner))
    }

    /// Matches those in repositories that an account owns, or has as a member or a collaborator.
    pub fn affiliated(account: AccountId) -> Self {
        let granted = "r.owner_id = $1 OR EXISTS (SELECT 1 FROM access a WHERE a.account_id = $1 \
             AND a.owner_id = r.owner_id AND a.repository_id IN (0, r.id))";
        Self::in_repositories(sql!(granted, account))
    }

    /// Matches those in archived repositories.
    pub fn archived() -> Self {
        Self::in_repositories(sql!("r.archived IS NOT NULL"))
    }

    /// Matches those in repositories with a visibility.
    pub fn visibility(visibility: RepositoryVisibility) -> Self {
        let condition = match visibility {
            RepositoryVisibility::Public => "r.is_private = 0",
            RepositoryVisibility::Internal => "r.is_private = 1 AND r.is_internal = 1",
            RepositoryVisibility::Private => "r.is_private = 1 AND r.is_internal = 0",
        };
        Self::in_repositories(sql!(condition))
    }

    /// Matches those whose measure is in a range that includes both ends.
    pub fn within(measure: Measure, min: Option<i64>, max: Option<i64>) -> Self {
        let scale = match measure {
            Measure::Created | Measure::Updated | Measure::Closed | Measure::Merged => 1000,
            Measure::Comments | Measure::Reactions(_) | Measure::Interactions => 1,
        };
        let min = min.unwrap_or(0).saturating_mul(scale);
        let max = max
            .unwrap_or(i64::MAX)
            .saturating_mul(scale)
            .saturating_add(scale - 1);
        let between = format!("{} BETWEEN $1 AND $2", measure.expression());
        Self::new(sql!(between, min, max))
    }

    /// Matches those with a substring in a text, ignoring the case of ASCII letters. It has no index.
    pub fn contains(field: TextField, part: &str) -> Self {
        const IN_POST: &str = "EXISTS (SELECT 1 FROM issue_posts x WHERE x.issue_id = i.id \
             AND x.is_comment = $2 AND replace(lower(x.body), $1, '') <> lower(x.body))";
        let part = part.to_ascii_lowercase().replace('\0', " ");
        Self::new(match field {
            TextField::Title => sql!("replace(lower(i.title), $1, '') <> lower(i.title)", part),
            TextField::Body => sql!(IN_POST, part, false),
            TextField::Comments => sql!(IN_POST, part, true),
        })
    }
}

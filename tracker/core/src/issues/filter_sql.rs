//! The SQL conditions of a filter.

use platform_db::{SqlBuilder, Statement, ToValue, sql};

use crate::query::concat;
use crate::review_requests::requests_of_account;
use crate::{IssueFilter, Match};

/// Returns the conditions whose own index yields the ids of the issues.
pub(super) fn id_conditions(filter: &IssueFilter) -> Vec<Statement> {
    let requested = requests_of_account();
    let by_account = [
        (filter.mentioned, "issue_mentions WHERE account_id = $1"),
        (
            filter.involves,
            "issue_subscriptions WHERE account_id = $1 AND is_subscribed = 1",
        ),
        (
            filter.reviewed_by,
            "issue_reviewers WHERE reviewer_id = $1 AND has_reviewed = 1",
        ),
        (filter.review_requested, requested.as_str()),
    ];
    let mut sources: Vec<Statement> = by_account
        .into_iter()
        .filter_map(|(id, text)| Some(sql!(text, id?)))
        .collect();
    sources.extend(
        filter
            .labels
            .iter()
            .map(|group| is_one_of(sql!("issue_labels WHERE label_id"), group)),
    );
    if let Match::AnyOf(accounts) = &filter.assignee {
        sources.push(is_one_of(
            sql!("issue_assignees WHERE account_id"),
            accounts,
        ));
    }
    let condition = |source| concat([sql!("AND i.id IN (SELECT issue_id FROM"), source, sql!(")")]);
    sources.into_iter().map(condition).collect()
}

pub(super) fn column_conditions(filter: &IssueFilter) -> Vec<Statement> {
    fn equals(column: &str, value: Option<impl ToValue>) -> Option<Statement> {
        Some(sql!(format!("AND {column} = $1"), value?))
    }
    let is_set = |column: &str, is_set: Option<bool>| {
        Some(sql!(format!(
            "AND {column} IS {}NULL",
            if is_set? { "NOT " } else { "" }
        )))
    };
    let milestone = match &filter.milestone {
        Match::All => None,
        Match::Missing => is_set("i.milestone_id", Some(false)),
        Match::AnyOf(ids) => Some(is_one_of(sql!("AND i.milestone_id"), ids)),
    };
    let excluded = (!filter.excluded_labels.is_empty()).then(|| {
        let start = "AND (i.label_count = 0 OR NOT EXISTS (SELECT 1 FROM issue_labels x \
             WHERE x.issue_id = i.id AND x.label_id";
        concat([is_one_of(sql!(start), &filter.excluded_labels), sql!("))")])
    });
    let conditions = [
        equals("i.author_id", filter.author),
        equals("i.is_draft", filter.is_draft),
        equals("i.label_count", filter.is_unlabeled.then_some(0)),
        equals(
            "i.assignee_count",
            (filter.assignee == Match::Missing).then_some(0),
        ),
        is_set("i.merged", filter.is_merged),
        is_set("i.lock_reason", filter.is_locked),
        milestone,
        excluded,
        Some(filter.updated.conditions("i.updated")),
        filter
            .condition
            .clone()
            .map(|it| concat([sql!("AND ("), it, sql!(")")])),
    ];
    conditions.into_iter().flatten().collect()
}

/// Appends `IN (…)` without padding, because the values of a filter count against a limit.
pub(super) fn is_one_of(start: Statement, values: &[impl ToValue]) -> Statement {
    SqlBuilder::new(start)
        .push_exact_in("", values.iter().map(ToValue::to_value).collect())
        .build()
}

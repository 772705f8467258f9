//! The connections `issues` and `pullRequests`, with their filters.

use std::collections::HashMap;

use domain::{Repository, RepositoryKey};
use github_models::issues::find_login;
use platform_db::sql;
use review_pulls::conditions::{base, head};
use tracker_core::query::{concat, distinct, is_in};
use tracker_core::{Condition, Kind, MilestoneId, TrackerError, name_key, readable_condition};

use crate::context::Context;
use crate::engine::{Error, Field, Input, Result, Value};
use crate::limits::{IDS_PER_QUERY, PAGE};
use crate::links::Link;
use crate::listing::{Listing, SortKey};

/// The kind of the lists' parents.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Repository,
    Milestone,
    /// Labels as one repository uses them, for an organisation's are shared.
    Label(RepositoryKey),
    Author,
    /// Head branches, each by the id of one of its pull requests.
    HeadBranch,
}

/// Returns the kind that a field reads, or `None` for either.
pub(super) fn kind(field: &Field<'_>) -> Option<Kind> {
    match field.name {
        "issue" | "issues" => Some(Kind::Issue),
        "pullRequest" | "pullRequests" | "associatedPullRequests" => Some(Kind::Pull),
        _ => None,
    }
}

/// Returns a parent's id if the viewer may read what the field lists in its repository.
pub(super) fn if_readable(field: &Field<'_>, repository: &Repository, parent: i64) -> Option<i64> {
    matches!(field.cx.reads(repository, kind(field)), Ok(true)).then_some(parent)
}

/// Reads a filter's list of names, in the form in which they are compared.
pub(super) fn name_keys(input: Input<'_>, name: &str) -> Result<Option<Vec<String>>> {
    match input.strings(name).filter(|it| !it.is_empty()) {
        Some(names) if names.len() > PAGE as usize => Err(Error::unprocessable(format!(
            "`{name}` takes at most {PAGE} names."
        ))),
        names => Ok(names.map(|it| it.into_iter().map(name_key).collect())),
    }
}

/// Returns a connection for each parent. `repository` is the one that all of them are in, if there is one.
#[boxed::future]
pub(super) async fn load(
    field: &Field<'_>,
    scope: Scope,
    parents: Vec<Option<i64>>,
    repository: Option<&Repository>,
) -> Result<Vec<Value>> {
    let (cx, args, filter) = (field.cx, field.args, field.args.get("filterBy"));
    let is_pull = kind(field) == Some(Kind::Pull);
    let mut conditions = filter_by(cx, filter, repository).await?;
    conditions.extend(labeled(args)?);
    conditions.push(in_states(
        args.strings("states").or(filter.strings("states")),
        is_pull,
    ));
    if args.strings("states").is_some() {
        conditions.extend(
            filter
                .strings("states")
                .map(|it| in_states(Some(it), is_pull)),
        );
    }
    conditions.extend(args.str("baseRefName").map(base));
    conditions.extend(
        args.str("headRefName")
            .map(|it| head(repository.map(|it| it.key), it)),
    );
    // `+ 0` keeps SQLite off the repository's indexes where a filter's own is the better start.
    let (from, parent) = match scope {
        Scope::Repository if conditions.iter().any(Condition::yields_ids) => {
            (sql!("FROM issues i WHERE"), "(i.repository_id + 0)")
        }
        Scope::Repository => (sql!("FROM issues i WHERE"), "i.repository_id"),
        Scope::Milestone => (sql!("FROM issues i WHERE"), "i.milestone_id"),
        Scope::Author => (
            concat([
                sql!("FROM issues i WHERE"),
                readable_condition(&cx.viewer),
                sql!("AND"),
            ]),
            "i.author_id",
        ),
        Scope::HeadBranch => {
            let from = "FROM pulls f JOIN pulls h ON h.head_repository_id = f.head_repository_id \
                AND h.head_branch = f.head_branch JOIN issues i ON i.id = h.issue_id WHERE";
            let from = concat([sql!(from), readable_condition(&cx.viewer), sql!("AND")]);
            (from, "f.issue_id")
        }
        Scope::Label(key) => {
            let from = "FROM issue_labels l JOIN issues i ON i.id = l.issue_id WHERE i.repository_id + 0 = $1 AND";
            (sql!(from, key), "l.label_id")
        }
    };
    let conditions = concat(
        conditions
            .into_iter()
            .flat_map(|it| [sql!("AND"), it.into_sql()]),
    );
    let (order, is_descending) = field.order();
    let spans_repositories = matches!(scope, Scope::Author | Scope::HeadBranch);
    let listing = Listing {
        from: concat([from, sql!("i.is_pull = $1", is_pull), conditions]),
        parent,
        id: "i.id",
        key: SortKey::Number(match order {
            "COMMENTS" => "i.comment_count",
            "UPDATED_AT" => "i.updated",
            _ if spans_repositories => "i.created",
            _ => "i.number",
        }),
        tie: if spans_repositories {
            "i.id"
        } else {
            "i.number"
        },
        is_descending,
    };
    listing.links(field, parents, Link::Issue).await
}

/// Returns a connection of the pull requests from each of a repository's branches.
#[boxed::future]
pub(crate) async fn of_branches(
    field: &Field<'_>,
    repository: &Repository,
    branches: &[&str],
) -> Result<Vec<Value>> {
    let select = "SELECT head_branch, min(issue_id) FROM pulls WHERE head_repository_id = $1 AND head_branch";
    let mut parents = HashMap::new();
    for names in branches.chunks(IDS_PER_QUERY) {
        field.cx.budget.load(1)?;
        let query = is_in(sql!(select, repository.key), names.iter().copied());
        let query = concat([query, sql!("GROUP BY head_branch")]);
        parents.extend(field.cx.db().fetch_all::<(String, i64)>(query).await?);
    }
    let parents = branches.iter().map(|it| parents.get(*it).copied());
    load(field, Scope::HeadBranch, parents.collect(), None).await
}

/// The condition always names `is_closed`, which precedes the sort key in every index.
fn in_states(states: Option<Vec<&str>>, is_pull: bool) -> Condition {
    let states = states
        .filter(|it| !it.is_empty())
        .unwrap_or_else(|| vec!["OPEN", "CLOSED", "MERGED"]);
    let closed = is_in(
        sql!("i.is_closed"),
        distinct(states.iter().map(|it| *it != "OPEN")),
    );
    let merged = match (states.contains(&"CLOSED"), states.contains(&"MERGED")) {
        (true, false) if is_pull => "AND i.merged IS NULL",
        (false, true) => "AND (i.is_closed = 0 OR i.merged IS NOT NULL)",
        _ => "",
    };
    Condition::new(concat([closed, sql!(merged)]))
}

/// Returns the condition that an issue has any of the `labels`.
fn labeled(input: Input<'_>) -> Result<Option<Condition>> {
    let start = "i.label_count > 0 AND EXISTS (SELECT 1 FROM issue_labels x CROSS JOIN labels n \
         WHERE x.issue_id = i.id AND n.id = x.label_id AND n.name_key";
    let names = name_keys(input, "labels")?;
    Ok(names.map(|names| Condition::new(concat([is_in(sql!(start), names), sql!(")")]))))
}

async fn filter_by(
    cx: &Context,
    filter: Input<'_>,
    repository: Option<&Repository>,
) -> Result<Vec<Condition>> {
    let mut conditions = Vec::from_iter(labeled(filter)?);
    for name in [
        "assignee",
        "createdBy",
        "mentioned",
        "milestone",
        "milestoneNumber",
    ] {
        let condition = match (name, filter.str(name)) {
            _ if !filter.has(name) => continue,
            ("createdBy" | "mentioned", None) => continue,
            ("assignee", None) => Some(Condition::has_assignee().negate()),
            ("assignee", Some("*")) => Some(Condition::has_assignee()),
            ("assignee", Some(login)) => find_login(cx, cx.tracker(), repository, login)
                .await?
                .map(Condition::assignee),
            ("createdBy", Some(login)) => find_login(cx, cx.tracker(), repository, login)
                .await?
                .map(Condition::author),
            ("mentioned", Some(login)) => find_login(cx, cx.tracker(), repository, login)
                .await?
                .map(Condition::mentions),
            (_, None) => Some(Condition::has_milestone().negate()),
            (_, Some("*")) => Some(Condition::has_milestone()),
            ("milestone", Some(id)) => id.parse().ok().map(MilestoneId).map(Condition::milestone),
            (_, Some(number)) => milestone(cx, repository, number)
                .await?
                .map(Condition::milestone),
        };
        conditions.push(condition.unwrap_or_else(Condition::never));
    }
    conditions.extend(
        filter
            .time("since")
            .map(|it| Condition::new(sql!("i.updated >= $1", it))),
    );
    if filter.bool("viewerSubscribed") == Some(true) {
        conditions.push(Condition::subscriber(cx.user()?.id));
    }
    Ok(conditions)
}

async fn milestone(
    cx: &Context,
    repository: Option<&Repository>,
    number: &str,
) -> Result<Option<MilestoneId>> {
    let repository = repository.ok_or_else(|| {
        Error::unprocessable("`milestoneNumber` filters the issues of one repository.")
    })?;
    match cx
        .tracker()
        .milestone_by_number(&cx.viewer, repository, number.parse().unwrap_or(0))
        .await
    {
        Err(TrackerError::NotFound) => Ok(None),
        found => Ok(Some(found?.id)),
    }
}

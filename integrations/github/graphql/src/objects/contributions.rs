//! A user's contributions, from the activity that the viewer may see. Commits count for the person who pushed them.

use std::collections::BTreeMap;
use std::time::Duration;

use domain::accounts::Owner;
use domain::social::{Activity, ActivityKind as Kind, Feed};
use domain::tokens::Category;
use domain::{RepositoryKey, Slice};
use frontend_core::time::rfc3339;
use github_core::NodeId;
use indexmap::IndexMap;
use runtime::Timestamp;
use serde_json::{Value as Json, json};

use crate::engine::{Error, Field, Result, Value, from_json};
use crate::links::Link;

const DAY: u64 = 86_400_000;
const LEVELS: [&str; 5] = [
    "NONE",
    "FIRST_QUARTILE",
    "SECOND_QUARTILE",
    "THIRD_QUARTILE",
    "FOURTH_QUARTILE",
];
const KINDS: [&str; 5] = [
    "commit",
    "issue",
    "pull_request",
    "pull_request_review",
    "repository",
];

/// Returns the kind of contribution that an activity is, and how many.
fn weigh(it: &Activity) -> (&'static str, u64) {
    match it.kind {
        Kind::Push | Kind::CreateBranch => (KINDS[0], it.details.commit_count),
        Kind::OpenIssue => (KINDS[1], 1),
        Kind::OpenPull => (KINDS[2], 1),
        Kind::ApprovePull | Kind::RejectPull => (KINDS[3], 1),
        Kind::CreateRepository => (KINDS[4], 1),
        _ => ("", 0),
    }
}

/// Resolves `contributionsCollection` or `repositoriesContributedTo`.
#[boxed::future]
pub(super) async fn load(user: &Owner, field: &Field<'_>) -> Result<Value> {
    let (cx, args, mut all) = (field.cx, field.args, Vec::new());
    cx.require_scope(Category::Repository)?;
    let to = args
        .time("to")
        .or(args
            .time("from")
            .map(|it| it.plus(Duration::from_millis(365 * DAY))))
        .unwrap_or(cx.db().now());
    let from = args
        .time("from")
        .unwrap_or(Timestamp(to.0.saturating_sub(365 * DAY)));
    if from > to || to.0 - from.0 > 366 * DAY {
        return Err(Error::unprocessable(
            "`from` must be at most a year before `to`.",
        ));
    }
    for offset in (0..).step_by(250) {
        cx.budget.load(10)?;
        let page = cx
            .state
            .forge
            .social()
            .feed(
                &cx.viewer,
                Feed::Actor(user.id),
                None,
                Slice { offset, limit: 250 },
            )
            .await?;
        let is_last = page.items.last().is_none_or(|it| it.time < from);
        all.extend(
            page.items
                .into_iter()
                .filter(|it| (from..=to).contains(&it.time) && weigh(it).1 > 0),
        );
        if is_last {
            break;
        }
    }
    if field.name == "contributionsCollection" {
        all.retain(|it| {
            args.str("organizationID")
                .is_none_or(|id| NodeId::account(&it.repository.owner).to_string() == id)
        });
        return Ok(from_json(
            &collection(user, &all, from, to),
            "ContributionsCollection",
            Value::Null,
            None,
        ));
    }
    let kinds = args.strings("contributionTypes");
    all.retain(|it| {
        (args.bool("includeUserRepositories") == Some(true) || it.repository.owner.id != user.id)
            && kinds.as_ref().is_none_or(|kinds| {
                kinds
                    .iter()
                    .any(|kind| kind.eq_ignore_ascii_case(weigh(it).0))
            })
    });
    let keys =
        indexmap::IndexSet::<RepositoryKey>::from_iter(all.iter().map(|it| it.repository.key));
    Ok(field
        .paging()?
        .all(
            keys.iter()
                .map(|it| Value::Link(Link::Repository, it.0))
                .collect(),
        )
        .into())
}

fn collection(user: &Owner, all: &[Activity], from: Timestamp, to: Timestamp) -> Json {
    let describe = |it: &&Activity| {
        let (key, number) = (it.repository.key, it.ref_name.parse().unwrap_or(0));
        json!({
            "occurred_at": rfc3339(it.time), "user": { "id": user.id }, "repository": { "id": key }, "commit_count": weigh(it).1,
            "issue": NodeId::Issue(key, number), "pull_request": NodeId::PullRequest(key, number),
        })
    };
    let mut years = Vec::from_iter(
        all.iter()
            .filter_map(|it| rfc3339(it.time)[..4].parse::<u32>().ok()),
    );
    years.dedup();
    let mut json = json!({
        "started_at": rfc3339(from), "ended_at": rfc3339(to), "user": { "id": user.id }, "is_single_day": from.0 / DAY == to.0 / DAY,
        "has_any_contributions": !all.is_empty(), "contribution_calendar": calendar(all, from, to), "contribution_years": years,
    });
    for kind in KINDS {
        let (found, mut groups) = (
            Vec::from_iter(all.iter().filter(|it| weigh(it).0 == kind)),
            IndexMap::<_, Vec<Json>>::new(),
        );
        for it in &found {
            groups
                .entry(it.repository.key)
                .or_default()
                .push(describe(it));
        }
        groups.sort_by_cached_key(|_, it| std::cmp::Reverse(it.len()));
        json[format!("total_{kind}_contributions")] =
            found.iter().map(|it| weigh(it).1).sum::<u64>().into();
        json[format!("total_repositories_with_contributed_{kind}s")] = groups.len().into();
        json[format!("{kind}_contributions")] = found.iter().map(describe).collect();
        json[format!("{kind}_contributions_by_repository")] = groups
            .iter()
            .map(|(key, it)| json!({ "repository": { "id": key }, "contributions": it }))
            .collect();
    }
    json
}

fn calendar(all: &[Activity], from: Timestamp, to: Timestamp) -> Json {
    let mut counts = BTreeMap::from_iter((from.0 / DAY..=to.0 / DAY).map(|day| (day, 0)));
    for it in all {
        *counts.entry(it.time.0 / DAY).or_default() += weigh(it).1;
    }
    let (most, days) = (
        counts.values().fold(1_u64, |most, it| most.max(*it)),
        Vec::from_iter(counts),
    );
    // Day 0 was a Thursday.
    let (weekday, date) = (
        |day: u64| (day + 4) % 7,
        |day: u64| rfc3339(Timestamp(day * DAY))[..10].to_owned(),
    );
    let weeks = days.chunk_by(|_, next| weekday(next.0) > 0).map(|week| {
let days = week.iter().map(|&(day, count)| {
let level = LEVELS[(4 * count).div_ceil(most) as usize];
json!({ "date": date(day), "weekday": weekday(day), "contribution_count": count, "contribution_level": level })
});
json!({ "first_day": date(week[0].0), "contribution_days": Json::from_iter(days) })
});
    let months = days.chunk_by(|_, next| !date(next.0).ends_with("-01")).map(|month| {
let first: jiff::civil::Date = date(month[0].0).parse().unwrap_or_default();
let weeks = month.iter().filter(|it| weekday(it.0) == 0 || it.0 == days[0].0).count();
json!({ "first_day": first.to_string(), "name": first.strftime("%b").to_string(), "year": first.year(), "total_weeks": weeks }) });
    json!({ "months": Json::from_iter(months), "total_contributions": days.iter().map(|it| it.1).sum::<u64>(), "weeks": Json::from_iter(weeks) })
}

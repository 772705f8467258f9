//! The events of issues.

mod model;
mod timeline;

use axum::extract::Path;
use domain::{Page, Repository, Slice};
use frontend_core::permission::Read;
use github_core::models::Team;
use github_core::{Error, Paging, Result, Routes, ok};
use github_models::issues::Issue;
use serde::Deserialize;
use tracker_api::{Context, Target};
use tracker_core::limits::LABELS_PER_ISSUE;
use tracker_core::query::distinct;
use tracker_core::{EntryId, EntryScope, IssueId, TimelineEntry};

use self::model::{EVENT_TYPES, Event};
use crate::api::Api;

/// The most events of one entry, which it has if all labels are replaced.
const EVENTS_PER_ENTRY: i64 = 2 * LABELS_PER_ISSUE as i64;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/issues/events", of_repository)
        .get("/repos/{owner}/{repo}/issues/events/{event_id}", get)
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/events",
            of_issue,
        )
        .get(
            "/repos/{owner}/{repo}/issues/{issue_number}/timeline",
            timeline::list,
        )
}

#[derive(Deserialize)]
struct EventPath {
    event_id: i64,
}

/// Returns the events of each entry.
async fn events_of(
    api: &Api,
    repo: &Repository,
    entries: &[(IssueId, TimelineEntry)],
) -> Result<Vec<Vec<Event>>> {
    let ids = distinct(entries.iter().filter_map(|it| it.1.change.team()));
    let teams = api.pulls().visible_teams(api.viewer(), repo, &ids).await?;
    let models = Team::load_all(&api.cx, &repo.owner, &teams).await?;
    let events = entries.iter().map(|(_, entry)| {
        let team = teams
            .iter()
            .zip(&models)
            .find(|it| Some(it.0.id) == entry.change.team());
        Event::of(entry, team.map(|it| it.1), repo, &api.cx.urls)
    });
    Ok(events.collect())
}

/// Loads events of any issues, the newest first, each with its issue.
async fn with_issues(
    api: &Api,
    repo: &Repository,
    scope: EntryScope,
    slice: Slice,
) -> Result<Page<Event>> {
    let tracker = api.tracker();
    let Page {
        items: entries,
        total,
    } = tracker
        .entries_of_types(api.viewer(), repo, scope, EVENT_TYPES, slice)
        .await?;
    let ids = distinct(entries.iter().map(|it| it.0));
    let details = tracker
        .details(repo, tracker.issues_by_ids(&ids).await?)
        .await?;
    let issues = Issue::load_all(&api.cx, tracker, &details).await?;
    let (events, mut items) = (events_of(api, repo, &entries).await?, Vec::new());
    for ((id, _), events) in entries.iter().zip(events) {
        let issue = details.iter().zip(&issues).find(|it| it.0.issue.id == *id);
        for mut event in events.into_iter().rev() {
            event.issue = issue.map(|it| Box::new(it.1.clone()));
            items.push(event);
        }
    }
    Ok(Page { items, total })
}

async fn of_repository(api: Api, Context { repo, .. }: Context<Read>, paging: Paging) -> Result {
    let page = with_issues(&api, &repo, EntryScope::Repository, paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

async fn get(
    api: Api,
    Context { repo, .. }: Context<Read>,
    Path(EventPath { event_id }): Path<EventPath>,
) -> Result {
    let first = EntryId(event_id.saturating_sub(EVENTS_PER_ENTRY));
    let scope = EntryScope::Ids(first, EntryId(event_id));
    let nearest = Slice {
        limit: 1,
        offset: 0,
    };
    let page = with_issues(&api, &repo, scope, nearest).await?;
    let event = page.items.iter().find(|it| it.id == event_id);
    event.map(ok).ok_or_else(Error::not_found)
}

async fn of_issue(api: Api, target: Target<Read>, paging: Paging) -> Result {
    let (repo, scope) = (&target.repo, EntryScope::Issue(target.issue().id));
    let page = api
        .tracker()
        .entries_of_types(api.viewer(), repo, scope, EVENT_TYPES, paging.slice())
        .await?;
    let events = events_of(&api, repo, &page.items).await?;
    Ok(paging.respond(&Vec::from_iter(events.into_iter().flatten()), page.total))
}

//! The timeline of an issue: its events, comments, reviews and cross-references.

use frontend_core::permission::Read;
use github_core::models::SimpleUser;
use github_core::{Error, Paging, Query, Result, Time, Unsupported};
use github_models::issues::{Issue, IssueComment, Review};
use review_reviews::ReviewId;
use serde::{Deserialize, Serialize};
use tracker_api::Target;
use tracker_core::{Change, EntryScope, IssueId, TimelineEntry};

use super::events_of;
use super::model::{EVENT_TYPES, Event};
use crate::api::Api;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct TimelineQuery {
    #[serde(rename = "exclude")]
    _exclude: Unsupported,
}

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum Item<'a> {
    Commented {
        actor: Box<SimpleUser>,
        #[serde(flatten)]
        comment: &'a IssueComment,
    },
    Reviewed(&'a Review),
    CrossReferenced {
        actor: Box<SimpleUser>,
        created_at: Time,
        updated_at: Time,
        source: Source<'a>,
    },
    #[serde(untagged)]
    Event(&'a Event),
}

#[derive(Serialize)]
#[serde(tag = "type", rename = "issue")]
struct Source<'a> {
    issue: &'a Issue,
}

async fn reviews_of(
    api: &Api,
    target: &Target<Read>,
    entries: &[(IssueId, TimelineEntry)],
) -> Result<Vec<Review>> {
    let ids = Vec::from_iter(entries.iter().filter_map(|it| match it.1.change {
        Change::ReviewSubmitted { review, .. } => Some(ReviewId(review)),
        _ => None,
    }));
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let pull = api.pulls().by_id(target.issue().id).await?;
    let (repo, pull) = (&target.repo, pull.ok_or_else(Error::not_found)?);
    let rows = api.reviews().find(api.viewer(), repo, &pull, &ids).await?;
    let mut reviews = Review::load_all(&api.cx, api.tracker(), repo, pull.number(), &rows).await?;
    for review in &mut reviews {
        review.state.make_ascii_lowercase();
    }
    Ok(reviews)
}

pub(super) async fn list(
    api: Api,
    target: Target<Read>,
    _: Query<TimelineQuery>,
    paging: Paging,
) -> Result {
    let (cx, tracker, repo) = (&api.cx, api.tracker(), &target.repo);
    let types = [
        EVENT_TYPES,
        &["commented", "referenced", "review_submitted"],
    ]
    .concat();
    let scope = EntryScope::Issue(target.issue().id);
    let page = tracker
        .entries_of_types(api.viewer(), repo, scope, &types, paging.slice())
        .await?;
    let entries = &page.items;
    let comments = Vec::from_iter(entries.iter().filter_map(|it| it.1.comment.clone()));
    let comments = IssueComment::load_all(cx, tracker, repo, &comments).await?;
    let sources = Vec::from_iter(entries.iter().filter_map(|it| it.1.source_issue.clone()));
    let sources = Issue::load_with_repositories(cx, tracker, &sources).await?;
    let reviews = reviews_of(&api, &target, entries).await?;
    let events = events_of(&api, repo, entries).await?;

    let (mut sources, mut items) = (sources.iter(), Vec::new());
    for ((_, entry), events) in entries.iter().zip(&events) {
        let actor = Box::new(SimpleUser::new(&entry.actor, &cx.urls));
        let source = entry.source_issue.as_ref().and_then(|_| sources.next());
        items.extend(events.iter().map(Item::Event));
        items.extend(match entry.change {
            Change::Commented => {
                let comment = comments.iter().find(|it| it.id == entry.id.0);
                comment.map(|comment| Item::Commented { actor, comment })
            }
            Change::ReviewSubmitted { review, .. } => reviews
                .iter()
                .find(|it| it.id == review)
                .map(Item::Reviewed),
            Change::Referenced { .. } => source.map(|issue| Item::CrossReferenced {
                actor,
                created_at: entry.created.into(),
                updated_at: entry.created.into(),
                source: Source { issue },
            }),
            _ => None,
        });
    }
    Ok(paging.respond(&api.present(repo, &items).await?, page.total))
}

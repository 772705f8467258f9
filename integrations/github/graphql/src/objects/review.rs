//! Reviews and review requests.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{Action, Unit};
use github_core::NodeId;
use github_models::issues::find_login;
use platform_db::sql;
use review_reviews::{Permissions, Review, ReviewId, Reviews};
use tracker_core::Reviewer;
use tracker_core::query::{concat, distinct, is_in};

use super::account::actor;
use super::text::{self, Text};
use super::{PullNode, address, each};
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value};
use crate::git;
use crate::links::{Link, Loaded};
use crate::listing::{Listing, SortKey};

pub(crate) struct ReviewNode {
    pub(crate) parent: Arc<PullNode>,
    pub(crate) review: Review,
}

/// Loads the pull requests whose reviews the viewer may read.
pub(super) async fn reviewable(cx: &Context, ids: &[i64]) -> Result<HashMap<i64, Arc<PullNode>>> {
    let mut pulls = cx.objects::<PullNode>(Link::Issue, ids).await?;
    pulls.retain(|_, it| it.repository.allows(&cx.viewer, Action::Read, Unit::Pulls));
    Ok(pulls)
}

impl ReviewNode {
    #[boxed::future]
    pub(crate) async fn load_visible(cx: &Context, ids: &[i64]) -> Result<Loaded> {
        let ids = Vec::from_iter(ids.iter().copied().map(ReviewId));
        let reviews = cx.reviews().by_ids(&cx.viewer, &ids).await?;
        cx.budget
            .hold(0, reviews.iter().map(|it| it.body.len()).sum())?;
        let pulls = Vec::from_iter(reviews.iter().map(|it| it.issue_id.0));
        let pulls = reviewable(cx, &pulls).await?;
        let loaded = reviews.into_iter().filter_map(|review| {
            let parent = Arc::clone(pulls.get(&review.issue_id.0)?);
            Some((review.id.0, Value::object(Self { parent, review })))
        });
        Ok(loaded.collect())
    }

    fn text(&self) -> Text<'_> {
        Text {
            repository: &self.parent.repository,
            id: self.review.id.0,
            author: self.review.author_id,
            body: &self.review.body,
        }
    }
}

/// Resolves `reviews`, `latestReviews` or `latestOpinionatedReviews`.
#[boxed::future]
pub(super) async fn of_pulls(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    const IS_LATEST: &str = "AND r.sequence > 0 AND NOT EXISTS (SELECT 1 FROM reviews later \
         WHERE later.issue_id = r.issue_id AND later.author_id = r.author_id AND later.sequence > r.sequence) \
         AND r.author_id <> (SELECT i.author_id FROM issues i WHERE i.id = r.issue_id) \
         AND NOT EXISTS (SELECT 1 FROM issue_reviewers v WHERE v.issue_id = r.issue_id \
         AND v.reviewer_id = r.author_id AND v.is_requested = 1)";
    const STATE: &str = "AND (CASE WHEN r.is_dismissed = 1 THEN 'dismissed' ELSE coalesce(r.verdict, 'pending') END)";
    let (cx, args) = (field.cx, field.args);
    let mut from = vec![
        sql!("FROM reviews r WHERE"),
        Reviews::visible_condition(&cx.viewer),
    ];
    match field.name {
        "latestReviews" => from.push(sql!(IS_LATEST)),
        "latestOpinionatedReviews" => from.push(sql!("AND r.is_latest = 1")),
        _ => {}
    }
    if args.bool("writersOnly") == Some(true) {
        from.push(sql!("AND r.is_official = 1"));
    }
    if let Some(states) = args.strings("states").filter(|it| !it.is_empty()) {
        from.push(is_in(
            sql!(STATE),
            distinct(states.iter().map(|it| it.to_ascii_lowercase())),
        ));
    }
    if let Some(login) = args.str("author") {
        let author = find_login(cx, cx.tracker(), Some(&items[0].repository), login).await?;
        from.push(is_in(sql!("AND r.author_id"), author));
    }
    let listing = Listing {
        from: concat(from),
        parent: "r.issue_id",
        id: "r.id",
        // A pending review comes last.
        key: SortKey::Number("coalesce(nullif(r.sequence, 0), 9007199254740991)"),
        tie: "r.id",
        is_descending: false,
    };
    let parents = items.iter().map(|it| Some(it.pull.issue.id.0)).collect();
    listing.links(field, parents, Link::Review).await
}

pub(super) fn reviewer(reviewer: Reviewer) -> Value {
    match reviewer {
        Reviewer::User(id) => actor(id),
        Reviewer::Team(id) => Value::Link(Link::Team, id.0),
    }
}

/// Resolves `reviewRequests`, without the teams that the viewer may not know.
#[boxed::future]
pub(super) async fn requests(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (paging, ids) = (
        field.paging()?,
        Vec::from_iter(items.iter().map(|it| it.pull.issue.id)),
    );
    let rows = field.cx.tracker().review_requests(&ids).await?;
    let mut reviewers = each(&rows, |it| reviewer(it.1));
    field.cx.follow_links(&mut reviewers).await;
    let mut requests: HashMap<_, Vec<Value>> = HashMap::new();
    for ((id, _), reviewer) in rows
        .into_iter()
        .zip(reviewers)
        .filter(|it| !matches!(it.1, Value::Null))
    {
        let request = Record::new()
            .with("requestedReviewer", reviewer)
            .with("pullRequest", Value::Link(Link::Issue, id.0));
        requests.entry(id).or_default().push(request.into());
    }
    Ok(each(&ids, |id| {
        paging.all(requests.get(id).cloned().unwrap_or_default())
    }))
}

#[async_trait]
impl Object for ReviewNode {
    fn type_name(&self) -> &'static str {
        "PullRequestReview"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        let Self { parent, review } = self;
        let permissions = || Permissions::of(&field.cx.viewer, &parent.repository, &parent.pull);
        Some(match field.name {
            "id" => NodeId::Review(parent.repository.key, review.id.0).into(),
            "url" | "resourcePath" => address(
                field,
                &format!(
                    "{}#pullrequestreview-{}",
                    parent.conversation.url(field.cx),
                    review.id
                ),
            ),
            "state" if review.is_dismissed => "DISMISSED".into(),
            "state" => review
                .verdict
                .map_or("pending", |it| it.as_str())
                .to_ascii_uppercase()
                .into(),
            "createdAt" => review.submitted.into(),
            "submittedAt" | "publishedAt" => review.verdict.map(|_| review.submitted).into(),
            "updatedAt" => review.updated.into(),
            "commit" => git::pull_commit(&parent.repository, review.commit),
            "pullRequest" => Arc::clone(parent).into(),
            "viewerCanDelete" => permissions().may_delete(review).into(),
            "viewerCanUpdate" => (permissions().participant == Some(review.author_id)).into(),
            _ => return self.text().get(field),
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        if field.name == "authorCanPushToRepository" {
            return authors_may_push(items, field.cx).await;
        }
        if field.name != "comments" {
            let texts = items.iter().map(|it| it.text()).collect();
            return text::load(texts, field).await;
        }
        let listing = Listing {
            from: sql!("FROM review_comments c WHERE 1 = 1"),
            parent: "c.review_id",
            id: "c.id",
            key: SortKey::Number("c.ordinal"),
            tie: "c.id",
            is_descending: false,
        };
        let parents = items.iter().map(|it| Some(it.review.id.0)).collect();
        listing.links(field, parents, Link::ReviewComment).await
    }
}

async fn authors_may_push(items: &[&ReviewNode], cx: &Context) -> Result<Vec<Value>> {
    let mut values = vec![Value::Null; items.len()];
    let groups = super::by_repository(items.iter().map(|it| &it.parent.repository));
    for (repository, indexes) in groups {
        cx.budget.load(1)?;
        let authors = Vec::from_iter(indexes.iter().map(|it| items[*it].review.author_id));
        let people = cx.merger.protection.people(repository, &authors).await?;
        for (index, author) in indexes.into_iter().zip(authors) {
            values[index] = people
                .get(&author)
                .is_some_and(review_protection::Person::may_write)
                .into();
        }
    }
    Ok(values)
}

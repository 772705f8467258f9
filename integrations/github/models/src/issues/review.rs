//! Reviews and their inline comments.

use domain::Repository;
use github_core::models::SimpleUser;
use github_core::{Context, Error, NodeId, Result, Time};
use review_reviews::{LocatedComment, Side};
use serde::Serialize;
use tracker_core::{Tracker, Verdict};

use super::Link;
use super::reactions::Reactions;

#[derive(Clone, Debug, Serialize)]
struct Links {
    #[serde(rename = "self", skip_serializing_if = "Option::is_none")]
    own: Option<Link>,
    html: Link,
    pull_request: Link,
}

/// A review.
#[derive(Clone, Debug, Serialize)]
pub struct Review {
    /// Its id.
    pub id: i64,
    node_id: NodeId,
    user: SimpleUser,
    author_association: &'static str,
    body: String,
    /// Its state in upper case. Timelines and webhooks have it in lower case.
    pub state: String,
    html_url: String,
    pull_request_url: String,
    #[serde(rename = "_links")]
    links: Links,
    #[serde(skip_serializing_if = "Option::is_none")]
    submitted_at: Option<Time>,
    commit_id: String,
}

impl Review {
    /// Loads the model of one review of the pull request `number`.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        number: u64,
        review: review_reviews::Review,
    ) -> Result<Self> {
        let mut models = Self::load_all(cx, tracker, repository, number, &[review]).await?;
        models.pop().ok_or_else(Error::not_found)
    }

    /// Loads the models of a page, in order.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        number: u64,
        page: &[review_reviews::Review],
    ) -> Result<Vec<Self>> {
        let ids = Vec::from_iter(page.iter().map(|it| it.author_id));
        let authors = Vec::from_iter(ids.iter().map(|id| (repository, *id)));
        let associations = tracker.associations(&cx.viewer, &authors).await?;
        let accounts = tracker.accounts(ids).await?;
        let pull_url = cx.urls.repo_api(repository, format!("/pulls/{number}"));
        let page_url = cx.urls.pull_html(repository, number);
        let model = |review: &review_reviews::Review| {
            let html_url = format!("{page_url}#pullrequestreview-{}", review.id);
            let state = match review.verdict {
                _ if review.is_dismissed => "DISMISSED",
                Some(Verdict::Approved) => "APPROVED",
                Some(Verdict::ChangesRequested) => "CHANGES_REQUESTED",
                Some(Verdict::Commented) => "COMMENTED",
                None => "PENDING",
            };
            Self {
                id: review.id.0,
                node_id: NodeId::Review(repository.key, review.id.0),
                user: SimpleUser::new(&accounts.get(review.author_id), &cx.urls),
                author_association: associations.get(repository.key, review.author_id).as_str(),
                body: review.body.clone(),
                state: state.to_owned(),
                links: Links {
                    own: None,
                    html: Link::new(&html_url),
                    pull_request: Link::new(&pull_url),
                },
                html_url,
                pull_request_url: pull_url.clone(),
                submitted_at: review.verdict.map(|_| review.submitted.into()),
                commit_id: review.commit.to_string(),
            }
        };
        Ok(page.iter().map(model).collect())
    }
}

/// An inline comment. `line` and `position` are null once its lines have changed.
#[derive(Clone, Debug, Serialize)]
pub struct ReviewComment {
    id: i64,
    node_id: NodeId,
    url: String,
    html_url: String,
    pull_request_url: String,
    #[serde(rename = "_links")]
    links: Links,
    pull_request_review_id: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    in_reply_to_id: Option<i64>,
    user: SimpleUser,
    author_association: &'static str,
    body: String,
    created_at: Time,
    updated_at: Time,
    reactions: Reactions,
    #[serde(flatten)]
    place: Place,
}

#[derive(Clone, Debug, Serialize)]
struct Place {
    subject_type: &'static str,
    path: String,
    diff_hunk: String,
    commit_id: String,
    original_commit_id: String,
    position: Option<usize>,
    original_position: usize,
    side: &'static str,
    line: Option<u32>,
    original_line: u32,
    start_side: Option<&'static str>,
    start_line: Option<u32>,
    original_start_line: Option<u32>,
}

impl Place {
    fn new(located: &LocatedComment) -> Self {
        let (thread, current) = (&located.thread, located.thread.position.as_ref());
        let side = match thread.side {
            Side::Old => "LEFT",
            Side::New => "RIGHT",
        };
        let is_range = thread.start_line < thread.end_line;
        // A line that the file's diff does not show has a position only in `diff_hunk`.
        let in_hunk = thread.hunk.matches('\n').count();
        Self {
            subject_type: if thread.is_on_file { "file" } else { "line" },
            path: thread.current_path().to_owned(),
            diff_hunk: thread.hunk.clone(),
            commit_id: current
                .map_or(thread.commit, |_| located.span.head)
                .to_string(),
            original_commit_id: thread.commit.to_string(),
            position: located.diff_position,
            original_position: located.original_diff_position.unwrap_or(in_hunk),
            side,
            line: current.map(|it| it.end_line),
            original_line: thread.end_line,
            start_side: is_range.then_some(side),
            start_line: current.filter(|_| is_range).map(|it| it.start_line),
            original_start_line: is_range.then_some(thread.start_line),
        }
    }
}

impl ReviewComment {
    /// Loads the models of a page, in order.
    #[boxed::future]
    pub async fn load_all(
        cx: &Context,
        tracker: &Tracker,
        repository: &Repository,
        page: &[LocatedComment],
    ) -> Result<Vec<Self>> {
        let ids = Vec::from_iter(page.iter().map(|it| it.comment.author_id));
        let authors = Vec::from_iter(ids.iter().map(|id| (repository, *id)));
        let associations = tracker.associations(&cx.viewer, &authors).await?;
        let accounts = tracker.accounts(ids).await?;
        let post = |it: &LocatedComment| {
            (
                it.comment.issue_id,
                Some(tracker_core::EntryId(it.comment.id.0)),
            )
        };
        let totals = tracker
            .reaction_totals(&cx.viewer, &Vec::from_iter(page.iter().map(post)))
            .await?;
        let model = |located: &LocatedComment| {
            let (comment, number, urls) = (&located.comment, located.pull_number, &cx.urls);
            let url = urls.repo_api(repository, format!("/pulls/comments/{}", comment.id));
            let html_url = format!(
                "{}#{}",
                urls.pull_html(repository, number),
                comment.anchor()
            );
            let pull_request_url = urls.repo_api(repository, format!("/pulls/{number}"));
            Self {
                id: comment.id.0,
                node_id: NodeId::ReviewComment(repository.key, comment.id.0),
                links: Links {
                    own: Some(Link::new(&url)),
                    html: Link::new(&html_url),
                    pull_request: Link::new(&pull_request_url),
                },
                reactions: Reactions::new(&url, &totals, post(located)),
                url,
                html_url,
                pull_request_url,
                pull_request_review_id: comment.review_id.0,
                in_reply_to_id: located.in_reply_to.map(|id| id.0),
                user: SimpleUser::new(&accounts.get(comment.author_id), urls),
                author_association: associations.get(repository.key, comment.author_id).as_str(),
                body: comment.body.clone(),
                created_at: comment.created.into(),
                updated_at: comment.edited.unwrap_or(comment.created).into(),
                place: Place::new(located),
            }
        };
        Ok(page.iter().map(model).collect())
    }
}

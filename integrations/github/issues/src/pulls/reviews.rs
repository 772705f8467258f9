//! Reviews.

use axum::extract::Path;
use github_core::{Body, Error, Paging, Result, Routes, ok};
use github_models::issues as models;
use review_reviews::{CommentFilter, Review, ReviewId, ReviewInput};
use serde::Deserialize;
use tracker_core::Verdict;

use super::comments::{self, CommentInput};
use super::{InPull, parse_commit};
use crate::input::TextInput;

const RESOURCE: &str = "PullRequestReview";

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/pulls/{pull_number}/reviews", list)
        .post("/repos/{owner}/{repo}/pulls/{pull_number}/reviews", create)
        .get(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}",
            get,
        )
        .put(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}",
            edit,
        )
        .delete(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}",
            delete,
        )
        .get(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}/comments",
            list_comments,
        )
        .put(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}/dismissals",
            dismiss,
        )
        .post(
            "/repos/{owner}/{repo}/pulls/{pull_number}/reviews/{review_id}/events",
            submit,
        )
}

#[derive(Deserialize)]
struct ReviewPath {
    review_id: ReviewId,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum ReviewEvent {
    Approve,
    RequestChanges,
    Comment,
}

impl ReviewEvent {
    fn verdict(self) -> Verdict {
        match self {
            Self::Approve => Verdict::Approved,
            Self::RequestChanges => Verdict::ChangesRequested,
            Self::Comment => Verdict::Commented,
        }
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct CreateInput {
    event: Option<ReviewEvent>,
    body: Option<String>,
    commit_id: String,
    comments: Vec<CommentInput>,
}

#[derive(Deserialize)]
struct SubmitInput {
    event: ReviewEvent,
    body: Option<String>,
}

#[derive(Deserialize)]
struct DismissInput {
    message: String,
}

impl InPull {
    async fn review(&self, id: ReviewId) -> Result<Review> {
        let (viewer, repo, pull) = self.scope();
        Ok(self.api.reviews().get(viewer, repo, pull, id).await?)
    }

    async fn respond_with(&self, review: Review) -> Result {
        let Self { api, repo, pull } = self;
        let model =
            models::Review::load(&api.cx, api.tracker(), repo, pull.number(), review).await?;
        Ok(ok(&api.present(repo, &model).await?))
    }
}

async fn list(InPull { api, repo, pull }: InPull, paging: Paging) -> Result {
    let page = api
        .reviews()
        .list(api.viewer(), &repo, &pull, paging.slice())
        .await?;
    let models =
        models::Review::load_all(&api.cx, api.tracker(), &repo, pull.number(), &page.items).await?;
    Ok(paging.respond(&api.present(&repo, &models).await?, page.total))
}

async fn create(request: InPull, Body(input): Body<CreateInput>) -> Result {
    let (reviews, (viewer, repo, pull)) = (request.api.reviews(), request.scope());
    // Saving would publish the comments of that review too.
    if let [Some(_), _] = reviews.own(viewer, pull).await? {
        let message = "User can only have one pending review per pull request";
        return Err(Error::custom(RESOURCE, message));
    }
    let commit = parse_commit("commit_id", &input.commit_id)?;
    let input = ReviewInput {
        verdict: input.event.map(ReviewEvent::verdict),
        body: input.body,
        commit,
        base: None,
        comments: request.new_comments(commit, input.comments).await?,
    };
    let (review, _) = reviews.save(viewer, repo, pull, input).await?;
    request.respond_with(review).await
}

async fn get(request: InPull, Path(path): Path<ReviewPath>) -> Result {
    let review = request.review(path.review_id).await?;
    request.respond_with(review).await
}

async fn edit(
    request: InPull,
    Path(path): Path<ReviewPath>,
    Body(input): Body<TextInput>,
) -> Result {
    let (reviews, (viewer, repo, pull)) = (request.api.reviews(), request.scope());
    let edited = reviews.edit_body(viewer, repo, pull, path.review_id, &input.body);
    request.respond_with(edited.await?).await
}

async fn delete(request: InPull, Path(path): Path<ReviewPath>) -> Result {
    let (reviews, (viewer, repo, pull)) = (request.api.reviews(), request.scope());
    let review = request.review(path.review_id).await?;
    if viewer.account() != Some(review.author_id) {
        return Err(Error::forbidden("only its author can delete a review"));
    }
    if review.verdict.is_some() {
        return Err(Error::custom(
            RESOURCE,
            "only a pending review can be deleted",
        ));
    }
    reviews.delete(viewer, repo, pull, review.id).await?;
    request.respond_with(review).await
}

async fn list_comments(request: InPull, Path(path): Path<ReviewPath>, paging: Paging) -> Result {
    let review = request.review(path.review_id).await?;
    let filter = CommentFilter {
        pull: Some(&request.pull),
        review: Some(&review),
        ..CommentFilter::default()
    };
    comments::list(&request.api, &request.repo, filter, &paging).await
}

async fn dismiss(
    request: InPull,
    Path(path): Path<ReviewPath>,
    Body(input): Body<DismissInput>,
) -> Result {
    let (reviews, scope) = (request.api.reviews(), request.scope());
    let dismissed = reviews.set_dismissed(scope, path.review_id, true, &input.message, false);
    request.respond_with(dismissed.await?).await
}

async fn submit(
    request: InPull,
    Path(path): Path<ReviewPath>,
    Body(input): Body<SubmitInput>,
) -> Result {
    let (reviews, (viewer, repo, pull)) = (request.api.reviews(), request.scope());
    let input = ReviewInput {
        verdict: Some(input.event.verdict()),
        body: input.body,
        ..ReviewInput::default()
    };
    let submitted = reviews.submit(viewer, repo, pull, path.review_id, input);
    request.respond_with(submitted.await?).await
}

//! The JSON models of reviews, as in Gitea's API.

use domain::{AccountId, Repository};
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use review_pulls::Pull;
use serde::Serialize;
use tracker_core::{Reviewer, Verdict};
use utoipa::ToSchema;

use crate::error::Result;
use crate::{Review, ReviewComment, Reviews, Side, Span, Suggestion, Thread};

/// A review.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PullReview {
    pub(crate) id: i64,
    user: User,
    /// Always null: only accounts write reviews.
    #[schema(value_type = Option<Object>)]
    team: Option<()>,
    /// `APPROVED`, `REQUEST_CHANGES`, `COMMENT`, `PENDING` or `REQUEST_REVIEW`.
    state: &'static str,
    body: String,
    /// The head that the reviewer saw.
    commit_id: String,
    /// Whether the pull request's changes differ from the reviewed ones.
    stale: bool,
    /// Whether the reviewer had write access.
    official: bool,
    dismissed: bool,
    comments_count: u64,
    submitted_at: String,
    updated_at: String,
    html_url: String,
    pull_request_url: String,
}

/// An inline comment. The fields from `side` on are additions to Gitea's.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct PullReviewComment {
    id: i64,
    body: String,
    user: User,
    /// The account that resolved its thread.
    resolver: Option<User>,
    pull_request_review_id: i64,
    created_at: String,
    updated_at: String,
    path: String,
    /// The head to which `path` and the lines refer: the current one, unless the thread is outdated.
    commit_id: String,
    /// The head on which its thread was started.
    original_commit_id: String,
    diff_hunk: String,
    /// Its last line in the new file, or 0 on the old side.
    position: u32,
    /// Its last line in the old file, or 0 on the new side.
    original_position: u32,
    html_url: String,
    pull_request_url: String,
    /// `LEFT` for the old side, `RIGHT` for the new one.
    side: &'static str,
    /// Its first line.
    start_line: u32,
    /// Its last line.
    line: u32,
    /// Whether its lines have changed.
    outdated: bool,
    /// The first comment of its thread, if it is a reply.
    in_reply_to_id: Option<i64>,
    /// The text that it suggests for its lines.
    suggestion: Option<String>,
    /// A hash of `body`, to send when its suggestion is applied.
    version: String,
    /// The commit that applied the suggestion.
    applied_commit_id: Option<String>,
}

impl Reviews {
    /// Builds the models of a pull request's reviews.
    #[boxed::future]
    pub async fn models(
        &self,
        repository: &Repository,
        pull: &Pull,
        reviews: Vec<Review>,
        base: &BaseUrl,
    ) -> Result<Vec<PullReview>> {
        let fresh = self.fresh_spans(repository, pull, &reviews).await?;
        let authors: Vec<_> = reviews.iter().map(|review| review.author_id).collect();
        let accounts = self.pulls.tracker.accounts(authors).await?;
        let model = |review: Review| PullReview {
            id: review.id.0,
            user: User::owner(&accounts.get(review.author_id), base),
            team: None,
            state: match review.verdict {
                Some(Verdict::Approved) => "APPROVED",
                Some(Verdict::ChangesRequested) => "REQUEST_CHANGES",
                Some(Verdict::Commented) => "COMMENT",
                None => "PENDING",
            },
            commit_id: review.commit.to_string(),
            stale: !fresh.contains(&review.span()),
            official: review.is_official,
            dismissed: review.is_dismissed,
            comments_count: review.comment_count,
            submitted_at: rfc3339(review.submitted),
            updated_at: rfc3339(review.updated),
            html_url: format!("{}{}", base.as_str(), review.path(repository, pull)),
            pull_request_url: format!("{}{}", base.as_str(), pull.path(repository)),
            body: review.body,
        };
        Ok(reviews.into_iter().map(model).collect())
    }

    /// Builds the entries that Gitea lists for the users whose review is awaited, each with the
    /// user's id.
    pub(crate) async fn request_models(
        &self,
        repository: &Repository,
        pull: &Pull,
        base: &BaseUrl,
    ) -> Result<Vec<PullReview>> {
        let user = |reviewer| match reviewer {
            Reviewer::User(id) => Some(id),
            Reviewer::Team(_) => None,
        };
        let requested = self.pulls.requested(pull).await?;
        let users: Vec<_> = requested.into_iter().filter_map(user).collect();
        let accounts = self.pulls.tracker.accounts(users.clone()).await?;
        let url = format!("{}{}", base.as_str(), pull.path(repository));
        let model = |id: AccountId| PullReview {
            id: id.0,
            user: User::owner(&accounts.get(id), base),
            team: None,
            state: "REQUEST_REVIEW",
            body: String::new(),
            commit_id: String::new(),
            stale: false,
            official: false,
            dismissed: false,
            comments_count: 0,
            submitted_at: rfc3339(pull.issue.updated),
            updated_at: rfc3339(pull.issue.updated),
            html_url: url.clone(),
            pull_request_url: url.clone(),
        };
        Ok(users.into_iter().map(model).collect())
    }

    /// Builds the models of a review's comments. Checks no permission.
    #[boxed::future]
    pub async fn comment_models(
        &self,
        repository: &Repository,
        pull: &Pull,
        review: &Review,
        base: &BaseUrl,
    ) -> Result<Vec<PullReviewComment>> {
        let reader = review.verdict.is_none().then_some(review.author_id);
        let threads = self.load_threads(pull, reader, None).await?;
        self.models_of_threads(
            repository,
            pull,
            threads,
            |comment| comment.review_id == review.id,
            base,
        )
        .await
    }

    /// Builds the models of the chosen comments of threads, thread by thread.
    pub(crate) async fn models_of_threads(
        &self,
        repository: &Repository,
        pull: &Pull,
        mut threads: Vec<Thread>,
        is_chosen: impl Fn(&ReviewComment) -> bool,
        base: &BaseUrl,
    ) -> Result<Vec<PullReviewComment>> {
        threads.retain(|thread| thread.comments.iter().any(&is_chosen));
        let threads = self.locate(repository, threads, Span::of(pull)).await?;
        let ids: Vec<_> = threads.iter().flat_map(Thread::accounts).collect();
        let accounts = self.pulls.tracker.accounts(ids).await?;
        let (url, mut models) = (
            format!("{}{}", base.as_str(), pull.path(repository)),
            Vec::new(),
        );
        for thread in &threads {
            let (position, is_new) = (thread.position.as_ref(), thread.side == Side::New);
            let (start_line, line) = thread.lines();
            let first = thread.comments.first().map(|first| first.id.0);
            let model = |comment: &ReviewComment| PullReviewComment {
                id: comment.id.0,
                body: comment.body.clone(),
                user: User::owner(&accounts.get(comment.author_id), base),
                resolver: thread
                    .resolver_id
                    .map(|id| User::owner(&accounts.get(id), base)),
                pull_request_review_id: comment.review_id.0,
                created_at: rfc3339(comment.created),
                updated_at: rfc3339(comment.edited.unwrap_or(comment.created)),
                path: thread.current_path().to_owned(),
                commit_id: position.map_or(thread.commit, |_| pull.head()).to_string(),
                original_commit_id: thread.commit.to_string(),
                diff_hunk: thread.hunk.clone(),
                position: if is_new { line } else { 0 },
                original_position: if is_new { 0 } else { line },
                html_url: format!("{url}#{}", comment.anchor()),
                pull_request_url: url.clone(),
                side: if is_new { "RIGHT" } else { "LEFT" },
                start_line,
                line,
                outdated: position.is_none(),
                in_reply_to_id: first.filter(|first| *first != comment.id.0),
                suggestion: Suggestion::parse(&comment.body)
                    .filter(|_| is_new)
                    .map(|it| it.text),
                version: comment.version(),
                applied_commit_id: comment.applied_commit.clone(),
            };
            models.extend(
                thread
                    .comments
                    .iter()
                    .filter(|comment| is_chosen(comment))
                    .map(model),
            );
        }
        Ok(models)
    }
}

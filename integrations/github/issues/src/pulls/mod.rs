//! Pull requests and their reviews.

mod changes;
mod comments;
mod merge;
mod read;
mod reviewers;
mod reviews;

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::permission::{Read, Repo, path_parameters};
use git_id::ObjectId;
use github_core::{Error, Result, Routes};
use github_models::issues::PullRequest;
use http::request::Parts;
use review_pulls::{Pull, PullsUnit};
use review_reviews::CommentId;
use serde::Deserialize;
use tracker_core::{Kind, authorize_participant};

use crate::api::Api;
use crate::media::Json;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .merge(changes::routes())
        .merge(comments::routes())
        .merge(merge::routes())
        .merge(read::routes())
        .merge(reviewers::routes())
        .merge(reviews::routes())
}

/// A request about a repository's pull requests. One that changes something needs a participant.
struct InRepository {
    api: Api,
    repo: Box<Repository>,
}

impl FromRequestParts<Arc<AppState>> for InRepository {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let repo = Box::pin(Repo::<Read, PullsUnit>::from_request_parts(parts, state)).await?;
        let api = Api::from_request_parts(parts, state).await?;
        if !parts.method.is_safe() {
            authorize_participant(api.viewer(), &repo, Kind::Pull)?;
        }
        let repo = Box::new(repo.into_inner());
        Ok(Self { api, repo })
    }
}

/// Like [`InRepository`], about the pull request `{pull_number}` or the one that has `{comment_id}`.
struct InPull {
    api: Api,
    repo: Box<Repository>,
    pull: Box<Pull>,
}

#[derive(Deserialize)]
struct PullPath {
    pull_number: Option<String>,
    comment_id: Option<String>,
}

impl FromRequestParts<Arc<AppState>> for InPull {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let InRepository { api, repo } = InRepository::from_request_parts(parts, state).await?;
        let path: PullPath = path_parameters(parts).await?;
        let number = match path.pull_number {
            Some(number) => number.parse().map_err(|_| Error::not_found())?,
            None => {
                let id = path.comment_id.and_then(|id| id.parse().ok());
                let id = CommentId(id.ok_or_else(Error::not_found)?);
                api.reviews().pull_of_comment(&repo, id).await?
            }
        };
        let pull = Box::new(api.pulls().get(api.viewer(), &repo, number).await?);
        Ok(Self { api, repo, pull })
    }
}

impl InPull {
    /// Returns the first arguments of most use cases.
    fn scope(&self) -> (&Viewer, &Repository, &Pull) {
        (self.api.viewer(), &self.repo, &self.pull)
    }
}

async fn pull_json(api: &Api, repo: &Repository, pull: &Pull) -> Result<Json> {
    let state = api.merger.merge_state(api.viewer(), repo, pull).await?;
    let model = Box::new(
        PullRequest::load(&api.cx, api.pulls(), repo, pull)
            .await?
            .with_state(state),
    );
    api.present(repo, &model).await
}

/// Parses an optional field that names a commit.
fn parse_commit(field: &str, text: &str) -> Result<Option<ObjectId>> {
    let parsed = (!text.is_empty()).then(|| text.parse()).transpose();
    parsed.map_err(|_| Error::invalid("PullRequest", field, "expected the full id of a commit"))
}

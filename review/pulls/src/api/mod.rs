//! REST routes for pull requests, as in Gitea's API.

mod changes;
mod content;
mod find;
mod reviewers;

use std::sync::Arc;

use axum::Json;
use axum::extract::FromRequestParts;
use domain::{Repository, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Read, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::request::Parts;
use serde::Deserialize;
use tracker_core::{Kind, authorize_participant};

use crate::{Pull, PullRequest, Pulls, PullsUnit};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(find::list, changes::create))
        .routes(routes!(find::pinned))
        .routes(routes!(find::get, changes::edit))
        .routes(routes!(find::by_branches))
        .routes(routes!(find::by_commit))
        .routes(routes!(changes::update))
        .routes(routes!(changes::resume))
        .routes(routes!(content::commits))
        .routes(routes!(content::files))
        .routes(routes!(reviewers::request, reviewers::remove))
        .routes(routes!(reviewers::codeowners_errors))
}

/// A request about a repository's pull requests. One that changes something needs a participant.
struct Context {
    pulls: Pulls,
    viewer: Viewer,
    repo: Repository,
    base: BaseUrl,
}

impl FromRequestParts<Arc<AppState>> for Context {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let repo = Repo::<Read, PullsUnit>::from_request_parts(parts, state)
            .await?
            .into_inner();
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        if !parts.method.is_safe() {
            authorize_participant(&viewer, &repo, Kind::Pull)?;
        }
        let base = BaseUrl::from_parts(parts);
        let pulls: &Pulls = parts.extensions.get().ok_or_else(ApiError::not_found)?;
        let pulls = Pulls::new(&pulls.tracker.clone().with_base(&base));
        Ok(Self {
            pulls,
            viewer,
            repo,
            base,
        })
    }
}

impl Context {
    async fn pull(&self, index: &str) -> Result<Pull, ApiError> {
        let number = index.parse().map_err(|_| ApiError::not_found())?;
        Ok(self.pulls.get(&self.viewer, &self.repo, number).await?)
    }

    async fn models(&self, pulls: Vec<Pull>) -> Result<Vec<PullRequest>, ApiError> {
        Box::pin(
            self.pulls
                .models(&self.viewer, &self.repo, pulls, &self.base),
        )
        .await
    }

    async fn model(&self, pull: Pull) -> Result<Json<PullRequest>, ApiError> {
        let model = self.models(vec![pull]).await?.pop();
        model.map(Json).ok_or_else(ApiError::not_found)
    }
}

/// The pull request that the path parameter `index` names, up to date with its branches.
struct InPull(Context, Pull);

#[derive(Deserialize)]
struct IndexPath {
    index: String,
}

impl FromRequestParts<Arc<AppState>> for InPull {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let context = Context::from_request_parts(parts, state).await?;
        let IndexPath { index } = path_parameters(parts).await?;
        let pull = context.pull(&index).await?;
        Ok(Self(context, pull))
    }
}

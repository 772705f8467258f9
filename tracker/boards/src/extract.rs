//! The extractors through which REST handlers and pages get boards. A request that is not GET or HEAD
//! needs write access, which is checked before anything else of it is read.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::tokens::TokenPermission;
use domain::{Action, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Anyone, Org, Projects, Read, Repo, path_parameters};
use frontend_core::request::BaseUrl;
use http::request::Parts;
use serde::Deserialize;
use tracker_core::Tracker;

use crate::board::Board;
use crate::cards::{Card, CardId, Related};
use crate::layout::PartId;
use crate::owner::Scope;

/// The path parameters. The pages of an organisation have only `owner`.
#[derive(Deserialize)]
struct Names {
    owner: Option<String>,
    repo: Option<String>,
    project: Option<String>,
    id: Option<String>,
}

/// The tracker and the viewer of any request.
pub(crate) struct Caller(pub(crate) Tracker, pub(crate) Viewer);

impl FromRequestParts<Arc<AppState>> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &Arc<AppState>) -> Result<Self, ApiError> {
        let tracker: &Tracker = parts.extensions.get().ok_or_else(ApiError::not_found)?;
        let viewer = parts.extensions.get().cloned();
        Ok(Self(tracker.clone(), viewer.unwrap_or(Viewer::Anonymous)))
    }
}

impl FromRequestParts<Arc<AppState>> for Scope {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let Caller(tracker, viewer) = Caller::from_request_parts(parts, state).await?;
        let names: Names = path_parameters(parts).await?;
        let scope = if names.repo.is_some() {
            let repository = Repo::<Read, Projects>::from_request_parts(parts, state).await?;
            Self::of_repository(&tracker, &viewer, repository.into_inner())
        } else {
            parts
                .extensions
                .insert(TokenPermission::OrganizationProjects);
            let organization = match &names.owner {
                Some(name) => {
                    let found = state.forge.organizations.namespace(&viewer, name).await?;
                    Org::<Anyone>::authorize(parts, found)?
                }
                None => Org::from_request_parts(parts, state).await?,
            };
            Self::of_organization(&tracker, &viewer, organization.into_inner()).await?
        };
        if !parts.method.is_safe() {
            scope.require(Action::Write)?;
        }
        Ok(scope)
    }
}

/// A request about the board `{project}`, and perhaps its part or card `{id}`.
pub(crate) struct Target {
    pub(crate) scope: Scope,
    pub(crate) board: Board,
    pub(crate) base: BaseUrl,
    id: Option<i64>,
}

impl FromRequestParts<Arc<AppState>> for Target {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let scope = Box::pin(Scope::from_request_parts(parts, state)).await?;
        let Names { project, id, .. } = path_parameters(parts).await?;
        let id = id.map(|id| id.parse()).transpose();
        Ok(Self {
            board: scope.board(&project.unwrap_or_default()).await?,
            scope,
            base: BaseUrl::from_parts(parts),
            id: id.map_err(|_| ApiError::not_found())?,
        })
    }
}

impl Target {
    pub(crate) fn part(&self) -> Option<PartId> {
        self.id.map(PartId)
    }

    pub(crate) async fn card(&self) -> crate::Result<(Card, Related)> {
        let id = CardId(self.id.unwrap_or_default());
        self.scope.card(&self.board, id).await
    }

    /// Returns the path of the board's page, followed by `rest`.
    pub(crate) fn path(&self, rest: &str) -> String {
        format!("{}/{}{rest}", self.scope.path(), self.board.number)
    }
}

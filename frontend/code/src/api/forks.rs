use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::permissions::authorize_namespace;
use domain::repositories::Filter;
use domain::tokens::{Category, Level};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::signed_in;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::model::{Repository, describe};
use crate::api::repositories;

/// Options for creating a fork.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateForkOption {
    /// The fork's name; by default the name of the original.
    name: Option<String>,
    /// If present, must be the signed-in user's name.
    organization: Option<String>,
}

/// Forks a repository into the signed-in user's account.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/forks",
    tag = "repository",
    operation_id = "createFork",
    request_body = CreateForkOption,
    responses((status = 202, body = Repository), (status = 409, description = "The name is taken")),
)]
pub(super) async fn create(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Read>,
    Body(body): Body<CreateForkOption>,
) -> Result<(StatusCode, Json<Repository>), ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::Repository)?;
    ApiError::require(authorize_namespace(&viewer, &user.into()))?;
    if body
        .organization
        .is_some_and(|name| !name.is_empty() && !name.eq_ignore_ascii_case(&user.name))
    {
        return Err(ApiError::invalid(
            "invalid field `organization`: this server has no organizations; fork to your own account",
        ));
    }
    let fork = state
        .forge
        .repositories
        .fork(
            &repo,
            user.into(),
            body.name.as_deref().filter(|name| !name.is_empty()),
        )
        .await?;
    Ok((
        StatusCode::ACCEPTED,
        Json(describe(&state, &fork, &viewer, &base).await?),
    ))
}

/// Lists forks.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/forks",
    tag = "repository",
    operation_id = "listForks",
    params(PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let filter = Filter {
        fork_of: Some(repo.key),
        ..Filter::default()
    };
    repositories::list(&state, &viewer, &base, &filter, &paging).await
}

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use domain::tokens::{Category, Level};
use frontend_core::AppState;
use frontend_core::api::lookup::signed_in;
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;

/// Gets the signed-in user.
#[utoipa::path(
    get,
    path = "/user",
    tag = "user",
    operation_id = "userGetCurrent",
    responses((status = 200, body = User)),
)]
pub(super) async fn current(
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
) -> Result<Json<User>, ApiError> {
    let user = signed_in(&viewer, Level::Read, Category::User)?;
    Ok(Json(User::of(user, &viewer, &base)))
}

/// Gets a user.
#[utoipa::path(
    get,
    path = "/users/{name}",
    tag = "user",
    operation_id = "userGet",
    params(("name" = String, Path, description = "The user name")),
    responses((status = 200, body = User)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
) -> Result<Json<User>, ApiError> {
    let user = lookup::user(&state, &name).await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

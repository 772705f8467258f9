use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use domain::tokens::{Category, Level};
use frontend_core::api::lookup::signed_in;

use frontend_core::AppState;
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;

/// `GET /user`.
pub(super) async fn current(
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
) -> Result<Json<User>, ApiError> {
    let user = signed_in(&viewer, Level::Read, Category::User)?;
    Ok(Json(User::of(user, &viewer, &base)))
}

/// `GET /users/{name}`.
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
) -> Result<Json<User>, ApiError> {
    let user = lookup::user(&state, &name).await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

//! REST routes for users, access tokens and SSH keys.

mod admin;
pub mod keys;
mod model;
mod tokens;
mod users;

use std::sync::Arc;

use axum::routing::{delete, get, patch, post};
use frontend_core::AppState;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Arc<AppState>> {
    OpenApiRouter::new()
        .route("/user", get(users::current))
        .route("/users/{name}", get(users::get))
        .route(
            "/users/{name}/tokens",
            get(tokens::list).post(tokens::create),
        )
        .route("/users/{name}/tokens/{token}", delete(tokens::revoke))
        .route("/user/keys", get(keys::list_own).post(keys::add_own))
        .route(
            "/user/keys/{id}",
            get(keys::get_own).delete(keys::remove_own),
        )
        .route("/users/{name}/keys", get(keys::list_of_user))
        .route("/admin/users", post(admin::create_user))
        .route("/admin/users/{name}", patch(admin::edit_user))
        .route("/admin/users/{name}/keys", post(keys::add_for))
        .route("/admin/users/{name}/keys/{id}", delete(keys::remove_for))
}

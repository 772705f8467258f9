//! The sign-in page and account settings.

pub(crate) mod keys;
mod password;
mod sign_in;

use std::sync::Arc;

use axum::Router;
use axum::routing::{get, post};
use frontend_core::AppState;
use frontend_core::auth::PASSWORD_PATH;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route("/login", get(sign_in::form).post(sign_in::submit))
        .route("/logout", post(sign_in::sign_out))
        .route(keys::KEYS_PATH, get(keys::show).post(keys::add))
        .route("/user/settings/keys/remove", post(keys::remove))
        .route(PASSWORD_PATH, get(password::show).post(password::change))
}

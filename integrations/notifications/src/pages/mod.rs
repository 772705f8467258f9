//! The inbox, the mail settings and the page behind unsubscribe links.

mod filters;
mod inbox;
mod mail;

use std::sync::Arc;

use axum::Router;
use frontend_core::AppState;
use frontend_core::routing::{get, post};

pub(crate) const INBOX: &str = "/notifications";
pub(crate) const SETTINGS: &str = "/user/settings/notifications";
pub(crate) const UNSUBSCRIBE: &str = "/notifications/unsubscribe";
const MARK: &str = "/notifications/status";
const READ_ALL: &str = "/notifications/read";
const OPEN: &str = "/notifications/open";

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(INBOX, get(inbox::show))
        .route(MARK, post(inbox::mark))
        .route(READ_ALL, post(inbox::read_all))
        .route(OPEN, get(inbox::open))
        .route(
            "/notifications/unread",
            get(inbox::count).merge(post(inbox::visit)),
        )
        .route(SETTINGS, get(mail::settings).merge(post(mail::save)))
        .route(
            UNSUBSCRIBE,
            get(mail::confirm).merge(post(mail::unsubscribe)),
        )
}

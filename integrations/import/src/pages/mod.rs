//! Web pages: the wizard, the progress of imports, and the mapping of authors.

mod authors;
mod oauth;
mod parts;
mod progress;
mod rerun;
mod wizard;

use std::sync::Arc;

use axum::Router;
use frontend_core::api::ApiError;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::error::PageError;
use frontend_ui::icons;

pub(crate) use self::progress::refreshing;

const WIZARD: &str = "/repo/migrate";
const SELECTION: &str = "/repo/migrate/start";
const IMPORTS: &str = "/repo/imports";

pub(crate) type Result<T = axum::response::Response, E = PageError> = std::result::Result<T, E>;

pub(crate) fn routes() -> Router<Arc<AppState>> {
    Router::new()
        .route(WIZARD, get(wizard::show).merge(post(wizard::choose)))
        .route(SELECTION, post(wizard::start))
        .route("/repo/migrate/oauth/{service}", get(oauth::start))
        .route(
            "/repo/migrate/oauth/{service}/callback",
            get(oauth::callback),
        )
        .route(IMPORTS, get(progress::list))
        .route("/repo/imports/{id}", get(progress::show))
        .route("/repo/imports/{id}/retry", post(rerun::retry))
        .route("/repo/imports/{id}/skip", post(rerun::skip))
        .route("/repo/imports/{id}/update", post(rerun::update))
        .route("/repo/imports/{id}/left-out", get(progress::left_out))
        .route("/repo/imports/{id}/cancel", post(progress::cancel))
        .route(
            "/repo/imports/authors/{owner}",
            get(authors::list).merge(post(authors::map)),
        )
}

pub(crate) fn navigation() -> Vec<NavigationEntry> {
    let entry = NavigationEntry::new(NavigationArea::Create, "Import repositories", WIZARD);
    vec![entry.icon(icons::LuImport).order(15)]
}

pub(crate) fn page_error(error: ApiError) -> PageError {
    PageError::new(error.status(), message(&error))
}

/// Returns an error's message without the name that the REST API has for the field.
pub(crate) fn message(error: &ApiError) -> String {
    let text = error.message();
    let rest = text
        .strip_prefix("invalid field `")
        .and_then(|it| it.split_once("`: "));
    sentence(rest.map_or(text, |(_, problem)| problem))
}

pub(crate) fn sentence(text: &str) -> String {
    let mut characters = text.trim_end_matches('.').chars();
    let first = characters.next().map(|it| it.to_ascii_uppercase());
    String::from_iter(first.into_iter().chain(characters).chain(['.']))
}

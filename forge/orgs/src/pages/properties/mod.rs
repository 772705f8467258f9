//! The settings pages of custom properties: an organisation's definitions and a repository's values.

mod definitions;
mod values;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{get, post};
use frontend_core::{AppState, NavigationArea, NavigationEntry};
use frontend_ui::icons;

const TITLE: &str = "Custom properties";

/// The most bytes of a form, which may hold hundreds of percent-encoded values.
const FORM_BYTES: usize = 256 << 10;

pub(super) fn routes() -> Router<Arc<AppState>> {
    let path = |rest: &str| format!("/org/{{org}}/settings/properties{rest}");
    Router::new()
        .route(&path(""), get(definitions::list))
        .route(
            &path("/new"),
            get(definitions::new).merge(post(definitions::create)),
        )
        .route(
            &path("/edit/{name}"),
            get(definitions::edit).merge(post(definitions::save)),
        )
        .route(&path("/delete/{name}"), post(definitions::delete))
        .route(
            "/{owner}/{repo}/settings/properties",
            get(values::show).merge(post(values::save)),
        )
}

pub(crate) fn navigation() -> [NavigationEntry; 2] {
    let entry = |area| {
        NavigationEntry::new(area, TITLE, "/settings/properties")
            .icon(icons::LuTags)
            .order(30)
    };
    [
        entry(NavigationArea::OrganizationSettings),
        entry(NavigationArea::RepositorySettings)
            .visible_if(|context| (context.repository).is_some_and(|it| it.owner.is_organization)),
    ]
}

//! The manual as pages of the site, and the links to it from other pages.
//!
//! The binary embeds `docs/`, and the other files that the manual links to if `linked/` has a
//! symbolic link to them. A link to any other file of the repository is shown as text. Pages are
//! rendered and searched on each request, so there is no cache and no index in memory.
//!
//! The manual is the same on every site, so it needs no account, like the API reference.

mod article;
mod files;
mod limits;
mod menu;
mod pages;
mod search;
mod topics;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::get;
use frontend_core::{AppState, Asset, HelpLookup, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;

/// The address of the manual's index.
const PATH: &str = "/-/help";

/// The manual's pages, its search, and the help links of other pages.
#[derive(Clone, Copy, Debug)]
pub struct ManualModule;

impl Module for ManualModule {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(PATH, get(pages::index))
            .route(&format!("{PATH}/{{*name}}"), get(pages::show))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let entry = |area| NavigationEntry::new(area, "Help", PATH);
        vec![
            entry(NavigationArea::Footer).order(10),
            entry(NavigationArea::Account)
                .icon(icons::LuBookOpen)
                .order(90),
        ]
    }

    fn help(&self) -> Option<HelpLookup> {
        Some(topics::links)
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("../assets/manual.css"))]
    }
}

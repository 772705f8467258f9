//! The site's search: the page `/search`, and the suggestions of the search box.
//!
//! It stores nothing. Each kind of result comes from the use case that lists it for a viewer, so
//! results, counts and suggestions have the same permission checks. The kinds are searched
//! independently, and one that fails does not hide the others.

mod completions;
mod destinations;
mod help;
mod kind;
mod kinds;
mod limits;
mod query;
mod results;
mod scope;
mod search;
mod suggestions;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use search_code::CodeSearch;
use tracker_core::Tracker;

/// The path of the results.
const PATH: &str = "/search";
/// The path of the suggestions. Below [`PATH`], admission control would count each as a full search.
const SUGGESTIONS_PATH: &str = "/-/search-suggestions";

/// The pages of the site's search.
#[derive(Clone, Debug)]
pub struct SearchPagesModule {
    tracker: Tracker,
    code: CodeSearch,
}

impl SearchPagesModule {
    /// Creates the module.
    pub fn new(tracker: &Tracker, code: &CodeSearch) -> Self {
        Self {
            tracker: tracker.clone(),
            code: code.clone(),
        }
    }
}

impl Module for SearchPagesModule {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route(PATH, get(results::show))
            .route(SUGGESTIONS_PATH, get(suggestions::show))
            .route("/-/completions", get(completions::show))
            .layer(extension(self.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        vec![NavigationEntry::new(NavigationArea::Search, "Search", PATH).order(10)]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("../assets/search.css")),
            Asset::script("search-box.js", include_str!("../assets/search-box.js")),
        ]
    }
}

//! The outline of a file, and the definitions and references of a name.
//!
//! Both are read from the commit itself, because the index has only default branches. The index adds
//! only the definitions in other repositories.

mod candidates;
mod excerpt;
mod limits;
mod lookup;
mod parsed;
mod routes;
mod view;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Asset, Module};
use search_code::CodeSearch;

/// The pages of symbols, and the pane that shows them beside files and diffs.
#[derive(Debug)]
pub struct NavigationModule {
    search: CodeSearch,
}

impl NavigationModule {
    /// Creates the module. `search` finds the definitions that a repository lacks.
    pub fn new(search: &CodeSearch) -> Self {
        Self {
            search: search.clone(),
        }
    }
}

impl Module for NavigationModule {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        Router::new()
            .route("/{owner}/{repo}/symbols/{*rest}", get(routes::outline))
            // Admission control charges a path with `search` as a search.
            .route(
                "/{owner}/{repo}/symbols/search/{*rest}",
                get(routes::lookup),
            )
            .layer(extension(self.search.clone()))
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(include_str!("../assets/symbols.css")),
            Asset::script("symbols.js", include_str!("../assets/symbols.js")),
            Asset::script("symbols-pane.js", include_str!("../assets/symbols-pane.js")),
            Asset::script(
                "symbols-words.js",
                include_str!("../assets/symbols-words.js"),
            ),
        ]
    }
}

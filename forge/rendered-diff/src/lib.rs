//! Rendered diffs of documents, notebooks and images.
//!
//! `frontend-code-ui` puts a link to this module's page into each file's diff. A script loads the
//! page's content in place of the changed lines.

mod align;
mod images;
mod limits;
mod notebook;
mod page;
mod prose;
mod version;

use std::sync::Arc;

use axum::Router;
use frontend_core::routing::{extension, get};
use frontend_core::{AppState, Asset, Module};
use frontend_documents::Documents;

/// The page of a rendered diff, its script, and the styles of diffs and notebooks.
#[derive(Debug, Default)]
pub struct RenderedDiffModule {
    documents: Option<Documents>,
}

impl RenderedDiffModule {
    /// Creates the module. The default has no renderer, and cannot compare AsciiDoc.
    pub fn new(documents: &Documents) -> Self {
        Self {
            documents: Some(documents.clone()),
        }
    }
}

impl Module for RenderedDiffModule {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        let routes = Router::new().route("/{owner}/{repo}/rendered-diff", get(page::show));
        match &self.documents {
            Some(documents) => routes.layer(extension(documents.clone())),
            None => routes,
        }
    }

    fn assets(&self) -> Vec<Asset> {
        let script = include_str!("../assets/rendered-diff.js");
        vec![
            Asset::style(frontend_notebook::STYLE),
            Asset::style(include_str!("../assets/rendered-diff.css")),
            Asset::script("rendered-diff.js", script),
        ]
    }
}

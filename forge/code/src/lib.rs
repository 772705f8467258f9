//! The pages of repositories: browsing, history, search, edits, creation and settings.

mod limits;
mod manage;
mod pages;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::CacheStep;
use frontend_core::routing::extension;
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_documents::Documents;
use frontend_ui::{CrossLinks, icons};

/// The pages of repositories.
#[derive(Debug)]
pub struct CodeModule;

impl Module for CodeModule {
    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(CacheStep(frontend_content::clear_caches))]
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .merge(manage::routes())
            .merge(frontend_documents::routes())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let code = NavigationEntry::new(NavigationArea::Repository, "Code", "");
        let mut entries = manage::navigation();
        entries.push(code.icon(icons::LuCode).order(10).unit(Unit::Code));
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        let mut assets = vec![
            Asset::style(frontend_markup::STYLE),
            Asset::style(include_str!("../assets/code.css")),
            Asset::script("diff.js", frontend_markup::diff::SCRIPT),
            Asset::script("code.js", include_str!("../assets/code.js")),
            Asset::script("code-editor.js", include_str!("../assets/code-editor.js")),
            Asset::script("code-tree.js", include_str!("../assets/code-tree.js")),
        ];
        assets.extend(frontend_documents::assets());
        assets
    }
}

impl CodeModule {
    /// Adds links to issues and pull requests.
    pub fn with_links(self, links: &CrossLinks) -> impl Module + use<> {
        Connected(self, links.clone(), None)
    }

    /// Adds those links, and the renderer of diagrams, AsciiDoc and PDF.
    pub fn with_services(self, links: &CrossLinks, documents: Documents) -> impl Module + use<> {
        Connected(self, links.clone(), Some(documents))
    }
}

#[derive(Debug)]
struct Connected(CodeModule, CrossLinks, Option<Documents>);

impl Module for Connected {
    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        self.0.content_purge_steps()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        let routes = self.0.page_routes().layer(extension(self.1.clone()));
        match &self.2 {
            Some(documents) => routes.layer(extension(documents.clone())),
            None => routes,
        }
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        self.0.navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        self.0.assets()
    }
}

//! The pages of repositories: browsing, history, search, edits, creation and settings.

mod limits;
mod manage;
mod pages;

use std::sync::Arc;

use axum::{Extension, Router};
use domain::Unit;
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::{CrossLinks, icons};

/// The pages of repositories.
#[derive(Debug)]
pub struct CodeModule;

impl Module for CodeModule {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().merge(manage::routes())
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let code = NavigationEntry::new(NavigationArea::Repository, "Code", "");
        let mut entries = manage::navigation();
        entries.push(code.icon(icons::LuCode).order(10).unit(Unit::Code));
        entries
    }

    fn assets(&self) -> Vec<Asset> {
        vec![
            Asset::style(frontend_markup::STYLE),
            Asset::style(include_str!("../assets/code.css")),
            Asset::script("diff.js", frontend_markup::diff::SCRIPT),
            Asset::script("code.js", include_str!("../assets/code.js")),
            Asset::script("code-tree.js", include_str!("../assets/code-tree.js")),
        ]
    }
}

impl CodeModule {
    /// Adds links to issues and pull requests.
    pub fn with_links(self, links: &CrossLinks) -> impl Module + use<> {
        WithLinks(self, links.clone())
    }
}

#[derive(Debug)]
struct WithLinks(CodeModule, CrossLinks);

impl Module for WithLinks {
    fn page_routes(&self) -> Router<Arc<AppState>> {
        self.0.page_routes().layer(Extension(self.1.clone()))
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        self.0.navigation()
    }

    fn assets(&self) -> Vec<Asset> {
        self.0.assets()
    }
}

//! Wikis: Markdown pages in a git repository of their own.
//!
//! The module has no tables. [`domain::Repository::wiki`] names the git repository, which the git
//! module serves at `/{owner}/{repo}.wiki.git`, and every change here is a commit in it.

mod api;
mod change;
mod context;
mod error;
mod index;
mod limits;
mod name;
mod pages;
mod uploads;
mod wiki;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::{CrossLinks, icons};

pub use name::{slug, title_of_file};

/// The wiki module.
#[derive(Debug)]
pub struct WikiModule {
    state: Arc<AppState>,
    links: CrossLinks,
}

impl Module for WikiModule {
    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes().layer(extension(self.links.clone()))
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        registry
            .subscribe(
                "wiki-uploads",
                (Arc::clone(&self.state), self.links.clone()),
                uploads::keep,
            )
            .when(platform_jobs::RefsPushed::has_branch);
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Wiki", "/wiki");
        vec![tab.icon(icons::LuBookOpen).order(60).unit(Unit::Wiki)]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/wiki.css"))]
    }
}

impl WikiModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
            links: CrossLinks::default(),
        }
    }

    /// Links the references in pages.
    #[must_use]
    pub fn with_links(mut self, links: &CrossLinks) -> Self {
        self.links = links.clone();
        self
    }
}

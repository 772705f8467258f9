//! Releases: a tag with a title, notes and files.
//!
//! A release is a row that names its tag. A draft is visible only to accounts that may write
//! releases, and its tag is created when it is published. Assets are blobs. Source archives are the
//! code module's archives of the tag.

mod api;
mod asset;
mod change;
mod context;
mod details;
mod downloads;
mod error;
mod event;
mod latest;
mod limits;
mod notes;
mod pages;
mod pasted_files;
mod pending_tag;
mod purge;
mod release;
mod schema;
mod serve;
mod store;
mod tag;
mod upload;

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use domain::Unit;
use domain::repositories::PurgeStep;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::{CrossLinks, icons};
use platform_db::Schema;
use platform_jobs::Registry;

pub use crate::api::model::Release;
pub use crate::asset::{Asset as ReleaseAsset, AssetId, REFERENCE_KIND as ASSET_REFERENCE_KIND};
pub use crate::change::{ReleaseEdit, reassign, recount};
pub use crate::context::Context as ReleaseContext;
pub use crate::error::ReleaseError;
pub use crate::event::{ReleaseAction, ReleaseChanged};
pub use crate::latest::Latest;
pub use crate::notes::append_notes;
pub use crate::release::{Order, Release as ReleaseRow, ReleaseId, Scope, Selector};
pub use crate::schema::SCHEMA;
pub use crate::store::ReleaseStore;
pub use crate::upload::NewAsset;

/// The releases module.
#[derive(Debug)]
pub struct ReleasesModule {
    state: Arc<AppState>,
    store: ReleaseStore,
}

impl ReleasesModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        state.forge.quotas.add_source(upload::USAGE);
        Self {
            state: Arc::clone(state),
            store: ReleaseStore::new(state),
        }
    }

    /// Links the references in release notes, and names pull requests in generated ones.
    #[must_use]
    pub fn with_links(mut self, links: &CrossLinks) -> Self {
        self.store.links = links.clone();
        self
    }

    /// Returns the handle whose download counts the module saves.
    pub fn store(&self) -> &ReleaseStore {
        &self.store
    }
}

#[async_trait]
impl Module for ReleasesModule {
    fn schema(&self) -> Option<Schema> {
        Some(SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes().layer(extension(self.store.clone()))
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
            .layer(extension(self.store.links.clone()))
            .layer(extension(self.store.clone()))
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry
            .subscribe(
                "releases",
                (Arc::clone(&self.state), self.store.clone()),
                tag::unpublish_untagged,
            )
            .when(|push| push.updates_below("refs/tags/").any(|it| it.new.is_none()));
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.store.clone())]
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Releases", "/releases");
        let tab = tab.icon(icons::LuTag).order(40).unit(Unit::Releases);
        vec![tab.count(|context| context.repository.map(|it| it.release_count))]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/releases.css"))]
    }

    async fn flush(&self) {
        self.store.downloads.flush(&self.store.db).await;
    }
}

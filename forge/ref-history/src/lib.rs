//! The history of a repository's refs, and the use cases that reverse its changes.
//!
//! A consumer of the push event stores one entry for each changed ref, so a push waits for nothing. An entry expires
//! after the time for which the git store keeps unreachable objects, and until then maintenance keeps its old value.
//! A wiki has a history of its own. Imports and the refs that the server keeps for itself have no history.

mod api;
mod entry;
mod former_tips;
mod limits;
mod list;
mod pages;
mod purge;
mod query;
mod record;
mod restore;
mod store;
mod subject;

use std::sync::Arc;

use axum::Router;
use domain::Unit;
use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, Asset, Module, NavigationArea, NavigationEntry};
use frontend_ui::icons;
use platform_db::Schema;
use platform_jobs::Registry;

pub use crate::entry::{Entry, Kind, Tip, Via};
pub use crate::former_tips::FormerTips;
pub use crate::list::{Cursor, EntryPage, Filter, Window};
pub use crate::store::RefHistory;

/// The module that records the history, and serves the Activity page and its REST routes.
#[derive(Debug)]
pub struct RefHistoryModule(Arc<AppState>);

impl RefHistoryModule {
    /// Creates the module.
    pub fn new(state: &Arc<AppState>) -> Self {
        state.git.set_ref_log(Arc::new(FormerTips::new(state)));
        Self(Arc::clone(state))
    }
}

impl Module for RefHistoryModule {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn api_routes(&self) -> ApiRouter {
        api::routes()
    }

    fn page_routes(&self) -> Router<Arc<AppState>> {
        pages::routes()
    }

    fn navigation(&self) -> Vec<NavigationEntry> {
        let tab = NavigationEntry::new(NavigationArea::Repository, "Activity", "/activity");
        vec![tab.icon(icons::LuActivity).order(90).unit(Unit::Code)]
    }

    fn assets(&self) -> Vec<Asset> {
        vec![Asset::style(include_str!("pages/activity.css"))]
    }

    fn register_jobs(&self, registry: &mut Registry) {
        record::subscribe(registry, &self.0);
        RefHistory::new(&self.0).schedule_expiry(registry);
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(RefHistory::new(&self.0))]
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(RefHistory::new(&self.0))]
    }
}

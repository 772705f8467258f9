//! Creating git objects one at a time, and moving refs to them. The module has no routes.
//!
//! A client creates blobs, a tree and a commit in separate requests, which may reach different
//! frontends. Until a ref takes them, these *pending objects* are kept in the blob service and not in
//! the repository's packs. A ref update sends those that it reaches as one push, so they pass every
//! push check, and git never serves an object that has not.

mod content_purge;
mod create;
mod error;
pub mod limits;
mod overlay;
mod refs;
mod store;

use std::sync::Arc;

use domain::repositories::PurgeStep;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::{AppState, Module};
use platform_db::Schema;
use platform_jobs::Registry;

pub use create::{EntryChange, EntryContent};
pub use error::GitDataError;
pub use overlay::{Depth, Overlay};
pub use refs::RefChange;

use crate::store::PendingStore;

/// The use cases, and the module that keeps pending objects. Cheap to clone.
///
/// Callers check the permission to read or write the code.
#[derive(Clone, Debug)]
pub struct GitData {
    state: Arc<AppState>,
    store: PendingStore,
}

impl GitData {
    /// Creates the service.
    pub fn new(state: &Arc<AppState>) -> Self {
        Self {
            state: Arc::clone(state),
            store: PendingStore::new(&state.forge),
        }
    }
}

impl Module for GitData {
    fn schema(&self) -> Option<Schema> {
        Some(store::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        self.store.schedule_expiry(registry);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![Arc::new(self.clone())]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.store.clone())]
    }
}

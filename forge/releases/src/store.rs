//! The handle through which releases are read and changed.

use std::sync::Arc;

use frontend_core::AppState;
use platform_blobs::Blobs;
use platform_db::Db;

use crate::downloads::PendingDownloads;

/// The releases of all repositories. Cheap to clone. Callers check permissions.
#[derive(Clone, Debug)]
pub struct ReleaseStore {
    pub(crate) db: Db,
    pub(crate) blobs: Blobs,
    pub(crate) downloads: Arc<PendingDownloads>,
    pub(crate) links: frontend_ui::CrossLinks,
}

impl ReleaseStore {
    /// Creates a handle. Only [that of the module](crate::ReleasesModule::store) saves download counts.
    pub fn new(state: &AppState) -> Self {
        Self {
            db: state.forge.db.clone(),
            blobs: state.forge.blobs.clone(),
            downloads: Arc::default(),
            links: Default::default(),
        }
    }
}

//! The registry service. Its operations are in the files named after them.

use std::sync::{Arc, OnceLock};

use frontend_core::AppState;
use platform_blobs::Blobs;
use platform_db::{Batch, Db, Failure};

use crate::download::PendingDownloads;
use crate::{Config, RegistryError, VersionGate};

/// The package registry of one frontend, shared by the modules of all package types.
#[derive(Debug, boxed::ThreadSafe)]
pub struct Registry {
    /// The frontend.
    pub state: Arc<AppState>,
    /// The settings.
    pub config: Config,
    /// The metadata database.
    pub db: Db,
    pub(crate) blobs: Blobs,
    pub(crate) downloads: PendingDownloads,
    pub(crate) flushing: tokio::sync::Mutex<()>,
    pub(crate) checksums: crate::checksums::Computations,
    pub(crate) gate: OnceLock<Box<dyn VersionGate>>,
}

impl Registry {
    /// Creates the service. It reads nothing from storage.
    pub fn new(state: &Arc<AppState>, config: Config) -> Arc<Self> {
        state.forge.quotas.add_source(crate::quota::USAGE);
        Arc::new(Self {
            checksums: Default::default(),
            gate: OnceLock::new(),
            state: Arc::clone(state),
            config,
            db: state.forge.db.clone(),
            blobs: state.forge.blobs.clone(),
            downloads: PendingDownloads::default(),
            flushing: tokio::sync::Mutex::default(),
        })
    }

    /// Commits a batch. Returns `false` if a guard or constraint failed, which means that the rows
    /// it was planned from have changed.
    pub(crate) async fn try_execute(&self, batch: Batch) -> Result<bool, RegistryError> {
        match self.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failure() == Failure::Conflict => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

/// Prepares client input for comparison with stored names. The database refuses NUL, so it becomes
/// another control character, which no stored name contains either.
pub fn search_text(text: &str) -> String {
    text.replace('\0', "\u{1}")
}

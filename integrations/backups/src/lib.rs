//! Backups as part of the running site: their schedule, history and metrics, and the restore of one repository.
//!
//! `storage-node/backup` has the format, and takes, verifies, prunes and restores whole backups.

mod config;
mod history;
mod module;
mod restore;
mod routes;
mod run;

pub use config::Config;
pub use module::BackupsModule;
pub use restore::{RestoreError, RestoreRequest, Restored, restore_repository};

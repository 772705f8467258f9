//! Backups as part of the running site: their schedule, history, alerts and keys, the restore of one repository,
//! and lost content.
//!
//! `storage-node/backup` has the format, and takes, verifies, prunes and restores whole backups.

mod alert;
mod config;
mod history;
mod keys;
mod lost;
mod module;
mod restore;
mod routes;
mod run;

pub use config::Config;
pub use keys::{KeyChoice, KeyError, required_key, store_keys};
pub use lost::{Losses, RepairError, incompleteness, repair};
pub use module::BackupsModule;
pub use restore::{RestoreError, RestoreRequest, Restored, restore_repository};

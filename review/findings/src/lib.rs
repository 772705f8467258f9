//! The findings of all scanners and reviews, and the jobs that run scanners.
//!
//! A finding belongs to a [`Scope`]: a repository's default branch or one pull request. Each *source*, such
//! as `sast` or an uploaded tool, hands a [`Report`] to [`Findings::record`]. Reports of the same problem
//! have the same fingerprint and share one row, which is fixed once no source reports it. A dismissal
//! holds for a fingerprint in all scopes of the repository. A finding keeps its fingerprint when its code moves.
//!
//! The store checks no permissions. The findings of a pull request are for its readers. Those of the
//! default branch are only for accounts that may write the code: see [`may_read`].

mod access;
mod alerts;
mod announce;
mod config;
mod content_purge;
mod files;
mod gate;
mod identity;
mod jobs;
pub mod limits;
mod list;
mod locks;
mod markers;
mod model;
mod record;
mod recorder;
mod run;
mod runner;
mod scans;
mod schema;
mod settings;
mod skipped;

use std::sync::Arc;

use frontend_core::AppState;
use platform_db::Db;

pub use access::{authorize_alerts, may_dismiss, may_read, require_person};
pub use alerts::{AlertFilter, AlertKind, AlertOrder, UPLOAD_PREFIX, tool_of};
pub use announce::FindingsOpened;
pub use config::{Config, PushProtection};
pub use files::{FileWalk, Selection, read_file, walk_changes};
pub use gate::{Gate, UncheckedFiles};
pub use identity::{follow_line, new_lines};
pub use jobs::BRANCH_SCAN_JOB;
pub use list::{Filter, JOINED, STATE};
pub use model::{
    Causes, DismissReason, Extent, FindingId, FindingsChanged, Report, Scan, ScanStatus, Scope,
    State, StoredFinding, Target,
};
pub use runner::{ScanModule, Scanner};
pub use schema::{SCHEMA, purge_rows};
pub use settings::{Holder, Policy, Settings};
pub use skipped::is_same_gap;

/// The store of findings. Cheap to clone. [`ScanModule`] creates its tables.
#[derive(Clone, Debug)]
pub struct Findings {
    /// The frontend's shared services.
    pub state: Arc<AppState>,
    /// The metadata database.
    pub db: Db,
    /// The `[security]` settings.
    pub config: Arc<Config>,
}

impl Findings {
    /// Creates the store.
    pub fn new(state: &Arc<AppState>, config: Config) -> Self {
        Self {
            state: Arc::clone(state),
            db: state.forge.db.clone(),
            config: Arc::new(config),
        }
    }
}

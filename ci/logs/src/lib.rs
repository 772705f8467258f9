//! The output of jobs: logs, annotations and step summaries.
//!
//! A log is a sequence of parts. Its newest parts are small and in SQL, so that appending is one batch.
//! They are merged into a blob once they are large enough, or when the run is completed.
//!
//! Methods check no permissions.

pub mod limits;

mod append;
mod cleanup;
mod content_purge;
mod loki;
mod read;
mod reports;
mod rows;
mod schema;

use std::sync::Arc;

use ci_engine::Engine;
use domain::repositories::PurgeStep;
use domain::{DbError, Failure};
use frontend_core::Module;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::error::ToFailure;
use frontend_core::purge_steps::rows_step;
use platform_blobs::{BlobError, Blobs};
use platform_db::{Db, Schema};
use platform_outbound::HttpClient;

use crate::loki::Loki;
pub use crate::read::Excerpt;
pub use crate::rows::Row;

/// The logs module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Logs {
    engine: Engine,
    db: Db,
    blobs: Blobs,
    loki: Option<Loki>,
}

/// An error from reading or writing a job's output.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The log has reached `ci.max_log_bytes`, and takes no more rows.
    #[error("The job's log exceeded its limit of {0} bytes.")]
    TooLarge(u64),
    /// The log has ended, because there is no room for it.
    #[error("The job's log cannot be stored, because the server's disk is full.")]
    DiskFull,
    /// The log has had its last row.
    #[error("the log is already complete")]
    Complete,
    /// The input exceeds a limit.
    #[error("{0}")]
    Invalid(String),
    /// The output has expired, or its repository was deleted.
    #[error("the job's output was removed")]
    Removed,
    /// A blob could not be read or written.
    #[error(transparent)]
    Blob(#[from] BlobError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ToFailure for LogError {
    fn failure(&self) -> Failure {
        match self {
            Self::TooLarge(_) | Self::Invalid(_) => Failure::Invalid,
            Self::DiskFull => Failure::Full,
            Self::Complete => Failure::Conflict,
            Self::Removed => Failure::NotFound,
            Self::Blob(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Logs {
    /// Creates the module. The client sends to Loki, if that is configured.
    pub fn new(engine: &Engine, http: HttpClient) -> Self {
        Self {
            engine: engine.clone(),
            db: engine.db.clone(),
            blobs: engine.state.forge.blobs.clone(),
            loki: Loki::start(engine, http),
        }
    }
}

impl Module for Logs {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut platform_jobs::Registry) {
        cleanup::register(self, registry);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![rows_step(&self.engine.state.forge, content_purge::COPIES)]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(cleanup::Remover::new(self))]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        if let Some(loki) = &self.loki {
            let help = "Lines of CI logs that did not reach Loki";
            registry.register("ci_loki_dropped_lines", help, loki.dropped.clone());
        }
    }
}

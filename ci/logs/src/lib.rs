//! The output of jobs: logs, annotations and step summaries.
//!
//! Methods check no permissions.

use std::time::Duration;

use bytes::Bytes;
use ci_engine::{Engine, Job, JobId, RunId};
use ci_protocol::extension::Annotation;
use frontend_core::Module;
use frontend_core::error::ToFailure;
use futures_util::stream::BoxStream;
use platform_outbound::HttpClient;
use runtime::Timestamp;

/// The logs module. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Logs {}

/// An error from reading or writing a job's output.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The database failed.
    #[error(transparent)]
    Db(#[from] domain::DbError),
}

impl ToFailure for LogError {
    fn failure(&self) -> domain::Failure {
        unimplemented!()
    }
}

/// A line of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// When the runner read it.
    pub time: Timestamp,
    /// Its text, without a line ending.
    pub text: String,
}

/// Consecutive rows of a log.
#[derive(Clone, Debug, Default)]
pub struct Excerpt {
    /// The rows.
    pub rows: Vec<Row>,
    /// The number of rows that the log has so far.
    pub total: u64,
    /// Whether the log was removed because of its age.
    pub is_expired: bool,
}

impl Logs {
    /// Creates the module. The client sends to Loki, if that is configured.
    pub fn new(_engine: &Engine, _http: HttpClient) -> Self {
        unimplemented!()
    }

    /// Stores the rows from `index` on, skipping those that it has, and returns the number of stored rows.
    pub async fn append(&self, _job: &Job, _index: u64, _rows: &[Row], _is_last: bool) -> Result<u64, LogError> {
        unimplemented!()
    }

    /// Returns up to `limit` rows from the row `from` on, and fewer if they exceed about a megabyte.
    pub async fn read(&self, _job: &Job, _from: u64, _limit: usize) -> Result<Excerpt, LogError> {
        unimplemented!()
    }

    /// Waits until the log has more than `total` rows or is complete, at most for `timeout`.
    pub async fn wait(&self, _job: &Job, _total: u64, _timeout: Duration) -> Result<(), LogError> {
        unimplemented!()
    }

    /// Returns the whole log as text, with the time before each line.
    pub fn download(&self, _job: &Job) -> BoxStream<'static, Result<Bytes, LogError>> {
        unimplemented!()
    }

    /// Replaces a job's annotations.
    pub async fn set_annotations(&self, _job: &Job, _annotations: &[Annotation]) -> Result<(), LogError> {
        unimplemented!()
    }

    /// Returns the annotations of a run's jobs in all attempts, up to a limit.
    pub async fn annotations(&self, _run: RunId) -> Result<Vec<(JobId, Annotation)>, LogError> {
        unimplemented!()
    }

    /// Stores the summary of a step under the number that orders the job's summaries.
    pub async fn add_summary(&self, _job: &Job, _number: u32, _markdown: &str) -> Result<(), LogError> {
        unimplemented!()
    }

    /// Returns the Markdown summaries of these jobs in order, up to a total size.
    pub async fn summaries(&self, _jobs: &[JobId]) -> Result<Vec<(JobId, String)>, LogError> {
        unimplemented!()
    }
}

impl Module for Logs {}

//! The interface of the scanner of actions, and its report.

use std::fmt::Debug;

use async_trait::async_trait;
use domain::DbError;
use git_id::ObjectId;
use git_store::View;
use platform_jobs::JobError;
use scan_core::Severity;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The files of an action.
pub enum ActionFiles {
    /// A commit of a repository on this server.
    Commit(Box<View>, ObjectId),
    /// A gzipped tar archive with one top directory. Reading it blocks.
    Archive(Box<dyn std::io::Read + Send>),
}

/// The reason why a scan has no report.
#[derive(Debug)]
pub enum ScanError {
    /// The files cannot be read, which the report will say.
    Unreadable(JobError),
    /// The advisories cannot be read, so the scan is repeated.
    Db(DbError),
}

/// Checks actions for weaknesses and vulnerable dependencies.
#[async_trait]
pub trait ActionScanner: Debug + Send + Sync {
    /// Scans one version of an action.
    async fn scan(&self, files: ActionFiles) -> Result<ActionScan, ScanError>;
}

/// The security scan of an action's commit.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct ActionScan {
    /// The number of all findings.
    pub total_count: u64,
    /// The 20 most severe findings.
    pub findings: Vec<ActionFinding>,
    /// Sentences about what was not checked.
    pub warnings: Vec<String>,
}

/// A weakness in an action, or a vulnerable dependency.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ActionFinding {
    /// From `info` to `critical`.
    #[schema(value_type = String)]
    pub severity: Severity,
    /// The rule or the advisory.
    pub rule: String,
    /// One line that says what is wrong.
    pub title: String,
    /// The file in the action's repository.
    pub file_path: String,
    /// The line in that file.
    pub line_number: u32,
}

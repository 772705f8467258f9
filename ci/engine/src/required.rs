//! Runs of a workflow that a rule requires, whose file is in a central repository.
//!
//! Such a run is known by its path, which no file of a repository can have, because workflows are read only from
//! directories that begin with a dot.

use domain::RepositoryKey;

use crate::{Run, WorkflowRow};

const PATH_PREFIX: &str = "required/";

/// The start of the name of such a run. It keeps its statuses, and the concurrency groups that contain
/// `github.workflow`, apart from those of the repository's own workflow with the same name.
pub(crate) const NAME_PREFIX: &str = "Required: ";

/// The place of a required workflow's file.
#[derive(Clone, Debug)]
pub struct CentralFile {
    /// The repository's full name.
    pub repository: String,
    /// The path in it.
    pub path: String,
    /// The ref or commit that was asked for.
    pub reference: String,
    /// The commit.
    pub sha: String,
}

/// Returns the path of the runs of a required workflow. `revision` is a commit, a full ref name or `HEAD`.
pub fn required_path(repository: RepositoryKey, revision: &str, path: &str) -> String {
    format!("{PATH_PREFIX}{repository}/{revision}/{path}")
}

impl Run {
    /// Returns whether a rule started it from a central repository's file.
    pub fn is_required(&self) -> bool {
        self.path.starts_with(PATH_PREFIX)
    }
}

impl WorkflowRow {
    /// Returns whether its runs are [required](Run::is_required).
    pub fn is_required(&self) -> bool {
        self.path.starts_with(PATH_PREFIX)
    }
}

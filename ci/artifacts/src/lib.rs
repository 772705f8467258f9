//! Artifacts and caches: the services that jobs use, and their REST routes and pages.

use ci_engine::{Engine, Run};
use frontend_core::Module;
use platform_db::DbError;
use runtime::Timestamp;

/// The module of artifacts and caches. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Artifacts {}

/// A finished artifact of a run.
#[derive(Clone, Debug)]
pub struct Artifact {
    /// Its id.
    pub id: i64,
    /// Its name.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
    /// When it expires.
    pub expires: Timestamp,
    /// Whether its content was removed.
    pub is_expired: bool,
}

impl Artifact {
    /// Returns the path below the repository's at which a browser downloads it. A form that is posted
    /// to that path followed by `/delete` deletes it.
    pub fn page_path(&self) -> String {
        format!("actions/artifacts/{}", self.id)
    }
}

impl Artifacts {
    /// Creates the module.
    pub fn new(_engine: &Engine) -> Self {
        Self {}
    }

    /// Returns all artifacts of a run by name.
    pub async fn of_run(&self, _run: &Run) -> Result<Vec<Artifact>, DbError> {
        Ok(Vec::new())
    }
}

impl Module for Artifacts {}

//! The `permissions` of a workflow or a job.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The access to one scope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PermissionLevel {
    /// No access.
    #[default]
    None,
    /// Reading.
    Read,
    /// Reading and writing.
    Write,
}

/// Levels by scope, such as `contents`. A scope that is absent has no access.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permissions(pub BTreeMap<String, PermissionLevel>);

impl Permissions {
    /// Returns the permissions of `read-all` or `write-all`. Only the latter includes `id-token`.
    pub fn all(_level: PermissionLevel) -> Self {
        unimplemented!()
    }

    /// Returns the level of a scope.
    pub fn level(&self, scope: &str) -> PermissionLevel {
        self.0.get(scope).copied().unwrap_or_default()
    }
}

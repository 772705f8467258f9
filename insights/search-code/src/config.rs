//! The `[search]` settings.

use serde::{Deserialize, Serialize};

/// The settings of code search on one frontend.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether the frontend keeps an index of code.
    pub enabled: bool,
    /// The largest size of the index on disk.
    pub index_bytes: u64,
    /// Whether a copy of the index is stored in the cluster, from which new frontends start.
    pub snapshots: bool,
    /// The size below which no such copy is stored, because indexing again is quick.
    pub snapshot_min_bytes: u64,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            enabled: true,
            index_bytes: 10 << 30,
            snapshots: true,
            snapshot_min_bytes: 64 << 20,
        }
    }
}

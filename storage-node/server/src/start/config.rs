use std::num::{NonZeroU8, NonZeroU64};

use serde::{Deserialize, Serialize};

use super::Location;
use crate::volumes::{self, cold};

/// What an operator may choose of a node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// The failure domain smaller than a region that the node is in.
    pub zone: String,
    /// The region that the node is in.
    pub region: String,
    /// Its share of the content, relative to the other nodes'.
    pub capacity: u64,
    /// How many groups a new cluster divides its slots over.
    pub groups: u16,
    /// Writes are refused while fewer bytes than this are free on its disk.
    pub reserve_bytes: u64,
    /// How fast the scrub reads what the node keeps; 0 leaves it to
    /// `devflow cluster scrub`.
    pub scrub_bytes_per_second: u64,
    /// How often a cycle of the collector begins by itself, in seconds; 0 leaves
    /// it to `devflow cluster collect`. That of the node that leads the cluster
    /// group counts.
    pub collect_interval_seconds: u64,
    /// How long a sweep waits to hear of uploads in progress before it drops chunks, in seconds.
    pub collect_wait_seconds: u64,
    /// How fast the collector goes over manifests, and writes again what is live
    /// in volumes that are to go.
    pub collect_bytes_per_second: u64,
    /// How often deleted SQL rows and applied log entries are erased, in seconds. They go after one to two intervals; 0 leaves it to
    /// `devflow cluster collect --erase`.
    pub erase_interval_seconds: u64,
    /// How fast missing chunks are fetched, unless a node is leaving or was lost, or a fast scrub was ordered.
    pub fill_bytes_per_second: NonZeroU64,
    /// Requests for missing chunks, of half a MiB each, that are under way at a time.
    pub fill_requests: NonZeroU8,
    /// Bytes at which a volume is sealed. Only what is dropped from sealed volumes
    /// is given back to the disk.
    pub volume_bytes: u64,
    /// The zstd level at which new chunks are compressed, from 1 to 19; 0 turns compression off.
    pub compression_level: u8,
    /// A node whose syncs of the log take at least as long lately, and four times as long as its
    /// peers', hands on what it leads; 0 for never.
    pub slow_sync_millis: u64,
    /// Volumes in an object store.
    pub cold: cold::Config,
    /// The timing of Raft.
    pub raft: raft::Config,
}

/// A [`Config`] whose values fit together.
#[derive(Clone, Debug)]
pub struct Checked {
    config: Config,
    pub(crate) location: Location,
    pub(crate) raft: raft::Checked,
    pub(super) volumes: volumes::Checked,
    pub(super) cold: cold::Checked,
}

/// Values that cannot work.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The timing of Raft.
    #[error("node.raft: {0}")]
    Raft(#[from] raft::ConfigError),
    /// The cold tier.
    #[error(transparent)]
    Cold(#[from] cold::ConfigError),
    /// The volumes.
    #[error("node: {0}")]
    Volumes(#[from] volumes::ConfigError),
    /// No groups, or more than slots.
    #[error("node.groups is {0}: it must be between 1 and 1024")]
    Groups(u16),
    /// No share.
    #[error("node.capacity must not be 0")]
    Capacity,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            zone: "default".to_owned(),
            region: "default".to_owned(),
            capacity: 1,
            groups: 4,
            reserve_bytes: 1 << 30,
            scrub_bytes_per_second: 20 << 20,
            collect_interval_seconds: 6 * 3600,
            collect_wait_seconds: 15,
            collect_bytes_per_second: 20 << 20,
            erase_interval_seconds: 3600,
            fill_bytes_per_second: NonZeroU64::new(20 << 20).expect("not 0"),
            fill_requests: NonZeroU8::new(4).expect("not 0"),
            volume_bytes: volumes::Config::default().volume_bytes,
            compression_level: volumes::Config::default().compression_level,
            slow_sync_millis: 100,
            cold: cold::Config::default(),
            raft: raft::Config::default(),
        }
    }
}

impl Checked {
    /// Sets what the node's start compares with the cluster map. Without `node.region`, a new node enters the
    /// region of its certificate.
    #[must_use]
    pub fn with_location(mut self, location: Location) -> Self {
        if let Some(region) = location.region.as_ref().or(location.certified.first()) {
            self.config.region.clone_from(region);
        }
        Self { location, ..self }
    }
}

impl std::ops::Deref for Checked {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.config
    }
}

impl Config {
    /// Checks that the values fit together.
    pub fn validate(self) -> Result<Checked, ConfigError> {
        if self.groups == 0 || self.groups > storage_node_api::Slot::COUNT {
            return Err(ConfigError::Groups(self.groups));
        }
        if self.capacity == 0 {
            return Err(ConfigError::Capacity);
        }
        let volumes = volumes::Config {
            reserve_bytes: self.reserve_bytes,
            volume_bytes: self.volume_bytes,
            compression_level: self.compression_level,
            ..Default::default()
        };
        Ok(Checked {
            raft: self.raft.clone().validate()?,
            cold: self.cold.clone().validate()?,
            volumes: volumes.validate()?,
            location: Location::default(),
            config: self,
        })
    }
}

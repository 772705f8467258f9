use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use git_pack::FsckPolicy;
use git_serve::{Policy, ReceivePolicy, UploadPolicy};

/// Settings of a [`GitStore`](crate::GitStore), taken from the frontend's configuration.
#[derive(Clone, Debug)]
pub struct Config {
    /// The directory of the pack cache and of quarantined pushes.
    pub cache_directory: PathBuf,
    /// The budget of that directory.
    pub disk: platform_resources::Disk,
    /// The size limit of the pack cache.
    pub cache_bytes: u64,
    /// The size limit of generated packs that several clients share.
    pub answer_bytes: u64,
    /// The number of fetches served at once.
    pub concurrent_fetches: u32,
    /// Threads per fetch.
    pub fetch_threads: usize,
    /// Threads per push.
    pub push_threads: usize,
    /// The size limit of a pushed pack.
    pub max_push_bytes: u64,
    /// The object limit of a push.
    pub max_push_objects: u32,
    /// The size limit of a pushed object.
    pub max_object_bytes: u64,
    /// The problems of pushed objects that are accepted.
    pub fsck: Arc<FsckPolicy>,
    /// The number of packs at which a repository is maintained; 0 for never.
    pub maintenance_packs: u32,
    /// Threads used for maintenance.
    pub maintenance_threads: usize,
    /// How long unreachable objects are kept; `None` keeps them forever.
    pub unreachable_kept: Option<Duration>,
    /// The size from which clones can download a stored pack separately; `None` if they cannot.
    pub offloaded_pack_bytes: Option<u64>,
}

impl Config {
    /// Returns the limits and capabilities for one git session.
    pub fn policy(&self, session_id: String) -> Policy {
        Policy {
            session_id: Some(session_id),
            upload: UploadPolicy {
                threads: self.fetch_threads,
                ..UploadPolicy::default()
            },
            receive: ReceivePolicy {
                max_pack_bytes: self.max_push_bytes,
                max_objects: self.max_push_objects,
                max_object_bytes: self.max_object_bytes,
                fsck: Arc::clone(&self.fsck),
                fsck_settings: Some("frontend.fsck"),
                threads: self.push_threads,
                // Durability comes from the storage tier; quarantine and cache are disposable.
                sync: false,
                ..ReceivePolicy::default()
            },
        }
    }
}

//! Raises the cluster's machine version once every node supports a newer one.

use storage_node_api::map::{CLUSTER_GROUP, ClusterMap, MACHINE_VERSION};
use storage_node_api::order::Command;
use storage_node_client::tier::check_versions;

use super::StorageNode;
use crate::directory::raise_format;

impl StorageNode {
    /// Keeps the directory's format at the cluster's version, ends this node beside one that is too old, and on the
    /// leader raises the version. A node that does not respond may run an older release, so that waits for all.
    pub(super) async fn keep_version(&self, map: &ClusterMap) {
        if let Err(error) = raise_format(&*self.parts.files, map.machine_version) {
            tracing::warn!(%error, "cannot upgrade the format of the data directory");
        }
        if map.machine_version >= MACHINE_VERSION {
            return;
        }
        let (links, clock) = (&*self.parts.peers, &*self.parts.runtime.clock);
        let versions = match check_versions(&map.nodes, Some(self.id()), links, clock).await {
            Ok(versions) => versions,
            Err(older) => return self.end(older.to_string()).await,
        };
        let has_all = versions.len() + 1 == map.nodes.len();
        let version = versions.into_values().fold(MACHINE_VERSION, u32::min);
        if !has_all || version <= map.machine_version {
            return;
        }
        // This fails on a follower. The leader tries again at its next scan.
        let raise = Command::RaiseMachineVersion(version);
        if self.commit(CLUSTER_GROUP, raise).await.is_some() {
            tracing::info!(version, "raised the cluster's machine version");
        }
    }
}

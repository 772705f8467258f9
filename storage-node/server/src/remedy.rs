//! What messages about damaged files tell an operator to do. `docs/damaged-files.md` has the steps.

use storage_node_api::GroupId;
use storage_node_api::map::METADATA_GROUP;

/// For a file whose content the other nodes have.
pub(crate) const REBUILD: &str = "on a single server, restore a backup into an empty directory with `devflow admin restore`; in a cluster, start the other nodes and then this one with `devflow storage-node --rebuild`";

/// For a file that only this node has.
pub(crate) const REPLACE: &str = "on a single server, restore a backup into an empty directory with `devflow admin restore`; in a cluster, replace this node: join with an empty directory and run `devflow cluster node replace OLD --by NEW`";

/// The store of this group is damaged, and no node that responds has a copy of it.
#[derive(Debug, thiserror::Error)]
#[error("the {} is damaged: {REBUILD}", if self.group == METADATA_GROUP { "metadata database" } else { "state store" })]
pub struct NoCopy {
    pub(crate) group: GroupId,
    pub(crate) source: Option<Box<dyn std::error::Error + Send + Sync>>,
}

impl NoCopy {
    pub(crate) fn of(group: GroupId) -> Self {
        let source = None;
        Self { group, source }
    }

    pub(crate) fn because(
        group: GroupId,
        error: impl std::error::Error + Send + Sync + 'static,
    ) -> Self {
        let source = Some(error.into());
        Self { group, source }
    }
}

//! A dump of the facts, all of it from one node.

use std::sync::Arc;

use async_trait::async_trait;
use storage_node_api::ReadPoint;
use storage_node_api::dump::{AppliedMigration, Dump, DumpOrder, DumpPart, TableRows};
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::metadata::{ModuleMigration, QueryError};
use storage_node_api::node::Node;

use super::client::Client;

/// Pages from the node that opened the dump. If it fails, so does the dump.
struct NodeDump {
    node: Arc<dyn Node>,
    dump: u64,
    migrations: Vec<AppliedMigration>,
    modules: Vec<ModuleMigration>,
}

impl Client {
    pub(super) async fn open_dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        let open = |node: Arc<dyn Node>, _| async move {
            let part = node.dump(DumpOrder::OpenWithModules).await?;
            Ok((node, part))
        };
        // It is much to bring, and the leader has enough to do.
        let opened = self.read_nearest(ReadPoint::Stale, |_| METADATA_GROUP, open);
        let (node, part) = opened.await?;
        let (dump, migrations, modules) = match part {
            DumpPart::OpenedWithModules {
                dump,
                migrations,
                modules,
            } => (dump, migrations, modules),
            DumpPart::Opened { .. } | DumpPart::Rows(_) | DumpPart::End => {
                return Err(QueryError::Unavailable);
            }
        };
        Ok(Box::new(NodeDump {
            node,
            dump,
            migrations,
            modules,
        }))
    }
}

#[async_trait]
impl Dump for NodeDump {
    fn migrations(&self) -> &[AppliedMigration] {
        &self.migrations
    }

    fn module_migrations(&self) -> &[ModuleMigration] {
        &self.modules
    }

    async fn next(&mut self) -> Result<Option<TableRows>, QueryError> {
        match self.node.dump(DumpOrder::Next(self.dump)).await {
            Ok(DumpPart::Rows(rows)) => Ok(Some(rows)),
            Ok(DumpPart::End) => Ok(None),
            Ok(DumpPart::Opened { .. } | DumpPart::OpenedWithModules { .. }) => {
                Err(QueryError::Unavailable)
            }
            Err(error) => {
                tracing::debug!(%error, "a metadata dump was interrupted");
                Err(QueryError::Unavailable)
            }
        }
    }
}

use std::time::Duration;

use async_trait::async_trait;
use storage_node_api::ReadPoint;
use storage_node_api::dump::Dump;
use storage_node_api::feed_signal::FEED_TOPIC;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Metadata, MigrateError, Migration, QueryError, Rows, Statement,
    WatchCursor,
};

use crate::MemoryStorage;

#[async_trait]
impl Metadata for MemoryStorage {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.metadata.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        self.metadata.execute(batch).await
    }

    async fn dump(&self) -> Result<Box<dyn Dump>, QueryError> {
        self.metadata.dump().await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.metadata.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.metadata.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        if topic != FEED_TOPIC {
            return self.metadata.watch(topic, after, timeout).await;
        }
        // No batch follows the last cursor, so this waits for the timeout on the database's clock.
        let timeout = self.metadata.watch(topic, WatchCursor(u64::MAX), timeout);
        self.feed.wait(after, timeout).await
    }
}

//! Records the queries of a forge, so that a test can bound the cost of a request without timing it.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use runtime::Runtime;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, MigrateError, Migration, QueryError, Rows, Statement,
    WatchCursor,
};
use storage_node_api::{Metadata, ReadPoint, Storage};
use storage_node_memory::MemoryStorage;

/// An empty database that keeps the text of each query.
#[derive(Debug)]
pub struct QueryLog {
    database: MemoryStorage,
    queries: Mutex<Vec<String>>,
}

impl QueryLog {
    /// Returns a log, and the storage to start a forge on.
    pub fn with_storage() -> (Arc<Self>, Arc<dyn Storage>) {
        let log = Arc::new(Self {
            database: crate::storage(Runtime::real()),
            queries: Mutex::default(),
        });
        let metadata = Arc::<Self>::clone(&log);
        (log, Arc::new(MemoryStorage::with_metadata(metadata)))
    }

    /// Returns the queries since the last call, without those of the job queue.
    pub fn take(&self) -> Vec<String> {
        let mut queries = std::mem::take(&mut *self.queries.lock().unwrap());
        queries.retain(|sql| !sql.contains(" jobs ") && !sql.contains(" job_"));
        queries
    }
}

#[async_trait]
impl Metadata for QueryLog {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.queries.lock().unwrap().push(statement.sql.clone());
        Metadata::query(&self.database, point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        self.database.execute(batch).await
    }

    async fn migrate(&self, migrations: &[Migration]) -> Result<(), MigrateError> {
        self.database.migrate(migrations).await
    }

    async fn migrate_module(
        &self,
        module: &str,
        migrations: &[Migration],
    ) -> Result<(), MigrateError> {
        self.database.migrate_module(module, migrations).await
    }

    async fn watch(&self, topic: &str, after: WatchCursor, timeout: Duration) -> WatchCursor {
        self.database.watch(topic, after, timeout).await
    }
}

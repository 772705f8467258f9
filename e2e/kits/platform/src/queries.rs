//! Records the queries of a forge, so that a test can bound the cost of a request without timing it, and makes
//! chosen queries fail.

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
use tokio::sync::oneshot;

use crate::region::Region;

/// An empty database that keeps the text of each query.
#[derive(Debug)]
pub struct QueryLog {
    database: Arc<dyn Metadata>,
    queries: Mutex<Vec<String>>,
    writes: Mutex<Vec<Vec<String>>>,
    /// The queries that time out, each with the number of calls that still succeed.
    failing: Mutex<Vec<(String, usize)>>,
    pause: Mutex<Option<Pause>>,
    pub(crate) region: Region,
}

#[derive(Debug)]
struct Pause {
    marker: &'static str,
    task: Option<tokio::task::Id>,
    reached: oneshot::Sender<oneshot::Sender<()>>,
}

impl QueryLog {
    /// Returns a log, and the storage to start a forge on.
    pub fn with_storage() -> (Arc<Self>, Arc<dyn Storage>) {
        Self::over(Arc::new(crate::storage(Runtime::real())))
    }

    pub(crate) fn over(database: Arc<dyn Metadata>) -> (Arc<Self>, Arc<dyn Storage>) {
        let log = Arc::new(Self {
            database,
            queries: Mutex::default(),
            writes: Mutex::default(),
            failing: Mutex::default(),
            pause: Mutex::default(),
            region: Region::default(),
        });
        let metadata = Arc::<Self>::clone(&log);
        (log, Arc::new(MemoryStorage::with_metadata(metadata)))
    }

    /// Makes the query with this text time out as it does on PostgreSQL, after `successes` further calls.
    pub fn fail(&self, sql: &str, successes: usize) {
        self.failing
            .lock()
            .unwrap()
            .push((sql.to_owned(), successes));
    }

    /// Waits for a task whose batch contains `marker`, and holds back its next batch that does not. That batch
    /// continues when the received sender is dropped.
    pub fn pause_after(&self, marker: &'static str) -> oneshot::Receiver<oneshot::Sender<()>> {
        let (reached, receiver) = oneshot::channel();
        *self.pause.lock().unwrap() = Some(Pause {
            marker,
            task: None,
            reached,
        });
        receiver
    }

    fn take_pause(&self, batch: &Batch) -> Option<Pause> {
        self.pause.lock().unwrap().take_if(|pause| {
            let task = tokio::task::try_id();
            let is_marked = batch
                .statements
                .iter()
                .any(|it| it.sql.contains(pause.marker));
            pause.task = pause.task.or(task.filter(|_| is_marked));
            !is_marked && task.is_some() && pause.task == task
        })
    }

    /// Lets every query succeed again.
    pub fn recover(&self) {
        self.failing.lock().unwrap().clear();
    }

    fn check(&self, sql: &str) -> Result<(), QueryError> {
        let mut failing = self.failing.lock().unwrap();
        if let Some((_, successes)) = failing.iter_mut().find(|it| it.0 == sql) {
            let message = "the statement takes too long".to_owned();
            *successes = successes
                .checked_sub(1)
                .ok_or(QueryError::BadStatement { message })?;
        }
        Ok(())
    }

    /// Returns the queries since the last call, without those of the job queue and the event log.
    pub fn take(&self) -> Vec<String> {
        let mut queries = std::mem::take(&mut *self.queries.lock().unwrap());
        queries.retain(|sql| {
            ![" jobs ", " job_", "FROM events WHERE"]
                .iter()
                .any(|it| sql.contains(it))
        });
        queries
    }

    /// Returns the statements of batches since the last call, with those of the job queue.
    pub fn take_writes(&self) -> Vec<String> {
        self.take_batches().concat()
    }

    /// Like [`Self::take_writes`], batch by batch.
    pub fn take_batches(&self) -> Vec<Vec<String>> {
        std::mem::take(&mut *self.writes.lock().unwrap())
    }
}

#[async_trait]
impl Metadata for QueryLog {
    async fn query(&self, point: ReadPoint, statement: Statement) -> Result<Rows, QueryError> {
        self.queries.lock().unwrap().push(statement.sql.clone());
        self.check(&statement.sql)?;
        self.region.before_query(point).await?;
        self.database.query(point, statement).await
    }

    async fn execute(&self, batch: Batch) -> Result<Executed, ExecuteError> {
        self.writes.lock().unwrap().push(Vec::from_iter(
            batch.statements.iter().map(|it| it.sql.clone()),
        ));
        self.region.before_batch().await?;
        if let Some(pause) = self.take_pause(&batch) {
            let (resume, resumed) = oneshot::channel();
            drop(pause.reached.send(resume));
            resumed.await.ok();
        }
        self.database.execute(batch).await
    }

    async fn dump(&self) -> Result<Box<dyn storage_node_api::dump::Dump>, QueryError> {
        self.database.dump().await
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

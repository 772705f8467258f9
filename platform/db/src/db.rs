use std::sync::Arc;
use std::sync::atomic::Ordering;

use runtime::{BoxFuture, Runtime, Timestamp};
use serde::de::DeserializeOwned;
use storage_node_api::metadata::{self, ExecuteError, MigrateError, Rows, Statement, Value};
use storage_node_api::{Effect, ReadPoint, RequestId, Retry, Storage, scope};

use crate::deadline::Skew;
use crate::decode::{at_most_one, decode_rows, exactly_one};
use crate::read_only::{self, Windows};
use crate::watch::OwnNotifications;
use crate::{
    Batch, BatchResults, Columns, DbError, Page, ReadSet, Schema, Slice, SqlBuilder, WRITE_TIMEOUT,
    Watch, random_id, sql,
};

/// How often a batch gets a new deadline because a clock was wrong or has jumped.
const MAX_RENEWALS: u32 = 3;

/// A handle to the metadata database. Cheap to clone.
#[derive(Clone, Debug, boxed::ThreadSafe)]
pub struct Db {
    storage: Arc<dyn Storage>,
    runtime: Arc<Runtime>,
    point: ReadPoint,
    pub(crate) sequence: Arc<crate::ids::Sequence>,
    notifications: Arc<OwnNotifications>,
    skew: Arc<Skew>,
    pub(crate) windows: Arc<tokio::sync::watch::Sender<Arc<Windows>>>,
}

impl Db {
    /// Creates a handle whose reads are linearizable.
    pub fn new(storage: Arc<dyn Storage>, runtime: Runtime) -> Self {
        Self {
            storage,
            runtime: Arc::new(runtime),
            sequence: Arc::default(),
            notifications: Arc::default(),
            skew: Arc::default(),
            windows: Arc::default(),
            point: ReadPoint::Linearizable,
        }
    }

    /// Returns a handle that reads at another consistency level.
    #[must_use]
    pub fn at(&self, point: ReadPoint) -> Self {
        Self {
            point,
            ..self.clone()
        }
    }

    /// Returns the storage tier that holds the database.
    pub fn storage(&self) -> &Arc<dyn Storage> {
        &self.storage
    }

    /// Returns the source of time, randomness and tasks.
    pub fn runtime(&self) -> &Runtime {
        &self.runtime
    }

    /// Returns the wall-clock time.
    pub fn now(&self) -> Timestamp {
        self.runtime.clock.now()
    }

    /// Generates a random, positive row id of at most 53 bits.
    pub fn new_id(&self) -> i64 {
        random_id(&*self.runtime.random)
    }

    /// Applies a module's missing migrations. Safe at every start and from many processes at once.
    #[boxed::future]
    pub async fn migrate(&self, schema: &Schema) -> Result<(), MigrateError> {
        let migrations = schema.numbered();
        self.storage
            .migrate_module(schema.module, &migrations)
            .await
    }

    /// Returns a handle that waits for batches that [`notify`](Batch::notify) `topic`.
    pub fn watch(&self, topic: &str) -> Watch {
        Watch::new(Arc::clone(&self.storage), topic)
    }

    /// Returns a number that rises when this process sends a batch that notifies `topic`, and sometimes for other topics.
    pub fn own_notifications(&self, topic: &str) -> u64 {
        self.notifications.of(topic).load(Ordering::Relaxed)
    }

    /// Runs a `SELECT` and decodes each row: a struct by column name, a tuple by position, any other
    /// type from a single column. Give expressions a name with `AS`; `*` is refused.
    pub async fn fetch_all<T: DeserializeOwned>(
        &self,
        statement: Statement,
    ) -> Result<Vec<T>, DbError> {
        let (sql, rows) = self.fetch_rows(statement).await?;
        decode_rows(&sql, rows)
    }

    /// Returns a statement's text and its rows.
    #[boxed::future]
    async fn fetch_rows(&self, statement: Statement) -> Result<(String, Vec<Vec<Value>>), DbError> {
        let sql = statement.sql.clone();
        Ok((sql, self.select(self.point, statement).await?.rows))
    }

    #[boxed::future]
    async fn select(&self, point: ReadPoint, statement: Statement) -> Result<Rows, DbError> {
        let Some(reads) = ReadSet::recording().filter(|_| point == ReadPoint::Linearizable) else {
            return Ok(self.storage.query(point, statement).await?);
        };
        let rows = self.storage.query(point, statement.clone()).await?;
        reads.record(statement, &rows);
        Ok(rows)
    }

    /// Runs a `SELECT` that returns at most one row.
    pub async fn fetch_optional<T: DeserializeOwned>(
        &self,
        statement: Statement,
    ) -> Result<Option<T>, DbError> {
        at_most_one(self.fetch_all(statement).await?)
    }

    /// Runs a `SELECT` that returns exactly one row.
    pub async fn fetch_one<T: DeserializeOwned>(&self, statement: Statement) -> Result<T, DbError> {
        exactly_one(self.fetch_all(statement).await?)
    }

    /// Returns one page of a `SELECT` that has an `ORDER BY` and no `LIMIT`, with the total row count.
    pub async fn fetch_page<T: DeserializeOwned>(
        &self,
        statement: Statement,
        slice: Slice,
    ) -> Result<Page<T>, DbError> {
        let page = SqlBuilder::new(statement.clone())
            .push(sql!("LIMIT $1 OFFSET $2", slice.limit, slice.offset))
            .build();
        let items: Vec<T> = self.fetch_all(page).await?;
        let total = if let Some(total) = slice.total_if_last(items.len()) {
            total
        } else {
            let sql = format!("SELECT count(*) FROM ({}) AS listed", statement.sql);
            self.fetch_one(Statement::new(sql, statement.params))
                .await?
        };
        Ok(Page { items, total })
    }

    /// Runs a `SELECT` and returns rows to be read by position.
    pub async fn query(
        &self,
        sql: &str,
        params: impl IntoIterator<Item = Value>,
    ) -> Result<Vec<Columns>, DbError> {
        self.query_at(self.point, sql, params).await
    }

    /// Like [`query`](Self::query), at the given consistency level.
    pub async fn query_at(
        &self,
        point: ReadPoint,
        sql: &str,
        params: impl IntoIterator<Item = Value>,
    ) -> Result<Vec<Columns>, DbError> {
        let statement = Statement::new(sql, params);
        let rows = self.select(point, statement).await?;
        Ok(rows.rows.into_iter().map(Columns::new).collect())
    }

    /// Commits a batch or a single statement. Temporary failures are retried for [`WRITE_TIMEOUT`]
    /// under one request id and deadline, so the batch cannot apply twice.
    pub fn execute(&self, batch: impl Into<Batch>) -> BoxFuture<'_, Result<BatchResults, DbError>> {
        self.execute_batch(batch.into())
    }

    #[boxed::future]
    async fn execute_batch(&self, batch: Batch) -> Result<BatchResults, DbError> {
        let sql = batch.statements.iter().map(|s| s.sql.clone()).collect();
        let results = self.execute_raw(batch).await?;
        Ok(BatchResults { sql, results })
    }

    /// Commits a record of use, such as a renewed expiry, on which no response depends. In a read scope it does so in
    /// the background, and offline not at all.
    #[boxed::future]
    pub async fn record_use(&self, batch: Batch) -> Result<(), DbError> {
        if scope::current().is_none() {
            read_only::exempt(self.execute(batch)).await?;
        } else if scope::offline_age().is_none() {
            let (db, tasks) = (self.clone(), Arc::clone(&self.runtime.tasks));
            let write = async move {
                if let Err(error) = db.execute(batch).await {
                    tracing::warn!(%error, "cannot store a record of use");
                }
            };
            scope::defer(Box::new(move || {
                drop(tasks.spawn("record a use", Box::pin(write)))
            }));
        }
        Ok(())
    }

    /// Like [`execute`](Self::execute), with the storage tier's own result and error types.
    pub async fn execute_raw(&self, batch: impl Into<Batch>) -> Result<Vec<Rows>, ExecuteError> {
        self.execute_guarded(batch.into()).await
    }

    #[boxed::future]
    async fn execute_guarded(&self, batch: Batch) -> Result<Vec<Rows>, ExecuteError> {
        match ReadSet::guarding() {
            Some(reads) => reads.execute(self, batch).await,
            None => self.execute_with_retries(batch).await,
        }
    }

    #[boxed::future]
    pub(crate) async fn execute_with_retries(
        &self,
        batch: Batch,
    ) -> Result<Vec<Rows>, ExecuteError> {
        // Callers see an unavailable database, which none takes for a result. The gate keeps the reason.
        if !read_only::admits_write().await {
            return Err(ExecuteError::NoLeader);
        }
        crate::residency::note_write();
        let id = RequestId::random(&*self.runtime.random);
        let Batch { statements, topics } = batch;
        for topic in &topics {
            self.notifications.of(topic).fetch_add(1, Ordering::Relaxed);
        }
        let clock = &*self.runtime.clock;
        let mut batch = metadata::Batch::new(id, statements)
            .with_topics(topics)
            .with_deadline(self.skew.deadline(clock));
        let end = clock.monotonic() + WRITE_TIMEOUT;
        let (mut is_unknown, mut renewals) = (false, 0);
        loop {
            let error = match self.storage.execute(batch.clone()).await {
                Ok(executed) => return Ok(executed.results),
                Err(error) => error,
            };
            is_unknown |= error.effect() == Effect::Unknown;
            if let ExecuteError::Deadline { now, .. } = error {
                self.skew.learn(clock, now);
                // With a new deadline, an attempt that ran and was forgotten would run again.
                if !is_unknown && renewals < MAX_RENEWALS && clock.monotonic() <= end {
                    renewals += 1;
                    batch.deadline = Some(self.skew.deadline(clock));
                    continue;
                }
            }
            match error.retry() {
                Retry::After(delay) if clock.monotonic() + delay <= end => {
                    clock.sleep(delay).await;
                }
                _ if is_unknown => return Err(error.after_unknown()),
                _ => return Err(error),
            }
        }
    }
}

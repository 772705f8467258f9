//! The task that commits a process's batches.
//!
//! It runs all waiting batches in one transaction, each in a savepoint, so that they share the
//! wait for the lock and the disk. A caller that is cancelled cannot interrupt the transaction.

use std::collections::HashMap;
use std::time::Duration;

use sqlx::{Executor, PgConnection};
use storage_node_api::Token;
use storage_node_api::limits::REMEMBERED_REQUESTS;
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::metadata::{
    Batch, ExecuteError, Executed, Guard, Migration, Rows, Statement,
};
use storage_node_metadata::limits::{MAX_BATCH_RESULT_BYTES, MAX_DIGESTED_BYTES};
use tokio::sync::{mpsc, oneshot};

use crate::catalog::{Catalog, SharedCatalog};
use crate::connect::{Connection, Connector, LOCK_WRITES, Purpose, READ_COMMITTED, within};
use crate::failure::is_disk_full;
use crate::limits::{
    BATCHES_PER_TRANSACTION, LOCK_TIMEOUT, MIGRATION_TIMEOUT, RESPONSE_TIMEOUT,
    STALLED_MIGRATION_TIMEOUT, STALLED_WRITER_TIMEOUT, STATEMENT_TIMEOUT,
};
use crate::sql::{self, Mode};
use crate::{migrate, statement, watch};

/// The first byte of a stored outcome. Its postcard encoding follows.
const OUTCOME_VERSION: u8 = 1;

/// Returns for each id the last sequence number of all, and its stored outcome or NULL.
const RECALL: &str = "SELECT coalesce((SELECT max(sequence) FROM _devflow_requests), 0), \
    (SELECT outcome FROM _devflow_requests r WHERE r.id = given.id) \
    FROM unnest($1) WITH ORDINALITY AS given (id, place) ORDER BY place";

/// Stores outcomes after the sequence number `$1`, deletes as many old ones, and notifies watchers.
const REMEMBER: &str = "WITH stored AS (INSERT INTO _devflow_requests (sequence, id, outcome, topics) \
    SELECT $1 + place, id, outcome, topics \
    FROM unnest($2, $3, $7) WITH ORDINALITY AS given (id, outcome, topics, place)), \
    expired AS (DELETE FROM _devflow_requests \
    WHERE sequence > $1 - $4 AND sequence <= $1 - $4 + cardinality($2)) \
    SELECT count(pg_notify($5, payload)) FROM unnest($6) AS payload";

pub(crate) type Outcome = Result<Executed, ExecuteError>;

/// A batch and the channel for its outcome.
pub(crate) type Request = (Batch, oneshot::Sender<Outcome>);

/// Passes a batch to the writer and waits for its outcome.
pub(crate) async fn commit(writer: &mpsc::Sender<Request>, batch: Batch) -> Outcome {
    let (reply, outcome) = oneshot::channel();
    writer
        .send((batch, reply))
        .await
        .map_err(|_| ExecuteError::NoLeader)?;
    outcome.await.unwrap_or(Err(ExecuteError::Interrupted))
}

pub(crate) struct Writer {
    pub(crate) connector: Connector,
    pub(crate) catalog: SharedCatalog,
    /// `None` after a failure, until the next transaction reconnects.
    pub(crate) connection: Option<Connection>,
}

impl Writer {
    /// Commits requests until the channel closes.
    pub(crate) async fn run(mut self, mut requests: mpsc::Receiver<Request>) {
        let mut waiting = Vec::new();
        while requests
            .recv_many(&mut waiting, BATCHES_PER_TRANSACTION)
            .await
            > 0
        {
            let (migrations, batches): (Vec<_>, Vec<_>) = waiting
                .drain(..)
                .filter(|(_, reply)| !reply.is_closed())
                .partition(|(batch, _)| batch.migration.is_some());
            for migration in migrations {
                self.respond(vec![migration]).await;
            }
            if !batches.is_empty() {
                self.respond(batches).await;
            }
        }
    }

    async fn respond(&mut self, requests: Vec<Request>) {
        let (batches, replies): (Vec<_>, Vec<_>) = requests.into_iter().unzip();
        let had_connection = self.connection.is_some();
        let mut may_have_committed = false;
        let mut result = self.attempt(&batches, &mut may_have_committed).await;
        if result.is_err() && had_connection {
            // The server may have restarted while the connection was idle.
            result = self.attempt(&batches, &mut may_have_committed).await;
        }
        let outcomes = result.unwrap_or_else(|error| {
            tracing::warn!(%error, database = %self.connector.url, "database write failed");
            let error = match may_have_committed {
                true => ExecuteError::Interrupted,
                false if is_disk_full(&error) => ExecuteError::Full,
                false => ExecuteError::NoLeader,
            };
            vec![Err(error); batches.len()]
        });
        for (reply, outcome) in replies.into_iter().zip(outcomes) {
            drop(reply.send(outcome));
        }
    }

    /// Runs one transaction. An error drops the connection, which rolls the transaction back.
    async fn attempt(
        &mut self,
        batches: &[Batch],
        may_have_committed: &mut bool,
    ) -> sqlx::Result<Vec<Outcome>> {
        let mut connection = match self.connection.take() {
            Some(connection) if self.connector.is_current(&connection) => connection,
            _ => self.connector.open(Purpose::Transactions).await?,
        };
        let (outcomes, catalog) = if let Some(migration) = &batches[0].migration {
            let work = run_migration(&mut connection, batches[0].module.as_deref(), migration);
            match within(MIGRATION_TIMEOUT, Box::pin(work)).await? {
                Ok(catalog) => (vec![Ok(executed(0, Vec::new()))], Some(catalog)),
                Err(refusal) => (vec![Err(refusal)], None),
            }
        } else {
            let catalog = self.catalog.get();
            let work = run_batches(&mut connection, batches, &catalog);
            (within(RESPONSE_TIMEOUT, Box::pin(work)).await?, None)
        };
        *may_have_committed = true;
        within(RESPONSE_TIMEOUT, connection.commit()).await?;
        if let Some(catalog) = catalog {
            self.catalog.set(catalog);
        }
        self.connection = Some(connection);
        Ok(outcomes)
    }
}

fn executed(index: u64, results: Vec<Rows>) -> Executed {
    let group = METADATA_GROUP;
    let token = Token { group, index };
    Executed { token, results }
}

/// Takes the write lock and sets the savepoint `batch`.
async fn begin<'c>(
    connection: &'c mut Connection,
    timeouts: &str,
    stalled: Duration,
) -> sqlx::Result<&'c mut PgConnection> {
    let stalled = stalled.as_millis();
    let lock = format!(
        "{timeouts}; SET LOCAL idle_in_transaction_session_timeout = {stalled}; \
         {LOCK_WRITES}; SAVEPOINT batch"
    );
    connection.begin(READ_COMMITTED, &lock).await?;
    Ok(&mut connection.raw)
}

async fn run_migration(
    connection: &mut Connection,
    module: Option<&str>,
    migration: &Migration,
) -> sqlx::Result<Result<Catalog, ExecuteError>> {
    let timeouts = "SET LOCAL lock_timeout = 0";
    let connection = begin(connection, timeouts, STALLED_MIGRATION_TIMEOUT).await?;
    let outcome = migrate::apply(connection, module, migration).await?;
    if outcome.is_err() {
        connection.execute("ROLLBACK TO batch").await?;
    }
    Ok(outcome)
}

/// Runs the batches whose ids are new, and stores their outcomes, including refusals.
async fn run_batches(
    connection: &mut Connection,
    batches: &[Batch],
    catalog: &Catalog,
) -> sqlx::Result<Vec<Outcome>> {
    let (lock, statement) = (LOCK_TIMEOUT.as_millis(), STATEMENT_TIMEOUT.as_millis());
    let timeouts =
        format!("SET LOCAL lock_timeout = {lock}; SET LOCAL statement_timeout = {statement}");
    let connection = begin(connection, &timeouts, STALLED_WRITER_TIMEOUT).await?;
    let ids: Vec<&[u8]> = batches.iter().map(|batch| &batch.id.0[..]).collect();
    let recall = sqlx::query_as(RECALL).bind(ids);
    let recalled: Vec<(i64, Option<Vec<u8>>)> = recall.fetch_all(&mut *connection).await?;
    let last = recalled.first().map_or(0, |(last, _)| *last);

    let mut known = HashMap::new();
    let (mut new_ids, mut encoded, mut notifications) = (Vec::new(), Vec::new(), Vec::new());
    let (mut topics, mut has_changes) = (Vec::new(), false);
    for (batch, (_, stored)) in batches.iter().zip(recalled) {
        if let Some(stored) = stored {
            known.insert(batch.id.0, decode_outcome(&stored)?);
        }
        if known.contains_key(&batch.id.0) {
            continue;
        }
        if has_changes {
            connection.execute("RELEASE batch; SAVEPOINT batch").await?;
        }
        new_ids.push(&batch.id.0[..]);
        let sequence = last.cast_unsigned() + new_ids.len() as u64;
        let results = run_statements(connection, &batch.statements, catalog).await?;
        has_changes = results.is_ok();
        let buckets = || batch.topics.iter().map(|topic| watch::bucket(topic));
        topics.push(has_changes.then(|| watch::stored(buckets())));
        if has_changes {
            notifications.extend(buckets().map(|bucket| watch::payload(bucket, sequence)));
        } else {
            connection.execute("ROLLBACK TO batch").await?;
        }
        let outcome = results.map(|results| executed(sequence, results));
        let bytes = postcard::serialize_with_flavor(&outcome, vec![OUTCOME_VERSION]);
        encoded.push(bytes.map_err(|error| sqlx::Error::Encode(error.into()))?);
        known.insert(batch.id.0, outcome);
    }
    let remember = sqlx::query(REMEMBER)
        .bind(last)
        .bind(new_ids)
        .bind(encoded)
        .bind(REMEMBERED_REQUESTS.cast_signed())
        .bind(watch::CHANNEL)
        .bind(notifications)
        .bind(topics);
    remember.execute(connection).await?;
    Ok(batches
        .iter()
        .map(|batch| known[&batch.id.0].clone())
        .collect())
}

fn decode_outcome(stored: &[u8]) -> sqlx::Result<Outcome> {
    match stored.split_first() {
        Some((&OUTCOME_VERSION, body)) => {
            postcard::from_bytes(body).map_err(|error| sqlx::Error::Decode(error.into()))
        }
        _ => Err(sqlx::Error::Decode(
            "a stored outcome has an unknown version".into(),
        )),
    }
}

async fn run_statements(
    connection: &mut PgConnection,
    statements: &[Statement],
    catalog: &Catalog,
) -> sqlx::Result<Result<Vec<Rows>, ExecuteError>> {
    let mut results = Vec::with_capacity(statements.len());
    let mut bytes_left = MAX_BATCH_RESULT_BYTES;
    for (index, statement) in statements.iter().enumerate() {
        let mut digested = MAX_DIGESTED_BYTES;
        let limit = if statement.is_digested() {
            &mut digested
        } else {
            &mut bytes_left
        };
        let result = match sql::translate_cached(statement, Mode::Batch, catalog) {
            Ok(sql) => statement::run(connection, &sql, &statement.params, limit).await,
            Err(failure) => Err(failure),
        };
        let rows = match result {
            Ok(rows) => rows,
            Err(failure) => return failure.into_refusal(index).map(Err),
        };
        match statement.guard.unwrap_or(Guard::AtLeast(0)).check(rows) {
            Ok(rows) => results.push(rows),
            Err(found) => {
                return Ok(Err(ExecuteError::Guard {
                    statement: index,
                    found,
                }));
            }
        }
    }
    Ok(Ok(results))
}

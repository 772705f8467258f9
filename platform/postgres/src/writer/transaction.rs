//! One attempt at a batch, in one round trip for each statement and two or three more.
//!
//! The transaction is serializable, and stores the batch's outcome last. A known id fails there, which undoes the
//! repeat. A refusal is stored in the transaction that found it, so the server validates the reads behind it too.

use std::sync::Arc;
use std::time::Duration;

use sqlx::postgres::{PgDatabaseError, PgSeverity};
use sqlx::{AssertSqlSafe, Executor, PgConnection, Row};
use storage_node_api::limits::{BATCH_LIFETIME, MAX_BATCH_LIFETIME};
use storage_node_api::map::METADATA_GROUP;
use storage_node_api::metadata::{Batch, ExecuteError, Executed, Guard, Migration, Rows};
use storage_node_api::{Effect, Timestamp, Token};
use storage_node_metadata::limits::{MAX_BATCH_RESULT_BYTES, MAX_DIGESTED_BYTES};

use super::Outcome;
use crate::catalog::SharedCatalog;
use crate::connect::{Connection, LOCK_WRITES, READ_COMMITTED, WRITE_LOCK, within};
use crate::failure::{Failure, is_conflict, is_disk_full, is_lock_timeout, reported};
use crate::limits::{
    EXCLUSIVE_LOCK_TIMEOUT, LOCK_TIMEOUT, MAX_INLINE_OUTCOME_BYTES, MIGRATION_TIMEOUT,
    RESPONSE_TIMEOUT, STALLED_MIGRATION_TIMEOUT,
};
use crate::pool::Lease;
use crate::sql::{self, Mode};
use crate::{migrate, statement, watch};

/// The first byte of a stored outcome. Its postcard encoding follows.
const OUTCOME_VERSION: u8 = 1;

/// The mode in which a transaction holds the write lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lock {
    Shared,
    Exclusive,
}

/// The end of an attempt. Only `Stored` and `Failed` can have changed anything.
#[derive(Debug)]
pub(super) enum Ending {
    Stored(Outcome),
    /// An earlier attempt has stored this outcome.
    Recalled(Outcome),
    /// A refusal that is not stored.
    Refused(ExecuteError),
    /// A key was violated, in the way that the text identifies.
    ///
    /// Keys are checked against rows that the snapshot lacks, and with which the batch might have done something else.
    /// The next snapshot has them, so the same violation a second time is the batch's outcome. So is any
    /// under the exclusive lock.
    Violation(String),
    /// There is no serial order for it and the concurrent transactions.
    Conflict,
    RowLocked,
    WriteLockHeld,
    /// The server or the connection failed.
    Failed {
        error: sqlx::Error,
        in_commit: bool,
    },
}

pub(super) struct Transaction {
    pub(super) batch: Arc<Batch>,
    pub(super) catalog: SharedCatalog,
    pub(super) lock: Lock,
    pub(super) row_lock_timeout: Duration,
    /// The [violation](Ending::Violation) of an earlier attempt.
    pub(super) violation: Option<String>,
}

impl Transaction {
    /// Runs it. A failure closes the connection, which rolls the transaction back.
    pub(super) async fn run(&self, mut lease: Lease) -> Ending {
        let mut in_commit = false;
        let run = async {
            let connection = lease.connection()?;
            if let Some(migration) = &self.batch.migration {
                let work = self.run_migration(connection, migration, &mut in_commit);
                within(MIGRATION_TIMEOUT, Box::pin(work)).await
            } else {
                let work = self.run_batch(connection, &mut in_commit);
                within(RESPONSE_TIMEOUT, Box::pin(work)).await
            }
        };
        let result = run.await;
        lease
            .end(result)
            .unwrap_or_else(|error| Ending::Failed { error, in_commit })
    }

    async fn run_migration(
        &self,
        connection: &mut Connection,
        migration: &Migration,
        in_commit: &mut bool,
    ) -> sqlx::Result<Ending> {
        let lock = format!(
            "SET LOCAL lock_timeout = 0; SET LOCAL statement_timeout = 0; SET LOCAL enable_seqscan = on; \
             SET LOCAL idle_in_transaction_session_timeout = {}; {LOCK_WRITES}",
            STALLED_MIGRATION_TIMEOUT.as_millis()
        );
        connection.begin(READ_COMMITTED, &lock).await?;
        let module = self.batch.module.as_deref();
        match migrate::apply(&mut connection.raw, module, migration).await? {
            Ok(catalog) => {
                *in_commit = true;
                within(RESPONSE_TIMEOUT, connection.commit()).await?;
                self.catalog.set(catalog);
                Ok(Ending::Stored(Ok(executed(0, Vec::new()))))
            }
            Err(refusal) => {
                connection.raw.execute("ROLLBACK").await?;
                Ok(Ending::Stored(Err(refusal)))
            }
        }
    }

    async fn run_batch(
        &self,
        connection: &mut Connection,
        in_commit: &mut bool,
    ) -> sqlx::Result<Ending> {
        let token = match self.begin(connection).await {
            Err(error) if is_lock_timeout(&error) => {
                // The lock may have been granted just as the time ran out.
                let release = "ROLLBACK; SELECT pg_advisory_unlock_all()";
                connection.raw.execute(release).await?;
                return Ok(Ending::WriteLockHeld);
            }
            token => token?,
        };
        let ending = match self.apply(&mut connection.raw, token, in_commit).await {
            Ok(stored @ Ending::Stored(_)) => return Ok(stored),
            Ok(ending) => ending,
            Err(error) if is_conflict(&error) => Ending::Conflict,
            Err(error) if is_lock_timeout(&error) => Ending::RowLocked,
            Err(error) => match reported(&error) {
                Some(it) if it.constraint() == Some("_devflow_outcomes_pkey") => {
                    *in_commit = false;
                    return self.recall(&mut connection.raw).await;
                }
                Some(it) if let Some(now) = missed_deadline(it) => {
                    let effect = Effect::None;
                    Ending::Refused(ExecuteError::Deadline { now, effect })
                }
                Some(it) if is_disk_full(&error) && it.severity() == PgSeverity::Error => {
                    Ending::Refused(ExecuteError::Full)
                }
                _ => return Err(error),
            },
        };
        *in_commit = false;
        connection.raw.execute("ROLLBACK").await?;
        Ok(ending)
    }

    /// Begins the transaction under the write lock, sets the savepoint `batch`, and returns the transaction's id.
    ///
    /// A statement takes its snapshot before it waits for a lock, and would miss what the previous holder commits. The
    /// session therefore takes the lock first, and hands it to the transaction. All of that is one message, during which
    /// a pooler keeps the session.
    async fn begin(&self, connection: &mut Connection) -> sqlx::Result<u64> {
        let (mode, timeout) = match self.lock {
            Lock::Shared => ("_shared", LOCK_TIMEOUT),
            Lock::Exclusive => ("", EXCLUSIVE_LOCK_TIMEOUT),
        };
        let lock = format!(
            "SET LOCAL lock_timeout = {}; SELECT pg_advisory_lock{mode}({WRITE_LOCK})",
            timeout.as_millis()
        );
        let hand_over = format!(
            "SET LOCAL lock_timeout = {}; SELECT pg_current_xact_id()::text::bigint, \
             pg_advisory_xact_lock{mode}({WRITE_LOCK}), pg_advisory_unlock{mode}({WRITE_LOCK}); SAVEPOINT batch",
            self.row_lock_timeout.as_millis()
        );
        let begin = connection.begin_after(&lock, "ISOLATION LEVEL SERIALIZABLE", &hand_over);
        let (_, row) = begin.await?;
        Ok(row.try_get::<i64, _>(0)?.cast_unsigned())
    }

    /// Runs the statements, and commits unless the ending is a violation.
    async fn apply(
        &self,
        connection: &mut PgConnection,
        token: u64,
        in_commit: &mut bool,
    ) -> sqlx::Result<Ending> {
        let outcome = match self.run_statements(connection).await {
            Ok(results) => results.map(|results| executed(token, results)),
            Err((
                _,
                Failure::Constraint {
                    violation: Some(violation),
                    ..
                },
            )) if self.lock == Lock::Shared && self.violation.as_ref() != Some(&violation) => {
                return Ok(Ending::Violation(violation));
            }
            Err((index, failure)) => Err(failure.into_refusal(index)?),
        };
        self.commit(connection, &outcome, in_commit).await?;
        Ok(Ending::Stored(outcome))
    }

    /// Returns the results, the guard that does not hold, or a failure with the index of its statement.
    async fn run_statements(
        &self,
        connection: &mut PgConnection,
    ) -> Result<Result<Vec<Rows>, ExecuteError>, (usize, Failure)> {
        let (statements, catalog) = (&self.batch.statements, self.catalog.get());
        let mut results = Vec::with_capacity(statements.len());
        let mut bytes_left = MAX_BATCH_RESULT_BYTES;
        for (index, statement) in statements.iter().enumerate() {
            let mut digested = MAX_DIGESTED_BYTES;
            let limit = if statement.is_digested() {
                &mut digested
            } else {
                &mut bytes_left
            };
            let rows = match sql::translate_cached(statement, Mode::Batch, &catalog) {
                Ok(sql) => statement::run(connection, &sql, &statement.params, limit).await,
                Err(failure) => Err(failure),
            };
            let rows = rows.map_err(|failure| (index, failure))?;
            match statement.guard.unwrap_or(Guard::AtLeast(0)).check(rows) {
                Ok(rows) => results.push(rows),
                Err(found) => {
                    let statement = index;
                    return Ok(Err(ExecuteError::Guard { statement, found }));
                }
            }
        }
        Ok(Ok(results))
    }

    /// Stores the outcome and commits it, without the batch's changes if it is a refusal.
    async fn commit(
        &self,
        connection: &mut PgConnection,
        outcome: &Outcome,
        in_commit: &mut bool,
    ) -> sqlx::Result<()> {
        let encoded = postcard::serialize_with_flavor(outcome, vec![OUTCOME_VERSION]);
        let encoded: Vec<u8> = encoded.map_err(|error| sqlx::Error::Encode(error.into()))?;
        let topics = self.batch.topics.iter().filter(|_| outcome.is_ok());
        let buckets = Vec::from_iter(topics.map(|topic| watch::bucket(topic).to_string()));
        let buckets = format!("{{{}}}", buckets.join(","));
        let deadline = self.batch.deadline;
        let deadline = deadline.map(|time| i64::try_from(time.0).unwrap_or(i64::MAX));
        let lifetimes = [BATCH_LIFETIME, MAX_BATCH_LIFETIME].map(|it| it.as_millis().to_string());
        let lifetimes = lifetimes.join(", ");

        let script = if has_content(outcome) || encoded.len() > MAX_INLINE_OUTCOME_BYTES {
            // The server logs the text of a statement that conflicts, but not its parameters.
            if outcome.is_err() {
                connection.execute("ROLLBACK TO batch").await?;
            }
            let call = format!("SELECT _devflow_remember($1, $2, {lifetimes}, $3::int2[], $4)");
            let call = sqlx::query(AssertSqlSafe(call)).bind(&self.batch.id.0[..]);
            let call = call.bind(deadline).bind(buckets).bind(encoded);
            call.execute(&mut *connection).await?;
            "COMMIT".to_owned()
        } else {
            format!(
                "{}SELECT _devflow_remember('\\x{}', {}, {lifetimes}, '{buckets}', '\\x{}'); COMMIT",
                outcome.as_ref().map_or("ROLLBACK TO batch; ", |_| ""),
                hex::encode(self.batch.id.0),
                deadline.map_or("NULL".to_owned(), |time| time.to_string()),
                hex::encode(encoded)
            )
        };
        *in_commit = true;
        connection.execute(AssertSqlSafe(script)).await.map(drop)
    }

    /// Rolls back, and reads the outcome that the batch has already.
    async fn recall(&self, connection: &mut PgConnection) -> sqlx::Result<Ending> {
        let select = format!(
            "ROLLBACK; BEGIN {READ_COMMITTED}; \
             SELECT outcome FROM devflow._devflow_outcomes WHERE id = decode('{}', 'hex'); COMMIT",
            hex::encode(self.batch.id.0)
        );
        let Some(row) = connection.fetch_all(AssertSqlSafe(select)).await?.pop() else {
            // It has just been forgotten, so the next attempt misses its deadline.
            return Ok(Ending::Conflict);
        };
        match row.try_get::<Vec<u8>, _>(0)?.split_first() {
            Some((&OUTCOME_VERSION, body)) => postcard::from_bytes(body)
                .map(Ending::Recalled)
                .map_err(|error| sqlx::Error::Decode(error.into())),
            _ => Err(sqlx::Error::Decode(
                "a stored outcome has an unknown version".into(),
            )),
        }
    }
}

fn executed(index: u64, results: Vec<Rows>) -> Executed {
    let group = METADATA_GROUP;
    let token = Token { group, index };
    Executed { token, results }
}

/// Returns whether a result has text or bytes, which may be private.
fn has_content(outcome: &Outcome) -> bool {
    let results = outcome.iter().flat_map(|executed| &executed.results);
    let mut values = results.flat_map(|result| result.rows.iter().flatten());
    values.any(|value| value.as_text().is_some() || value.as_blob().is_some())
}

/// Returns the database's time if it has refused the deadline.
fn missed_deadline(error: &PgDatabaseError) -> Option<Timestamp> {
    let time = error.detail().filter(|_| error.code() == "DF001")?;
    time.parse().ok().map(Timestamp)
}

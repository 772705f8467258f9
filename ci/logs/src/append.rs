//! Writes logs.

use std::time::Duration;

use ci_engine::{Job, JobId};
use domain::{Repository, RepositoryKey};
use platform_blobs::{Expected, Reference, WriteOptions};
use platform_db::{Batch, DbError, Failure, Guard, Statement, sql, text_enum};
use runtime::Timestamp;
use serde::Deserialize;

use crate::limits::{PART_BYTES, PART_MIN_BYTES, TAIL_BYTES};
use crate::schema::REFERENCE_KIND;
use crate::{LogError, Logs, Row};

text_enum! {
    #[derive(Default)]
    pub(crate) enum State {
        #[default]
        Open = "open",
        Complete = "complete",
        Truncated = "truncated",
        Expired = "expired",
    }
}

/// A row of `ci_logs`.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Log {
    job_id: JobId,
    repository_id: RepositoryKey,
    version: i64,
    pub(crate) state: State,
    pub(crate) row_count: u64,
    byte_count: u64,
    tail_bytes: u64,
}

/// The columns of a [`Log`].
pub(crate) const SELECT_LOGS: &str =
    "SELECT job_id, repository_id, version, state, row_count, byte_count, tail_bytes FROM ci_logs";

/// A change of a log: more rows, and its next state.
#[derive(Default)]
pub(crate) struct Change {
    text: String,
    rows: u64,
    state: State,
    /// Whether it must not write a blob.
    stays_in_tail: bool,
}

impl Change {
    /// Ends a log with a row about the full disk.
    fn for_full_disk(time: Timestamp) -> Self {
        let text = format!("##[error]{}", LogError::DiskFull);
        Self {
            text: Row { time, text }.encode(),
            rows: 1,
            state: State::Truncated,
            stays_in_tail: true,
        }
    }

    /// Takes as many rows as fit in one part and in the log.
    fn new(log: &Log, rows: &[Row], is_last: bool, limit: u64) -> Self {
        let mut change = Self::default();
        for row in rows {
            if change.text.len() >= PART_BYTES {
                return change;
            }
            let line = row.encode();
            change.rows += 1;
            if log.byte_count + (change.text.len() + line.len()) as u64 > limit {
                let text = format!("##[error]{}", LogError::TooLarge(limit));
                change.text += &Row {
                    time: row.time,
                    text,
                }
                .encode();
                return Self {
                    state: State::Truncated,
                    ..change
                };
            }
            change.text += &line;
        }
        Self {
            state: if is_last {
                State::Complete
            } else {
                State::Open
            },
            ..change
        }
    }
}

pub(crate) fn topic(job: JobId) -> String {
    format!("ci.log.{job}")
}

impl Logs {
    /// Stores the rows from `index` on, skipping those that it has, and returns the number of stored
    /// rows. After a gap it stores nothing. A log that would exceed `ci.max_log_bytes` ends with a row
    /// that says so, and this and all later calls return [`LogError::TooLarge`]. A full disk ends it likewise.
    #[boxed::future]
    pub async fn append(
        &self,
        job: &Job,
        index: u64,
        rows: &[Row],
        is_last: bool,
    ) -> Result<u64, LogError> {
        let limit = self.engine.config.max_log_bytes;
        loop {
            let (log, creation) = match self.find(job.id).await? {
                Some(log) => (log, None),
                None if job.is_completed() && !rows.is_empty() => return Err(LogError::Complete),
                None => (Log::new(job), Some(self.create(job).await?)),
            };
            let known = log.row_count.saturating_sub(index);
            let new = rows.get(known as usize..).unwrap_or_default();
            match log.state {
                State::Truncated => return Err(LogError::TooLarge(limit)),
                State::Open if index > log.row_count => return Ok(log.row_count),
                State::Open if is_last || !new.is_empty() => {}
                _ if new.is_empty() => return Ok(log.row_count),
                _ => return Err(LogError::Complete),
            }
            let change = Change::new(&log, new, is_last && known <= rows.len() as u64, limit);
            let batch = || Batch::from(Vec::from_iter(creation.clone()));
            match Box::pin(self.commit(&log, &change, false, batch())).await {
                Ok(true) => {}
                Ok(false) => continue,
                Err(LogError::Blob(error)) if error.failure() == Failure::Full => {
                    let end = Change::for_full_disk(self.db.now());
                    match Box::pin(self.commit(&log, &end, false, batch())).await? {
                        true => return Err(LogError::DiskFull),
                        false => continue,
                    }
                }
                Err(error) => return Err(error),
            }
            if let Some(loki) = &self.loki {
                loki.send(job, log.row_count, change.text);
            }
            if change.state != State::Truncated && change.rows == new.len() as u64 {
                return Ok(log.row_count + change.rows);
            }
        }
    }

    pub(crate) async fn find(&self, job: JobId) -> Result<Option<Log>, DbError> {
        self.db
            .fetch_optional(sql!(format!("{SELECT_LOGS} WHERE job_id = $1"), job))
            .await
    }

    async fn repository(&self, key: RepositoryKey) -> Result<Repository, LogError> {
        let repository = self.engine.state.forge.repositories.by_key(key).await?;
        repository.ok_or(LogError::Removed)
    }

    /// Returns the statement that gives a job its row, unless it has one.
    pub(crate) async fn create(&self, job: &Job) -> Result<Statement, LogError> {
        let policy = self
            .engine
            .policy(&self.repository(job.repository_id).await?)
            .await?;
        let days = u64::from(policy.retention_days.unwrap_or_default());
        let expires = self.db.now().plus(Duration::from_secs(days * 24 * 60 * 60));
        let insert = "INSERT INTO ci_logs (job_id, run_id, repository_id, expires) \
                      VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        Ok(sql!(insert, job.id, job.run_id, job.repository_id, expires))
    }

    /// Makes text durable as a blob, and returns the statements that give it to `holder`.
    pub(crate) async fn put(
        &self,
        repository: RepositoryKey,
        holder: &str,
        text: String,
    ) -> Result<Vec<Statement>, LogError> {
        let owner = self.repository(repository).await?.owner;
        let (options, expected) = (
            WriteOptions::new(self.engine.state.dedup_domain(&owner.name)),
            Expected::default(),
        );
        let staged = self
            .blobs
            .put_bytes(&options, &expected, text.into())
            .await?;
        Ok(staged.attach(&Reference::new(REFERENCE_KIND, holder)))
    }

    /// Completes a log, and moves the rest of it from SQL to a blob.
    pub(crate) async fn settle(&self, log: &Log) -> Result<bool, LogError> {
        let state = if log.state == State::Open {
            State::Complete
        } else {
            log.state
        };
        let change = Change {
            state,
            ..Change::default()
        };
        Box::pin(self.commit(log, &change, log.tail_bytes > 0, Batch::new())).await
    }

    /// Returns `false` if the log has changed since it was read.
    async fn commit(
        &self,
        log: &Log,
        change: &Change,
        must_merge: bool,
        mut batch: Batch,
    ) -> Result<bool, LogError> {
        let (id, end, bytes) = (
            log.job_id,
            log.row_count + change.rows,
            change.text.len() as u64,
        );
        let tail_bytes = log.tail_bytes + bytes.max(PART_MIN_BYTES * change.rows.min(1));
        let merges = must_merge || tail_bytes >= TAIL_BYTES && !change.stays_in_tail;
        let update = "UPDATE ci_logs SET version = version + 1, state = $3, row_count = $4, \
                      byte_count = byte_count + $5, tail_bytes = $6 WHERE job_id = $1 AND version = $2";
        let update = sql!(
            update,
            id,
            log.version,
            change.state,
            end,
            bytes,
            if merges { 0 } else { tail_bytes }
        );
        batch.push(update.guarded(Guard::Rows(1)));
        let insert = "INSERT INTO ci_log_parts (job_id, end_row, first_row, content, holder) VALUES ($1, $2, $3, $4, $5)";
        if merges {
            let tail = "FROM ci_log_parts WHERE job_id = $1 AND holder IS NULL";
            let parts = sql!(
                format!("SELECT first_row, content {tail} ORDER BY end_row"),
                id
            );
            let parts: Vec<(u64, String)> = self.db.fetch_all(parts).await?;
            let first = parts.first().map_or(log.row_count, |part| part.0);
            let text = String::from_iter(parts.iter().map(|part| part.1.as_str())) + &change.text;
            let holder = format!("{id}/{first}");
            batch.extend([
                sql!(format!("DELETE {tail}"), id),
                sql!(insert, id, end, first, "", holder),
            ]);
            batch.extend(self.put(log.repository_id, &holder, text).await?);
        } else if change.rows > 0 {
            batch.push(sql!(
                insert,
                id,
                end,
                log.row_count,
                change.text,
                None::<String>
            ));
        }
        batch.notify(&topic(id));
        match self.db.execute(batch).await {
            Ok(_) => Ok(true),
            Err(error) if error.failed_guard().is_some() => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

impl Log {
    fn new(job: &Job) -> Self {
        Self {
            job_id: job.id,
            repository_id: job.repository_id,
            version: 0,
            state: State::Open,
            row_count: 0,
            byte_count: 0,
            tail_bytes: 0,
        }
    }
}

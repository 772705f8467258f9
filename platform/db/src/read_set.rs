//! Optimistic concurrency for a task that writes back what it has read.
//!
//! The set records queries with a digest of their rows. A later batch of the task repeats those that name a table
//! which it writes, and commits only if their rows are unchanged. It also repeats them after its own statements,
//! so that the next batch is checked against the right rows.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use runtime::BoxFuture;
use storage_node_api::metadata::{ExecuteError, Guard, Rows, Statement};

use crate::sql_text::{mentions, written_table};
use crate::{Batch, Db};

/// The most queries that a set records.
const MAX_READS: usize = 4096;

tokio::task_local! {
    static CURRENT: ReadSet;
}

/// The queries on which a task's writes depend. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct ReadSet(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    /// Runs the task's batches one after another.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    is_recording: bool,
    is_outdated: bool,
    reads: Vec<(Statement, i64)>,
}

impl ReadSet {
    /// Runs work with this set, which starts empty and does not record. Spawned tasks do not inherit it.
    pub fn enter<'a, T: 'a>(&self, work: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        *self.state() = State::default();
        Box::pin(CURRENT.scope(self.clone(), work))
    }

    /// Runs work whose queries are not recorded and whose batches are not guarded, because it writes nothing back.
    pub fn outside<'a, T: 'a>(work: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
        Self::default().enter(work)
    }

    /// Starts or stops recording queries.
    pub fn set_recording(&self, is_recording: bool) {
        self.state().is_recording = is_recording;
    }

    /// Returns whether a batch was refused because recorded rows had changed. Its caller saw an unavailable
    /// database, so that it does not mistake this for the failure of its own guard.
    pub fn is_outdated(&self) -> bool {
        self.state().is_outdated
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the set of this task, if it records.
    pub(crate) fn recording() -> Option<Self> {
        CURRENT
            .try_with(Self::clone)
            .ok()
            .filter(|it| it.state().is_recording)
    }

    /// Returns the set of this task, if it has any queries.
    pub(crate) fn guarding() -> Option<Self> {
        CURRENT
            .try_with(Self::clone)
            .ok()
            .filter(|it| !it.state().reads.is_empty())
    }

    pub(crate) fn record(&self, statement: Statement, rows: &Rows) {
        let reads = &mut self.state().reads;
        if reads.len() < MAX_READS && reads.iter().all(|(known, _)| *known != statement) {
            reads.push((statement, rows.digest()));
        }
    }

    /// Returns the queries that a batch can change, guarded by their digests and with their indexes.
    fn affected_by(&self, batch: &Batch) -> Vec<(usize, Statement)> {
        let tables = BTreeSet::from_iter(
            batch
                .statements
                .iter()
                .filter_map(|it| written_table(&it.sql)),
        );
        let state = self.state();
        let reads = state.reads.iter().enumerate();
        reads
            .filter(|(_, (read, _))| tables.iter().any(|table| mentions(&read.sql, table)))
            .map(|(index, (read, digest))| {
                (index, read.clone().guarded(Guard::Digest(Some(*digest))))
            })
            .collect()
    }

    /// Commits a batch between the queries that it affects.
    pub(crate) async fn execute(
        &self,
        db: &Db,
        mut batch: Batch,
    ) -> Result<Vec<Rows>, ExecuteError> {
        let _writing = self.0.writing.lock().await;
        let (own, affected) = (batch.len(), self.affected_by(&batch));
        let (added, reads) = (
            affected.len(),
            affected.iter().map(|(_, read)| read.clone()),
        );
        batch.statements.splice(..0, reads.clone());
        batch.extend(reads.map(|read| read.guarded(Guard::Digest(None))));
        let mut results = db
            .execute_with_retries(batch)
            .await
            .map_err(|error| self.caller_error(error, added))?;
        let mut state = self.state();
        for ((index, _), after) in affected.iter().zip(results.split_off(added + own)) {
            if let Some(digest) = after.rows.first().and_then(|row| row[0].as_integer()) {
                state.reads[*index].1 = digest;
            }
        }
        Ok(results.split_off(added))
    }

    /// Returns an error as if the batch had no added statements.
    fn caller_error(&self, mut error: ExecuteError, added: usize) -> ExecuteError {
        match &mut error {
            ExecuteError::Guard { statement, .. } if *statement < added => {
                self.state().is_outdated = true;
                return ExecuteError::NoLeader;
            }
            ExecuteError::Guard { statement, .. }
            | ExecuteError::Constraint { statement, .. }
            | ExecuteError::BadStatement { statement, .. } => {
                *statement = statement.saturating_sub(added)
            }
            _ => {}
        }
        error
    }
}

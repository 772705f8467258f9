//! Group commit of a worker's claims and outcomes.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use platform_db::read_only::exempt;
use platform_db::{Batch, BatchResults, Db, DbError};
use serde::de::DeserializeOwned;
use storage_node_api::limits::MAX_STATEMENTS;
use tokio::sync::oneshot;

/// Commits the batches that wait at the same time as one. Each running job has at most two waiting.
/// The read-only window of the job that commits a group does not apply to it.
#[derive(Debug, Default)]
pub(crate) struct Writer {
    waiting: Mutex<VecDeque<(Batch, oneshot::Sender<Written>)>>,
    committing: tokio::sync::Mutex<()>,
}

/// One batch's part of the results.
#[derive(Debug)]
pub(crate) struct Written {
    results: Arc<BatchResults>,
    offset: usize,
}

impl Written {
    /// Decodes the rows of a statement.
    pub(crate) fn all<T: DeserializeOwned>(&self, index: usize) -> Result<Vec<T>, DbError> {
        self.results.all(self.offset + index)
    }
}

impl Writer {
    /// Commits a batch that is safe to repeat. If its group fails, for example because the claimed
    /// payloads are too large for one response, the batch is tried alone.
    pub(crate) async fn execute(&self, db: &Db, batch: Batch) -> Result<Written, DbError> {
        let (sender, mut receiver) = oneshot::channel();
        self.waiting().push_back((batch.clone(), sender));
        // Lets the other attempts that are ready add theirs.
        tokio::task::yield_now().await;
        let written = loop {
            tokio::select! {
                biased;
                written = &mut receiver => break written,
                _committing = self.committing.lock() => self.commit_group(db).await,
            }
        };
        match written {
            Ok(written) => Ok(written),
            Err(_) => Ok(Written {
                results: Arc::new(exempt(db.execute(batch)).await?),
                offset: 0,
            }),
        }
    }

    async fn commit_group(&self, db: &Db) {
        let (group, senders) = self.take_group();
        if !group.is_empty()
            && let Ok(results) = exempt(db.execute(group)).await
        {
            let results = Arc::new(results);
            for (offset, sender) in senders {
                let results = Arc::clone(&results);
                drop(sender.send(Written { results, offset }));
            }
        }
    }

    /// Joins the oldest batches. Returns each one's offset with its sender.
    fn take_group(&self) -> (Batch, Vec<(usize, oneshot::Sender<Written>)>) {
        let (mut waiting, mut group, mut senders) = (self.waiting(), Batch::new(), Vec::new());
        while let Some((batch, sender)) = waiting.pop_front() {
            if !group.is_empty() && group.len() + batch.len() > MAX_STATEMENTS {
                waiting.push_front((batch, sender));
                break;
            }
            if !sender.is_closed() {
                senders.push((group.len(), sender));
                group.append(batch);
            }
        }
        (group, senders)
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<(Batch, oneshot::Sender<Written>)>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! The queries that a scope has run on older data, kept so that it can repeat them before it sends content.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures_util::{StreamExt, stream};

use crate::metadata::{Rows, Statement};

/// The most queries that are kept.
const MAX_QUERIES: usize = 1000;
const CONCURRENT_REPEATS: usize = 8;

/// The stale queries of one attempt.
#[derive(Debug, Default)]
pub struct StaleQueries {
    hasher: RandomState,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    recorded: Vec<Recorded>,
    /// The lowest index of a query that did not fit.
    unrecorded: Option<u64>,
}

#[derive(Clone, Debug)]
struct Recorded {
    statement: Statement,
    /// The hash of its rows.
    hash: u64,
    /// An index that its state included.
    index: u64,
}

impl StaleQueries {
    /// Records the rows of a query whose state included `index`.
    pub fn record(&self, statement: Statement, rows: &Rows, index: u64) {
        let mut state = self.state();
        if state.recorded.len() < MAX_QUERIES {
            state.recorded.push(Recorded {
                statement,
                hash: self.hasher.hash_one(&rows.rows),
                index,
            });
        } else {
            state.unrecorded = Some(state.unrecorded.unwrap_or(index).min(index));
        }
    }

    /// Returns whether there are none.
    pub fn is_empty(&self) -> bool {
        self.state().recorded.is_empty()
    }

    /// Returns whether all have the same rows at `index`. It runs those from before it with `repeat`.
    pub async fn hold_at<F: Future<Output = Option<Rows>>>(
        &self,
        index: u64,
        repeat: impl Fn(Statement) -> F,
    ) -> bool {
        let (count, older) = {
            let state = self.state();
            if state.unrecorded.is_some_and(|it| it < index) {
                return false;
            }
            let older = state.recorded.iter().filter(|it| it.index < index);
            (state.recorded.len(), Vec::from_iter(older.cloned()))
        };
        let repeats = stream::iter(older).map(
            |Recorded {
                 statement, hash, ..
             }| {
                let rows = repeat(statement);
                async move {
                    rows.await
                        .is_some_and(|it| self.hasher.hash_one(&it.rows) == hash)
                }
            },
        );
        let holds = repeats
            .buffer_unordered(CONCURRENT_REPEATS)
            .all(std::future::ready)
            .await;
        if holds {
            for recorded in &mut self.state().recorded[..count] {
                recorded.index = recorded.index.max(index);
            }
        }
        holds
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

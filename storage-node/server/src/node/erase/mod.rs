//! Erases deleted data from this node's files.
//!
//! A requested erasure covers everything that was deleted before its round began. A round keeps no state on disk: after a
//! restart, the next request starts another. The cheap part also runs [`periodic`]ally.

mod databases;
pub(super) mod periodic;
mod requests;

use std::error::Error;
use std::sync::{Arc, Weak};
use std::time::Duration;

use runtime::run_blocking;
use storage_node_api::erase::ErasureStep;

use super::StorageNode;
use super::members::group_ids;
use crate::pace::Pace;
use crate::volumes::Remaining;
use databases::Positions;

pub(crate) use requests::Erasures;

/// The shortest and longest pause before a step is tried again.
const RETRY_PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(30));

/// The stored bytes up to which volumes are rewritten without pauses.
const UNPACED_BYTES: u64 = 64 << 20;

/// Runs a round whenever one is requested.
pub(super) async fn run(node: Weak<StorageNode>) {
    let Some(erasures) = node.upgrade().map(|it| Arc::clone(&it.parts.erasures)) else {
        return;
    };
    loop {
        erasures.next_round().await;
        let Some(node) = node.upgrade() else { return };
        tracing::info!("erasing deleted data");
        node.erase_round().await;
        erasures.enter(ErasureStep::Done);
        tracing::info!("deleted data is erased");
    }
}

/// Growing pauses between the attempts of a step.
struct Backoff(Duration);

impl Backoff {
    fn new() -> Self {
        Self(RETRY_PAUSES.0)
    }

    async fn wait(&mut self, node: &StorageNode) {
        node.parts.runtime.clock.sleep(self.0).await;
        self.0 = (self.0 * 3 / 2).min(RETRY_PAUSES.1);
    }
}

impl StorageNode {
    async fn erase_round(&self) {
        let erasures = &self.parts.erasures;
        let mut backoff = Backoff::new();
        let positions = loop {
            match self.catch_up().await {
                Some(positions) => break positions,
                None => backoff.wait(self).await,
            }
        };
        self.wait_for_earlier_copies().await;
        erasures.enter(ErasureStep::Collecting);
        self.collect_deleted().await;
        erasures.enter(ErasureStep::Volumes);
        let (mut backoff, mut remaining) = (Backoff::new(), None);
        while !self.erase_volumes(&mut remaining).await {
            backoff.wait(self).await;
        }
        erasures.enter(ErasureStep::Databases);
        self.erase_rows_and_entries(&positions).await;
        self.erase_state().await;
    }

    /// Returns the position of every group once its replica has all acknowledged writes.
    async fn catch_up(&self) -> Option<Positions> {
        let mut positions = Positions::new();
        for id in Vec::from_iter(group_ids(&*self.current_map()?)) {
            positions.insert(id, self.confirm_now(id, &self.group(id)?).await?.index);
            // Queues the chunks of the applied manifests.
            if id != storage_node_api::map::METADATA_GROUP {
                self.view(id).ok()?;
            }
        }
        // The cluster group's replica may have brought a map with more groups.
        let map = self.current_map()?;
        let is_complete = group_ids(&map).all(|id| positions.contains_key(&id));
        is_complete.then_some(positions)
    }

    /// Waits for the copies from other nodes that were planned before now, which could bring back a dropped chunk.
    async fn wait_for_earlier_copies(&self) {
        let manifests = &self.parts.machines.states.manifests;
        let (mut backoff, queued) = (Backoff::new(), manifests.positions().end);
        while manifests.positions().start < queued {
            backoff.wait(self).await;
        }
        let (mut backoff, copies) = (Backoff::new(), self.parts.erasures.earlier_copies());
        while copies.strong_count() > 0 {
            backoff.wait(self).await;
        }
    }

    /// Returns whether no volume is left that held a dead record at the first call.
    async fn erase_volumes(&self, remaining: &mut Option<Remaining>) -> bool {
        let (chunks, collecting) = (&self.parts.chunks, &self.parts.collecting);
        let _rewriting = collecting.rewriting.lock().await;
        let pace = match chunks.stats() {
            Ok(stats) if stats.bytes <= UNPACED_BYTES => Pace::Fast,
            _ => collecting.pace(),
        };
        let erase = async {
            let remaining = match remaining {
                Some(remaining) => remaining,
                none => none.insert(chunks.begin_erasure().await?),
            };
            chunks.erase(remaining, pace).await
        };
        is_finished("volumes", erase.await)
    }

    /// Repeats a blocking step until it returns `true`.
    async fn repeat<E: Error + Send + 'static>(
        &self,
        subject: &'static str,
        step: impl Fn(u64) -> Result<bool, E> + Clone + Send + 'static,
    ) {
        let mut backoff = Backoff::new();
        loop {
            let (step, room) = (step.clone(), self.parts.space.available_bytes() / 2);
            let result = run_blocking(&*self.parts.runtime.tasks, "erase", move || step(room));
            if result
                .await
                .is_ok_and(|result| is_finished(subject, result))
            {
                return;
            }
            backoff.wait(self).await;
        }
    }
}

/// Logs a failure, which counts as unfinished.
fn is_finished<E: Error + 'static>(subject: &'static str, result: Result<bool, E>) -> bool {
    result.unwrap_or_else(|error| {
        let error = &error as &dyn Error;
        tracing::warn!(error, subject, "cannot erase deleted data, retrying");
        false
    })
}

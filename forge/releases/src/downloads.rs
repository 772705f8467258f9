//! Download counts, summed in memory and written periodically.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use platform_db::{Db, Failure, Statement, sql};

use crate::asset::AssetId;
use crate::limits::{COUNTS_PER_BATCH, PENDING_COUNTS};

/// The downloads that this frontend has not yet written.
#[derive(Debug, Default)]
pub(crate) struct PendingDownloads(Mutex<BTreeMap<AssetId, u64>>);

impl PendingDownloads {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<AssetId, u64>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add(&self, asset: AssetId, count: u64) {
        let mut counts = self.lock();
        if counts.len() < PENDING_COUNTS || counts.contains_key(&asset) {
            *counts.entry(asset).or_default() += count;
        }
    }

    pub(crate) fn of(&self, asset: AssetId) -> u64 {
        self.lock().get(&asset).copied().unwrap_or_default()
    }

    /// Writes the counts. Those that were certainly not written are kept for the next flush.
    pub(crate) async fn flush(&self, db: &Db) {
        let counts = Vec::from_iter(std::mem::take(&mut *self.lock()));
        let mut has_failed = false;
        for counts in counts.chunks(COUNTS_PER_BATCH) {
            if !has_failed {
                let Err(error) = db.execute(updates(counts)).await else {
                    continue;
                };
                tracing::warn!(%error, "cannot write release download counts, retrying later");
                has_failed = true;
                if error.failure() == Failure::Uncertain {
                    continue;
                }
            }
            for (asset, count) in counts {
                self.add(*asset, *count);
            }
        }
    }
}

fn updates(counts: &[(AssetId, u64)]) -> Vec<Statement> {
    let text = "UPDATE release_assets SET downloads = downloads + $2 WHERE id = $1";
    Vec::from_iter(counts.iter().map(|(id, count)| sql!(text, id, count)))
}

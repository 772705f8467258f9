//! Records downloads of archives, later and in batches. Losing some costs only speed.

use std::sync::Arc;
use std::time::Duration;

use platform_db::{DbError, sql};
use runtime::Timestamp;

use super::Stage;
use crate::cache::{WeightedLru, lock};
use crate::limits::{COLLECT_BATCH, CONVERTED_MIN_BYTES, REMEMBERED_DOWNLOADS};
use crate::schema::{digest_value, domain_value};
use crate::{Blob, Blobs};

/// The time for which further downloads of a blob count as the same, at most.
const PRECISION: Duration = Duration::from_secs(3600);

/// The time for which downloads are gathered.
const DELAY: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct Downloads {
    recorded: WeightedLru<Blob, Timestamp>,
    pending: Vec<Blob>,
}

impl Default for Downloads {
    fn default() -> Self {
        Self {
            recorded: WeightedLru::new(REMEMBERED_DOWNLOADS),
            pending: Vec::new(),
        }
    }
}

impl Blobs {
    /// Notes a read that has returned a blob's first bytes.
    pub(crate) fn note_download(&self, blob: &Blob, start: &[u8]) {
        let (runtime, period) = (&self.0.runtime, self.0.config.keep_original);
        let is_archive = blob.size >= CONVERTED_MIN_BYTES && platform_recipes::is_archive(start);
        if !is_archive || period.is_zero() {
            return;
        }
        let (mut downloads, now) = (lock(&self.0.downloads), self.0.db.now());
        let last = downloads.recorded.get(blob);
        if last.is_some_and(|it| now.since(*it) < PRECISION.min(period / 8))
            || downloads.pending.len() as u64 == REMEMBERED_DOWNLOADS
        {
            return;
        }
        downloads.recorded.insert(*blob, now, 1);
        downloads.pending.push(*blob);
        if downloads.pending.len() > 1 {
            return;
        }
        drop(downloads);
        let (service, pause) = (Arc::downgrade(&self.0), runtime.clock.sleep(DELAY));
        let record = async move {
            pause.await;
            if let Some(blobs) = service.upgrade().map(Self)
                && let Err(error) = blobs.record_downloads().await
            {
                tracing::debug!(%error, "cannot record downloads of archives");
            }
        };
        runtime.tasks.spawn("record downloads", Box::pin(record));
    }

    /// Records the pending downloads now. A converted blob's second use within `keep_original` makes it popular.
    #[boxed::future]
    pub async fn record_downloads(&self) -> Result<(), DbError> {
        let pending = std::mem::take(&mut lock(&self.0.downloads).pending);
        let (db, since) = (&self.0.db, self.cutoff(self.0.config.keep_original));
        let update = |blob: &Blob| {
            sql!(
                "UPDATE blobs SET used = $3, stage = CASE WHEN stage = $4 AND used > $5 THEN $6 ELSE stage END \
                 WHERE domain = $1 AND sha256 = $2",
                domain_value(blob.domain),
                digest_value(blob.digest),
                db.now(),
                Stage::Converted,
                since,
                Stage::Popular,
            )
        };
        for blobs in pending.chunks(COLLECT_BATCH as usize) {
            db.execute(Vec::from_iter(blobs.iter().map(update))).await?;
        }
        Ok(())
    }
}

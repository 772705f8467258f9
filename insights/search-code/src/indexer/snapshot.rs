//! The copy of the index from which a new frontend starts.
//!
//! It is one blob, whose reference names its format and its time. Any frontend replaces it, under a
//! lease. A frontend that loads it checks every repository afterwards, so an old one is only slower.

use std::path::Path;
use std::time::Duration;

use bytes::BytesMut;
use platform_blobs::{Expected, Reference, WriteOptions};
use platform_db::{Batch, sql};
use runtime::Timestamp;
use search_index::FORMAT;
use storage_node_api::DedupDomain;
use tokio::fs::{self, File};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::{Indexer, Result, lock};
use crate::limits::{SNAPSHOT_MAX_AGE, SNAPSHOT_MIN_AGE, SNAPSHOT_READ_BYTES};

const KIND: &str = "code-index";

/// The marks of the index that hold when a file last changed, and when a repository was last removed.
pub(super) const CHANGED_AT: &str = "changed_at";
pub(super) const REMOVED_AT: &str = "removed_at";

/// A stored snapshot.
struct Snapshot {
    holder: String,
    is_readable: bool,
    time: Timestamp,
}

impl Indexer {
    async fn snapshots(&self) -> Result<Vec<Snapshot>> {
        let forge = &self.state.forge;
        let select = "SELECT holder FROM blob_references WHERE kind = $1 ORDER BY holder LIMIT 100";
        let holders: Vec<String> = forge.db.fetch_all(sql!(select, KIND)).await?;
        let snapshots = holders.into_iter().map(|holder| {
            let (format, time) = holder.split_once('-').unwrap_or_default();
            Snapshot {
                is_readable: format == FORMAT.to_string(),
                time: Timestamp(time.parse().unwrap_or(0)),
                holder,
            }
        });
        Ok(snapshots.collect())
    }

    /// Erases the stored snapshots. The caller holds `publishing`.
    pub(super) async fn discard_snapshots(&self) -> Result<()> {
        let holders = Vec::from_iter(self.snapshots().await?.into_iter().map(|it| it.holder));
        Ok(self.state.forge.blobs.discard(KIND, &holders).await?)
    }

    /// Downloads the snapshot to `path`, if there is one that fits.
    pub(super) async fn load_snapshot(&self, path: &Path) -> Result<()> {
        let blobs = &self.state.forge.blobs;
        let Some(snapshot) = self
            .snapshots()
            .await?
            .into_iter()
            .rfind(|it| it.is_readable)
        else {
            return Ok(());
        };
        let reference = Reference::new(KIND, snapshot.holder);
        let blob = blobs.find_referenced(&reference).await?;
        let Some(blob) = blob.filter(|blob| blob.size <= self.size_limit()) else {
            return Ok(());
        };
        let partial = self.new_path("tmp");
        let download = async {
            let (mut file, mut reader) = (
                File::create(&partial).await?,
                blobs.read(&blob, 0..blob.size),
            );
            while let Some(bytes) = reader.next().await? {
                file.write_all(&bytes).await?;
            }
            file.flush().await?;
            file.sync_all().await?;
            Ok(fs::rename(&partial, path).await?)
        };
        let result = download.await;
        let _renamed_or_missing = fs::remove_file(&partial).await;
        result
    }

    pub(crate) async fn maintain_snapshot(&self) -> Result<()> {
        let _publishing = self.publishing.lock().await;
        let (forge, stored) = (&self.state.forge, self.snapshots().await?);
        let now = forge.db.now();
        let (mut size, mut changed, mut removed) = (0, 0, 0);
        let index = self.current_index();
        if let Some(index) = index.clone() {
            let read = move || {
                Ok((
                    index.size()?,
                    index.mark(CHANGED_AT)?,
                    index.mark(REMOVED_AT)?,
                ))
            };
            (size, changed, removed) = self.blocking(read).await?;
        }
        if self.config.enabled && (index.is_none() || !lock(&self.schedule).has_caught_up()) {
            return Ok(());
        }
        let is_outdated = |snapshot: &Snapshot| {
            let is = |since: u64, age: Duration| {
                since >= snapshot.time.millis() && now.since(snapshot.time) >= age
            };
            is(removed, SNAPSHOT_MIN_AGE)
                || is(changed, SNAPSHOT_MAX_AGE)
                || (!(self.config.enabled && self.config.snapshots && snapshot.is_readable)
                    && is(u64::MAX, SNAPSHOT_MAX_AGE))
        };
        // Deleted code goes even if no new snapshot can be stored.
        let (outdated, recent): (Vec<_>, Vec<_>) = stored.into_iter().partition(is_outdated);
        let is_wanted = self.config.snapshots
            && size >= self.config.snapshot_min_bytes
            && self
                .state
                .config
                .disk
                .has_room(2 * size, platform_resources::Purpose::Write);
        let mut result = Ok(());
        if let Some(index) = index.filter(|_| is_wanted && !recent.iter().any(|it| it.is_readable))
        {
            if !forge.leases.take(KIND, SNAPSHOT_MIN_AGE).await? {
                return Ok(());
            }
            let path = self.new_path("tmp");
            let target = path.clone();
            let export = self.blocking(move || Ok(index.export(&target)?));
            result = Box::pin(async {
                export.await?;
                self.publish(&path, now).await
            })
            .await;
            let _maybe_missing = fs::remove_file(&path).await;
        }
        let holders = Vec::from_iter(outdated.into_iter().map(|it| it.holder));
        if !holders.is_empty() {
            forge.blobs.release_now(KIND, &holders).await?;
        }
        result
    }

    async fn publish(&self, path: &Path, time: Timestamp) -> Result<()> {
        let blobs = &self.state.forge.blobs;
        let (options, expected) = (WriteOptions::new(DedupDomain(0)), Expected::default());
        let mut writer = blobs.writer(&options, &expected).await?;
        let mut file = File::open(path).await?;
        loop {
            let mut buffer = BytesMut::with_capacity(SNAPSHOT_READ_BYTES);
            if file.read_buf(&mut buffer).await? == 0 {
                break;
            }
            writer.write(buffer.freeze()).await?;
        }
        let staged = blobs.stage(&writer.finish().await?).await?;
        let reference = Reference::new(KIND, format!("{FORMAT}-{}", time.millis()));
        blobs.commit(&staged, &reference, Batch::new()).await?;
        Ok(())
    }
}

use std::fs;
use std::io;
use std::path::Path;

use git_id::ObjectId;
use storage_node_api::repository::Pack;
use storage_node_api::{DedupDomain, RepositoryId};

use super::pack_cache::{DiskUsage, State};
use super::partial::PartialPack;
use super::{CacheError, Entry, PackCache};
use crate::limits::MIN_STREAMED_PACK_BYTES;

impl PackCache {
    pub(super) fn is_verified(&self, id: RepositoryId, checksum: &ObjectId) -> bool {
        self.state()
            .disk
            .get(&id)
            .is_some_and(|disk| disk.verified.contains_key(checksum))
    }

    /// Ensures that a pack and its index are on disk and verified. For a large pack, only starts
    /// the download and returns it for the caller to finish.
    pub(super) async fn ensure_pack(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        pack: Pack,
    ) -> Result<Option<PartialPack>, CacheError> {
        let path = self.layout.file(entry.id, &pack.checksum, "pack");
        let index = self.layout.file(entry.id, &pack.checksum, "idx");
        if self
            .reuse_local_files(entry.id, &pack, &path, &index)
            .await?
        {
            self.metrics.hits.inc();
            return Ok(None);
        }
        self.make_room(pack.bytes, platform_resources::Purpose::Read)
            .await?;
        if pack.bytes >= MIN_STREAMED_PACK_BYTES {
            let (download, index_bytes) = tokio::try_join!(
                self.begin_download(entry, domain, pack.pack),
                self.download(entry, domain, pack.index, &index),
            )?;
            return Ok(Some(PartialPack::new(download, pack, path, index_bytes)));
        }
        let bytes = self.download(entry, domain, pack.pack, &path).await?
            + self.download(entry, domain, pack.index, &index).await?;
        self.metrics.fetched.inc();
        self.record_pack(entry.id, &pack, bytes);
        Ok(None)
    }

    /// Reuses files left by an earlier process, or hard-links those of another repository in the
    /// same fork network. Returns whether they exist and pass verification.
    async fn reuse_local_files(
        &self,
        id: RepositoryId,
        pack: &Pack,
        path: &Path,
        index: &Path,
    ) -> Result<bool, CacheError> {
        let source = self.state().find_copy(id, pack);
        let source = source.map(|source| {
            ["pack", "edges", "idx"].map(|extension| {
                let from = self.layout.file(source, &pack.checksum, extension);
                (from, self.layout.file(id, &pack.checksum, extension))
            })
        });
        if let Some(source) = source {
            let link_all = move || source.iter().try_for_each(|(from, to)| link(from, to));
            let linked = self.blocking("link a pack", link_all).await?;
            linked.map_err(CacheError::io(path))?;
        }
        let lengths =
            tokio::try_join!(self.verify(path, pack.pack), self.verify(index, pack.index))?;
        let (Some(pack_bytes), Some(index_bytes)) = lengths else {
            return Ok(false);
        };
        self.record_pack(id, pack, pack_bytes + index_bytes);
        Ok(true)
    }

    /// Records a pack as verified and counts its bytes.
    pub(super) fn record_pack(&self, id: RepositoryId, pack: &Pack, bytes: u64) {
        let mut state = self.state();
        let disk = state.disk_usage(id);
        if disk.verified.insert(pack.checksum, pack.pack).is_none() {
            disk.bytes += bytes;
        }
        self.update_gauges(&state);
    }
}

impl State {
    /// Finds another repository in the same slot that has a verified copy of the pack.
    fn find_copy(&self, id: RepositoryId, pack: &Pack) -> Option<RepositoryId> {
        let has_pack = |disk: &DiskUsage| {
            disk.verified
                .get(&pack.checksum)
                .is_some_and(|blob| *blob == pack.pack)
        };
        let mut others = self
            .disk
            .iter()
            .filter(|(other, _)| other.slot() == id.slot());
        others
            .find(|(other, disk)| **other != id && has_pack(disk))
            .map(|(other, _)| *other)
    }
}

fn link(from: &Path, to: &Path) -> io::Result<()> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        // The source was evicted in the meantime, so the pack is downloaded instead.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        linked => linked,
    }
}

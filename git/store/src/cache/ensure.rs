use std::fs;
use std::io;
use std::path::Path;

use git_id::ObjectId;
use storage_node_api::repository::Pack;
use storage_node_api::{DedupDomain, RepositoryId};

use super::arriving::Early;
use super::verify::verify;
use super::{CacheError, Entry, PackCache};
use crate::limits::EARLY_PACK_BYTES;

impl PackCache {
    pub(super) fn is_checked(&self, id: RepositoryId, checksum: &ObjectId) -> bool {
        self.state()
            .disk
            .get(&id)
            .is_some_and(|disk| disk.checked.contains_key(checksum))
    }

    /// Has one more pack and its index on disk, checked. Of a long pack that has to be fetched, the
    /// beginning is enough: the caller sees to the rest.
    pub(super) async fn ensure(
        &self,
        entry: &Entry,
        domain: DedupDomain,
        pack: Pack,
    ) -> Result<Option<Early>, CacheError> {
        let path = self.layout.file(entry.id, &pack.checksum, "pack");
        let index = self.layout.file(entry.id, &pack.checksum, "idx");
        if self.take_from_disk(entry.id, &pack, &path, &index).await? {
            self.metrics.hits.inc();
            return Ok(None);
        }
        if pack.bytes >= EARLY_PACK_BYTES {
            let (coming, index_bytes) = tokio::try_join!(
                self.begin_download(entry, domain, pack.pack),
                self.download(entry, domain, pack.index, &index),
            )?;
            return Ok(Some(Early::new(coming, pack, path, index_bytes)));
        }
        let bytes = self.download(entry, domain, pack.pack, &path).await?
            + self.download(entry, domain, pack.index, &index).await?;
        self.metrics.fetched.inc();
        self.note(entry.id, &pack, bytes);
        Ok(None)
    }

    /// Takes what an earlier process left, or another repository of the same
    /// network of forks has, if its bytes are right.
    async fn take_from_disk(
        &self,
        id: RepositoryId,
        pack: &Pack,
        path: &Path,
        index: &Path,
    ) -> Result<bool, CacheError> {
        let twin = self.state().twin(id, pack);
        let twin = twin.map(|twin| {
            ["pack", "edges", "idx"].map(|extension| {
                let from = self.layout.file(twin, &pack.checksum, extension);
                (from, self.layout.file(id, &pack.checksum, extension))
            })
        });
        let (pack_blob, index_blob) = (pack.pack, pack.index);
        let (path, index) = (path.to_owned(), index.to_owned());
        let failed = path.clone();
        let taken = self
            .blocking("check a pack", move || -> io::Result<Option<u64>> {
                for (from, to) in twin.iter().flatten() {
                    link(from, to)?;
                }
                match (verify(&path, pack_blob)?, verify(&index, index_blob)?) {
                    (Some(pack), Some(index)) => Ok(Some(pack + index)),
                    _ => Ok(None),
                }
            })
            .await?
            .map_err(CacheError::io(failed))?;
        if let Some(bytes) = taken {
            self.note(id, pack, bytes);
        }
        Ok(taken.is_some())
    }

    pub(super) fn note(&self, id: RepositoryId, pack: &Pack, bytes: u64) {
        let mut state = self.state();
        let disk = state.on_disk(id);
        if disk.checked.insert(pack.checksum, pack.pack).is_none() {
            disk.bytes += bytes;
        }
        self.report(&state);
    }
}

impl super::pack_cache::State {
    /// Another repository of the slot that has the same pack, checked.
    fn twin(&self, id: RepositoryId, pack: &Pack) -> Option<RepositoryId> {
        let has = |disk: &super::pack_cache::OnDisk| {
            disk.checked
                .get(&pack.checksum)
                .is_some_and(|blob| *blob == pack.pack)
        };
        let mut others = self
            .disk
            .iter()
            .filter(|(other, _)| other.slot() == id.slot());
        others
            .find(|(other, disk)| **other != id && has(disk))
            .map(|(other, _)| *other)
    }
}

fn link(from: &Path, to: &Path) -> io::Result<()> {
    match fs::hard_link(from, to) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        // It was evicted meanwhile: then it is fetched.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        linked => linked,
    }
}

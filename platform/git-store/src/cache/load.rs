//! Loading a repository's packs from storage, and adding pushed packs.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::stream::{self, StreamExt, TryStreamExt};
use git_pack::{Objects, ReceivedPack};
use storage_node_api::order::{Answer, Query};
use storage_node_api::repository::{Pack, PackList};
use storage_node_api::{DedupDomain, ReadPoint};

use super::artefacts::CachedArtefacts;
use super::entry::OpenPacks;
use super::partial::PartialPack;
use super::{CacheError, Entry, PackCache};
use crate::limits::{CONCURRENT_PACK_DOWNLOADS, LIST_ATTEMPTS};

impl PackCache {
    /// Returns the objects, including everything reachable from the refs at version `at_least`.
    pub(crate) async fn objects(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<Objects, CacheError> {
        Ok(self.open_packs(entry, at_least).await?.objects)
    }

    /// Like [`PackCache::objects`], with the version of the pack list.
    pub(crate) async fn open_packs(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<OpenPacks, CacheError> {
        for _ in 0..LIST_ATTEMPTS {
            let mut open = self.open_streaming(entry, at_least).await?;
            if open.wait_for_downloads().await {
                return Ok(open);
            }
        }
        Err(CacheError::DownloadInterrupted(entry.id))
    }

    /// Like [`PackCache::open_packs`], but large packs may still be downloading. A read of missing
    /// bytes blocks its thread until they arrive.
    pub(super) async fn open_streaming(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<OpenPacks, CacheError> {
        self.require_resident_entry(entry).await?;
        let mut open = entry.open.lock().await;
        let is_damaged = open.as_ref().is_some_and(|it| it.objects.is_damaged());
        if entry.needs_verification.swap(false, Ordering::Relaxed) || is_damaged {
            entry.publish(None);
            self.forget_verified(entry);
            if let Some(previous) = open.take() {
                self.verify_artefacts(entry, &previous.artefacts).await;
            }
        }
        // Retry failed downloads.
        drop(open.take_if(|current| current.has_failed_download()));
        if let Some(current) = &mut *open
            && current.version >= at_least
        {
            self.metrics.hits.inc();
            self.refresh_artefacts(entry, &mut current.artefacts);
            return Ok(current.clone());
        }
        let known = open.as_ref().map(|current| current.version);
        let list = match (self.pack_list(entry, known, at_least).await?, &*open) {
            (Some(list), _) => list,
            (None, Some(current)) => return Ok(current.clone()),
            (None, None) => return Err(CacheError::UnexpectedResponse),
        };
        let current = open.clone();
        let loaded = self.load_latest(entry, current.clone(), list).await?;
        if let Some(current) = &current {
            self.delete_replaced(entry, &current.objects, &loaded.objects)
                .await?;
        }
        self.schedule_maintenance(entry, &loaded);
        *open = Some(loaded.clone());
        entry.publish(open.as_ref());
        drop(open);
        self.evict().await;
        Ok(loaded)
    }

    /// Loads the packs of a list, or those of a newer list if they were replaced in the meantime.
    async fn load_latest(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        mut current: Option<OpenPacks>,
        mut list: PackList,
    ) -> Result<OpenPacks, CacheError> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let error = match self.load(entry, current.clone(), &list).await {
                Ok(open) => return Ok(open),
                Err(error) => error,
            };
            if let Some(blob) = error.missing_blob() {
                self.require_not_lost(entry, blob).await?;
            }
            if attempt == LIST_ATTEMPTS {
                return Err(error);
            }
            match error {
                // A file was damaged or deleted.
                CacheError::Open { .. } => {
                    self.forget_verified(entry);
                    current = None;
                }
                CacheError::NoManifest(_) | CacheError::Download(_) => {
                    let previous = Some(list.version);
                    match self.pack_list(entry, previous, list.version + 1).await? {
                        Some(newer) => list = newer,
                        None => return Err(error),
                    }
                }
                error => return Err(error),
            }
        }
    }

    /// Reads the pack list linearizably.
    pub(crate) async fn latest_pack_list(&self, entry: &Entry) -> Result<PackList, CacheError> {
        let query = Query::Packs {
            repository: entry.id,
            known: None,
        };
        let newest = ReadPoint::Linearizable;
        match self.storage.read(entry.id.slot(), newest, query).await? {
            Answer::Packs(Some(list)) => Ok(list),
            Answer::Packs(None) => Err(CacheError::NotFound(entry.id)),
            _ => Err(CacheError::UnexpectedResponse),
        }
    }

    /// Reads the pack list at version `at_least` or later. Returns `None` if `known` is the latest.
    /// Tries the nearest replica first, which usually has the version that the refs were just read
    /// at.
    async fn pack_list(
        &self,
        entry: &Entry,
        known: Option<u64>,
        at_least: u64,
    ) -> Result<Option<PackList>, CacheError> {
        let query = Query::Packs {
            repository: entry.id,
            known,
        };
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            let is_last = point == ReadPoint::Linearizable;
            match self
                .storage
                .read(entry.id.slot(), point, query.clone())
                .await?
            {
                Answer::Packs(Some(list)) if is_last || list.version >= at_least => {
                    return Ok(Some(list));
                }
                Answer::Packs(None) if is_last => return Err(CacheError::NotFound(entry.id)),
                Answer::Unchanged if is_last => return Ok(None),
                Answer::Packs(_) | Answer::Unchanged => {}
                _ => return Err(CacheError::UnexpectedResponse),
            }
        }
        Err(CacheError::UnexpectedResponse)
    }

    /// Returns the repository's deduplication domain.
    pub(crate) async fn domain(&self, entry: &Entry) -> Result<DedupDomain, CacheError> {
        if let Some(known) = entry.domain.get() {
            return Ok(*known);
        }
        // It never changes, so any replica that has the repository will do.
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            let query = Query::Repository(entry.id);
            match self.storage.read(entry.id.slot(), point, query).await? {
                Answer::Repository(Some(record)) => {
                    return Ok(*entry.domain.get_or_init(|| record.domain));
                }
                Answer::Repository(None) => {}
                _ => return Err(CacheError::UnexpectedResponse),
            }
        }
        Err(CacheError::NotFound(entry.id))
    }

    /// Downloads the missing packs of a list (only the start of large ones) and the derived files,
    /// and opens the packs that are not open yet.
    async fn load(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        current: Option<OpenPacks>,
        list: &PackList,
    ) -> Result<OpenPacks, CacheError> {
        self.probe_missing_chunks(entry, list).await?;
        let (id, hash, layout) = (entry.id, entry.hash, self.layout.clone());
        self.blocking("create a repository", move || {
            layout.init_repository(id, hash)
        })
        .await??;
        let (previous, mut downloads, known) = match current {
            Some(current) => (current.objects, current.downloads, current.artefacts),
            None => (Objects::empty(hash), Vec::new(), CachedArtefacts::default()),
        };
        let partial = self.fetch_missing(entry, &previous, list);
        let derived = self.fetch_artefacts(entry, &known, ReadPoint::Stale);
        let (partial, artefacts) = tokio::join!(partial, derived);
        let partial = partial?;
        entry.forget_losses();
        let file = |pack: &Pack| self.layout.file(id, &pack.checksum, "pack");
        let paths: Vec<PathBuf> = list.packs.iter().map(file).collect();
        let arriving_packs: Vec<_> = partial.iter().map(PartialPack::pack).collect();
        let directory = (artefacts.listed != known.listed).then(|| self.layout.objects(id));
        let opened = self.blocking("open packs", move || {
            let objects = previous.reopen_early(&paths, &arriving_packs)?;
            Ok(match directory {
                Some(directory) => objects.with_artefacts(&directory),
                None => objects,
            })
        });
        let opened = opened.await?;
        let objects = opened.map_err(|source| CacheError::Open { id, source })?;
        if !partial.is_empty() {
            downloads.push(self.finish_in_background(entry, partial));
        }
        Ok(OpenPacks {
            version: list.version,
            objects,
            downloads,
            artefacts,
        })
    }

    /// Downloads the packs that are neither open nor on disk. Returns those whose download is
    /// unfinished.
    async fn fetch_missing(
        &self,
        entry: &Entry,
        open: &Objects,
        list: &PackList,
    ) -> Result<Vec<PartialPack>, CacheError> {
        // A pack that is open but not verified is still downloading.
        let open: HashSet<PathBuf> = open.packs().into_iter().collect();
        let is_missing = |pack: &&Pack| {
            !self.is_verified(entry.id, &pack.checksum)
                && !open.contains(&self.layout.file(entry.id, &pack.checksum, "pack"))
        };
        let missing: Vec<Pack> = list.packs.iter().filter(is_missing).cloned().collect();
        let hits = list.packs.len() - missing.len();
        self.metrics.hits.inc_by(hits as u64);
        if missing.is_empty() {
            return Ok(Vec::new());
        }
        let domain = self.domain(entry).await?;
        let ensured = stream::iter(missing)
            .map(|pack| self.ensure_pack(entry, domain, pack))
            .buffer_unordered(CONCURRENT_PACK_DOWNLOADS);
        ensured
            .try_filter_map(|partial| async move { Ok(partial) })
            .try_collect()
            .await
    }

    /// Moves a pushed pack's files from quarantine into the cache and returns their size.
    async fn move_pushed_pack(
        &self,
        entry: &Entry,
        pushed: &ReceivedPack,
        pack: &Pack,
    ) -> Result<u64, CacheError> {
        let (id, hash, layout) = (entry.id, entry.hash, self.layout.clone());
        let file = |extension| self.layout.file(id, &pack.checksum, extension);
        let mut moves = vec![(pushed.pack.clone(), file("pack"))];
        moves.extend(pushed.edges.clone().map(|edges| (edges, file("edges"))));
        moves.push((pushed.index.clone(), file("idx")));
        let move_files = move || {
            let mut bytes = 0;
            for (from, to) in &moves {
                bytes += fs::metadata(from)?.len();
                fs::rename(from, to)?;
            }
            Ok::<u64, io::Error>(bytes)
        };
        let moved = self.blocking("move a pushed pack", move || {
            let result = match move_files() {
                // This is the repository's first cached pack.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    layout.init_repository(id, hash)?;
                    move_files()
                }
                result => result,
            };
            result.map_err(CacheError::io(layout.repository(id)))
        });
        moved.await?
    }

    /// Advances the open packs past the push that produced `version`, and moves its pack, which is
    /// already durable, into the cache. A failure only slows down the next fetch.
    pub(crate) async fn apply_push(
        &self,
        entry: &Entry,
        received: Option<(&ReceivedPack, Pack)>,
        version: u64,
    ) -> Result<(), CacheError> {
        let id = entry.id;
        let mut target = None;
        if let Some((pushed, pack)) = received {
            target = Some(self.layout.file(id, &pack.checksum, "pack"));
            let bytes = self.move_pushed_pack(entry, pushed, &pack).await?;
            self.record_pack(id, &pack, bytes);
        }
        let mut open = entry.open.lock().await;
        let current = open.clone();
        let known = current.as_ref().map(|current| current.version);
        let (reached, new) = entry.apply_pushed_pack(known, version, target);
        let previous = current.clone().filter(|current| current.version < reached);
        let adopted = match previous {
            Some(previous) if new.is_empty() => Some(OpenPacks {
                version: reached,
                ..previous
            }),
            Some(previous) => {
                let objects = previous.objects.clone();
                let opened = self.blocking("open a pushed pack", move || objects.with_packs(&new));
                let opened = opened.await?;
                Some(OpenPacks {
                    version: reached,
                    objects: opened.map_err(|source| CacheError::Open { id, source })?,
                    ..previous
                })
            }
            None => None,
        };
        if let Some(adopted) = &adopted {
            self.schedule_maintenance(entry, adopted);
        }
        // If a push through another frontend came in between, keep the open packs for reuse.
        *open = adopted.or(current);
        entry.publish(open.as_ref());
        drop(open);
        self.evict().await;
        Ok(())
    }
}

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt, TryStreamExt};
use git_pack::{Objects, ReceivedPack};
use storage_node_api::order::{Answer, Query};
use storage_node_api::repository::{Pack, PackList};
use storage_node_api::{DedupDomain, ReadPoint};

use super::arriving::Early;
use super::artefacts::CachedName;
use super::entry::OpenPacks;
use super::{CacheError, Entry, PackCache};
use crate::limits::{LIST_ATTEMPTS, PACKS_FETCHED};

impl PackCache {
    /// The objects, at least everything that refs of that version reach.
    pub(crate) async fn objects(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<Objects, CacheError> {
        Ok(self.open_packs(entry, at_least).await?.objects)
    }

    /// The same, with the version of the list that they are of.
    pub(crate) async fn open_packs(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<OpenPacks, CacheError> {
        for _ in 0..LIST_ATTEMPTS {
            let mut open = self.open_early(entry, at_least).await?;
            if open.have_arrived().await {
                return Ok(open);
            }
        }
        Err(CacheError::CutOff(entry.id))
    }

    /// The same while long packs are still on their way: who needs what is not there yet waits for
    /// it on its thread.
    pub(super) async fn open_early(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        at_least: u64,
    ) -> Result<OpenPacks, CacheError> {
        let mut open = entry.open.lock().await;
        // What broke off is fetched again.
        drop(open.take_if(|held| held.is_cut_off()));
        if let Some(held) = &mut *open
            && held.version >= at_least
        {
            self.metrics.hits.inc();
            self.renew_artefacts(entry, &mut held.artefacts);
            return Ok(held.clone());
        }
        let known = open.as_ref().map(|held| held.version);
        let list = match (self.list(entry, known, at_least).await?, &*open) {
            (Some(list), _) => list,
            (None, Some(held)) => return Ok(held.clone()),
            (None, None) => return Err(CacheError::UnexpectedAnswer),
        };
        let held = open.clone();
        let fresh = self.fill_newest(entry, held.clone(), list).await?;
        if let Some(held) = &held {
            self.drop_replaced(entry, &held.objects, &fresh.objects)
                .await?;
        }
        self.note_need(entry, &fresh);
        *open = Some(fresh.clone());
        entry.show(open.as_ref());
        drop(open);
        self.evict().await;
        Ok(fresh)
    }

    /// Brings the packs of a list here, or of the newest list if those were replaced meanwhile.
    async fn fill_newest(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        mut held: Option<OpenPacks>,
        mut list: PackList,
    ) -> Result<OpenPacks, CacheError> {
        let mut attempt = 0;
        loop {
            attempt += 1;
            let error = match self.fill(entry, held.clone(), &list).await {
                Ok(open) => return Ok(open),
                Err(error) if attempt == LIST_ATTEMPTS => return Err(error),
                Err(error) => error,
            };
            match error {
                // Someone emptied the directory: fetch everything again.
                CacheError::Open { .. } => {
                    self.state().on_disk(entry.id).checked.clear();
                    held = None;
                }
                CacheError::NoManifest(_) | CacheError::Download(_) => {
                    let before = Some(list.version);
                    match self.list(entry, before, list.version + 1).await? {
                        Some(newer) => list = newer,
                        None => return Err(error),
                    }
                }
                error => return Err(error),
            }
        }
    }

    /// The packs as they are now.
    pub(crate) async fn newest_list(&self, entry: &Entry) -> Result<PackList, CacheError> {
        let query = Query::Packs {
            repository: entry.id,
            known: None,
        };
        let newest = ReadPoint::Linearizable;
        match self.storage.read(entry.id.slot(), newest, query).await? {
            Answer::Packs(Some(list)) => Ok(list),
            Answer::Packs(None) => Err(CacheError::Gone(entry.id)),
            _ => Err(CacheError::UnexpectedAnswer),
        }
    }

    /// The packs at that version or a later one; nothing if the known version is
    /// the last. The replica that is nearest mostly has what the refs were just
    /// read from.
    async fn list(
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
                Answer::Packs(None) if is_last => return Err(CacheError::Gone(entry.id)),
                Answer::Unchanged if is_last => return Ok(None),
                Answer::Packs(_) | Answer::Unchanged => {}
                _ => return Err(CacheError::UnexpectedAnswer),
            }
        }
        Err(CacheError::UnexpectedAnswer)
    }

    /// The domain in which the repository's chunks are shared.
    pub(crate) async fn domain(&self, entry: &Entry) -> Result<DedupDomain, CacheError> {
        if let Some(known) = entry.domain.get() {
            return Ok(*known);
        }
        // It never changes: any replica's will do, if it has the repository.
        for point in [ReadPoint::Stale, ReadPoint::Linearizable] {
            let query = Query::Repository(entry.id);
            match self.storage.read(entry.id.slot(), point, query).await? {
                Answer::Repository(Some(record)) => {
                    return Ok(*entry.domain.get_or_init(|| record.domain));
                }
                Answer::Repository(None) => {}
                _ => return Err(CacheError::UnexpectedAnswer),
            }
        }
        Err(CacheError::Gone(entry.id))
    }

    /// Brings all packs of the list to this disk, the beginning of long ones at least, and opens
    /// those that are not open already, with what is derived from them.
    async fn fill(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        held: Option<OpenPacks>,
        list: &PackList,
    ) -> Result<OpenPacks, CacheError> {
        let (id, hash, layout) = (entry.id, entry.hash, self.layout.clone());
        self.blocking("make a repository", move || {
            layout.make_repository(id, hash)
        })
        .await??;
        let (before, mut arriving, known) = match held {
            Some(held) => (held.objects, held.arriving, held.artefacts),
            None => (Objects::empty(hash), Vec::new(), CachedName::default()),
        };
        let early = self.fetch_missing(entry, &before, list);
        let derived = self.fetch_artefacts(entry, &known, ReadPoint::Stale);
        let (early, artefacts) = tokio::join!(early, derived);
        let early = early?;
        let file = |pack: &Pack| self.layout.file(id, &pack.checksum, "pack");
        let paths: Vec<PathBuf> = list.packs.iter().map(file).collect();
        let begun: Vec<_> = early.iter().map(Early::pack).collect();
        let directory = (artefacts.listed != known.listed).then(|| self.layout.objects(id));
        let opened = self.blocking("open packs", move || {
            let objects = before.reopen_early(&paths, &begun)?;
            Ok(match directory {
                Some(directory) => objects.with_artefacts(&directory),
                None => objects,
            })
        });
        let opened = opened.await?;
        let objects = opened.map_err(|source| CacheError::Open { id, source })?;
        if !early.is_empty() {
            arriving.push(self.fetch_rest(entry, early));
        }
        Ok(OpenPacks {
            version: list.version,
            objects,
            arriving,
            artefacts,
        })
    }

    /// Fetches the packs of a list that are neither open nor on disk; gives those of which only the
    /// beginning is here.
    async fn fetch_missing(
        &self,
        entry: &Entry,
        open: &Objects,
        list: &PackList,
    ) -> Result<Vec<Early>, CacheError> {
        // One that is open and not checked is on its way.
        let open: HashSet<PathBuf> = open.packs().into_iter().collect();
        let is_missing = |pack: &&Pack| {
            !self.is_checked(entry.id, &pack.checksum)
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
            .map(|pack| self.ensure(entry, domain, pack))
            .buffer_unordered(PACKS_FETCHED);
        ensured
            .try_filter_map(|early| async move { Ok(early) })
            .try_collect()
            .await
    }

    /// Moves the files of a pushed pack to where they stay; tells their bytes.
    async fn take(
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
        let take = move || {
            let mut bytes = 0;
            for (from, to) in &moves {
                bytes += fs::metadata(from)?.len();
                fs::rename(from, to)?;
            }
            Ok::<u64, io::Error>(bytes)
        };
        let moved = self.blocking("take a pushed pack", move || {
            let taken = match take() {
                // The first that is brought here.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    layout.make_repository(id, hash)?;
                    take()
                }
                taken => taken,
            };
            taken.map_err(CacheError::io(layout.repository(id)))
        });
        moved.await?
    }

    /// Lets the open packs follow a push through this frontend that led to that version. A pack that
    /// it brought, and that the storage has, is moved to where the next fetch looks for it. What
    /// fails here only makes that fetch slower.
    pub(crate) async fn adopt(
        &self,
        entry: &Entry,
        brought: Option<(&ReceivedPack, Pack)>,
        version: u64,
    ) -> Result<(), CacheError> {
        let id = entry.id;
        let mut target = None;
        if let Some((pushed, pack)) = brought {
            target = Some(self.layout.file(id, &pack.checksum, "pack"));
            let bytes = self.take(entry, pushed, &pack).await?;
            self.note(id, &pack, bytes);
        }
        let mut open = entry.open.lock().await;
        let held = open.clone();
        let known = held.as_ref().map(|held| held.version);
        let (reached, new) = entry.follow_packs(known, version, target);
        let before = held.clone().filter(|held| held.version < reached);
        let adopted = match before {
            Some(before) if new.is_empty() => Some(OpenPacks {
                version: reached,
                ..before
            }),
            Some(before) => {
                let objects = before.objects.clone();
                let opened = self.blocking("adopt a pack", move || objects.with_packs(&new));
                let opened = opened.await?;
                Some(OpenPacks {
                    version: reached,
                    objects: opened.map_err(|source| CacheError::Open { id, source })?,
                    ..before
                })
            }
            None => None,
        };
        if let Some(adopted) = &adopted {
            self.note_need(entry, adopted);
        }
        // What was open spares opening it again, if a push through another frontend came between.
        *open = adopted.or(held);
        entry.show(open.as_ref());
        drop(open);
        self.evict().await;
        Ok(())
    }
}

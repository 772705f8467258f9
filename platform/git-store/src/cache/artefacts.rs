//! Derived files (artefacts) such as commit-graphs and bitmaps. They only speed up reads.

use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use storage_node_api::ReadPoint;
use storage_node_api::artefacts::{Artefact, Artefacts, is_name};
use storage_node_api::order::{Answer, Query};

use super::{CacheError, Entry, PackCache};
use crate::error_chain;
use crate::limits::{ARTEFACTS_REFRESH_INTERVAL, ARTEFACTS_VERIFY_INTERVAL};

/// The cached list of a repository's derived files.
#[derive(Clone, Debug, Default)]
pub(crate) struct CachedArtefacts {
    /// The list in storage, if there is one.
    pub(crate) listed: Option<Arc<Artefacts>>,
    /// The monotonic time of the last query; `None` before the first.
    queried_at: Option<Duration>,
    /// The monotonic time at which the files were last verified.
    verified_at: Option<Duration>,
}

/// A file derived from packs.
#[derive(Clone, Debug)]
pub(crate) struct DerivedFile {
    /// Its name in the list.
    pub(crate) name: String,
    /// Its path on disk.
    pub(crate) path: PathBuf,
}

impl CachedArtefacts {
    /// Returns whether the list was ever queried. Until then, no file is known to be missing.
    pub(crate) const fn is_known(&self) -> bool {
        self.queried_at.is_some()
    }
}

impl Entry {
    /// Returns the list of derived files that the open packs use, if they are open.
    async fn open_artefacts(&self) -> Option<CachedArtefacts> {
        let open = self.open.lock().await;
        open.as_ref().map(|open| open.artefacts.clone())
    }
}

impl PackCache {
    /// Queries the list of derived files and downloads them if it differs from `cached`. The files
    /// are optional, so any failure keeps the previous state.
    pub(super) async fn fetch_artefacts(
        &self,
        entry: &Entry,
        cached: &CachedArtefacts,
        point: ReadPoint,
    ) -> CachedArtefacts {
        let queried_at = Some(self.runtime.clock.monotonic());
        let query = Query::Artefacts(entry.id);
        let listed = match self.storage.read(entry.id.slot(), point, query).await {
            Ok(Answer::Artefacts(listed)) => listed,
            Ok(_) => return cached.clone(),
            Err(error) => {
                tracing::debug!(repo.id = %entry.id, %error, "cannot list derived files");
                return cached.clone();
            }
        };
        let listed = match (&cached.listed, listed) {
            // Ignore an older list from a lagging replica.
            (Some(current), Some(listed))
                if **current == listed || listed.version < current.version =>
            {
                Some(Arc::clone(current))
            }
            (None, None) => None,
            (_, listed) => match self.sync_artefacts(entry, cached, listed.as_ref()).await {
                Ok(()) => listed.map(Arc::new),
                Err(error) => {
                    let error = error_chain(&error);
                    tracing::debug!(repo.id = %entry.id, %error, "cannot download derived files");
                    cached.listed.clone()
                }
            },
        };
        CachedArtefacts {
            listed,
            queried_at,
            verified_at: cached.verified_at.or(queried_at),
        }
    }

    /// Downloads the files of the new list and deletes those that only the old list has.
    async fn sync_artefacts(
        &self,
        entry: &Entry,
        cached: &CachedArtefacts,
        listed: Option<&Artefacts>,
    ) -> Result<(), CacheError> {
        let files = listed.map_or(&[][..], |listed| &listed.files);
        let domain = self.domain(entry).await?;
        let mut bytes = 0;
        // Keep the list's order: a file that references others comes after them.
        for file in files {
            let Some(path) = self.artefact_path(entry, &file.name) else {
                continue;
            };
            // A file that differs may be that of an earlier list, so it does not count as damaged.
            if self.matching_length(&path, file.blob).await?.is_none() {
                bytes += self.download(entry, domain, file.blob, &path).await?;
            }
        }
        let previous = cached.listed.iter().flat_map(|listed| &listed.files);
        let obsolete: Vec<&Artefact> = previous.filter(|file| !files.contains(file)).collect();
        let names: HashSet<&str> = files.iter().map(|file| file.name.as_str()).collect();
        let paths: Vec<PathBuf> = (obsolete.iter())
            .filter(|file| !names.contains(file.name.as_str()))
            .filter_map(|file| self.artefact_path(entry, &file.name))
            .collect();
        let removed = self.blocking("delete derived files", move || {
            paths.iter().try_for_each(|path| remove(path))
        });
        let directory = self.layout.objects(entry.id);
        removed.await?.map_err(CacheError::io(directory))?;
        let removed_bytes: u64 = obsolete.iter().map(|file| file.bytes).sum();
        self.update_disk_usage(entry, bytes, removed_bytes);
        Ok(())
    }

    /// Deletes damaged derived files, and returns whether any file is now missing.
    pub(super) async fn verify_artefacts(&self, entry: &Entry, cached: &CachedArtefacts) -> bool {
        let mut is_missing = false;
        for file in cached.listed.iter().flat_map(|listed| &listed.files) {
            if let Some(path) = self.artefact_path(entry, &file.name) {
                is_missing |= matches!(self.verify(&path, file.blob).await, Ok(None));
            }
        }
        is_missing
    }

    fn update_disk_usage(&self, entry: &Entry, added: u64, removed: u64) {
        let mut state = self.state();
        let disk = state.disk_usage(entry.id);
        disk.bytes = (disk.bytes + added).saturating_sub(removed);
        self.update_gauges(&state);
    }

    /// Checks for new derived files in the background if the last check is too old.
    pub(super) fn refresh_artefacts(
        self: &Arc<Self>,
        entry: &Arc<Entry>,
        cached: &mut CachedArtefacts,
    ) {
        let now = self.runtime.clock.monotonic();
        let is_recent =
            |queried_at: Duration| now.saturating_sub(queried_at) < ARTEFACTS_REFRESH_INTERVAL;
        if cached.queried_at.is_none_or(is_recent) {
            return;
        }
        cached.queried_at = Some(now);
        let is_due = |verified_at: &mut Duration| {
            now.saturating_sub(*verified_at) >= ARTEFACTS_VERIFY_INTERVAL
        };
        let verifies = cached.verified_at.take_if(is_due).is_some();
        cached.verified_at.get_or_insert(now);
        let (cache, entry) = (Arc::clone(self), Arc::clone(entry));
        let refresh = async move {
            let _exclusive = entry.maintenance.lock().await;
            let Some(previous) = entry.open_artefacts().await else {
                return;
            };
            let cached = cache
                .fetch_artefacts(&entry, &previous, ReadPoint::Stale)
                .await;
            cache.set_artefacts(&entry, cached.clone()).await;
            // Readers skip a damaged file without an error, and would stay slow.
            if verifies && cache.verify_artefacts(&entry, &cached).await {
                entry.request_verification();
            }
        };
        self.runtime
            .tasks
            .spawn("refresh derived files", Box::pin(refresh));
    }

    /// Moves newly published derived files into the cache and starts using them.
    pub(crate) async fn install_artefacts(
        &self,
        entry: &Entry,
        files: &[DerivedFile],
    ) -> Result<(), CacheError> {
        let moves: Vec<(PathBuf, PathBuf)> = (files.iter())
            .filter_map(|file| Some((file.path.clone(), self.artefact_path(entry, &file.name)?)))
            .collect();
        let moved = self.blocking("install derived files", move || {
            let mut bytes = 0;
            for (from, to) in moves {
                bytes += fs::metadata(&from).map_err(CacheError::io(&from))?.len();
                fs::rename(&from, &to).map_err(CacheError::io(&to))?;
            }
            Ok::<_, CacheError>(bytes)
        });
        let bytes = moved.await??;
        self.update_disk_usage(entry, bytes, 0);
        self.sync_latest_artefacts(entry).await;
        Ok(())
    }

    /// Downloads the derived files that are listed now, if it can, and starts using them.
    pub(crate) async fn sync_latest_artefacts(&self, entry: &Entry) {
        let previous = entry.open_artefacts().await.unwrap_or_default();
        let cached = self
            .fetch_artefacts(entry, &previous, ReadPoint::Linearizable)
            .await;
        self.set_artefacts(entry, cached).await;
    }

    /// Makes the open packs use the derived files that are now on disk.
    async fn set_artefacts(&self, entry: &Entry, cached: CachedArtefacts) {
        let mut open = entry.open.lock().await;
        let Some(current) = &mut *open else { return };
        if current.artefacts.listed != cached.listed {
            let directory = self.layout.objects(entry.id);
            current.objects = current.objects.with_artefacts(&directory);
        }
        current.artefacts = cached;
    }

    /// Returns the cache path for a derived file, or `None` if the name is not a supported one.
    pub(crate) fn artefact_path(&self, entry: &Entry, name: &str) -> Option<PathBuf> {
        let objects = self.layout.objects(entry.id);
        let is_pack_sidecar = name == MULTI_PACK_INDEX
            || PACK_SIDECAR_SUFFIXES
                .iter()
                .any(|suffix| name.ends_with(suffix));
        match name {
            name if INFO_FILES.contains(&name) => Some(objects.join("info").join(name)),
            name if is_name(name) && is_pack_sidecar => Some(objects.join("pack").join(name)),
            _ => None,
        }
    }
}

/// The derived files in `objects/info`.
pub(crate) const INFO_FILES: [&str; 4] = ["updates.pack", "updates.idx", "changes", "commit-graph"];

/// The index over several packs, which some other derived files depend on.
pub(crate) const MULTI_PACK_INDEX: &str = "multi-pack-index";

/// The suffixes of the other derived files in `objects/pack`.
pub(crate) const PACK_SIDECAR_SUFFIXES: [&str; 3] = [".rev", ".mtimes", ".bitmap"];

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

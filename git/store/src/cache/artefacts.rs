use std::collections::HashSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use storage_node_api::ReadPoint;
use storage_node_api::artefacts::{Artefact, Artefacts, is_name};
use storage_node_api::order::{Answer, Query};

use super::verify::verify;
use super::{CacheError, Entry, PackCache};
use crate::error_chain;
use crate::limits::ARTEFACTS_AGE;

/// What is derived from a repository's packs, as the storage lists it.
#[derive(Clone, Debug, Default)]
pub(crate) struct CachedName {
    /// The list, if there is one.
    pub(crate) listed: Option<Arc<Artefacts>>,
    /// When it was last asked for, by the clock of this process; `None` if it never was.
    asked: Option<Duration>,
}

/// A file that was derived from packs.
#[derive(Clone, Debug)]
pub(crate) struct DerivedFile {
    /// What it is listed as.
    pub(crate) name: String,
    /// Where it is.
    pub(crate) path: PathBuf,
}

impl CachedName {
    /// Whether the storage was ever asked: without, nothing is known to be missing.
    pub(crate) const fn is_known(&self) -> bool {
        self.asked.is_some()
    }
}

impl PackCache {
    /// Brings what is derived from the packs here, if it is not what is known. Nobody needs it:
    /// whatever fails leaves what there was.
    pub(super) async fn fetch_artefacts(
        &self,
        entry: &Entry,
        known: &CachedName,
        point: ReadPoint,
    ) -> CachedName {
        if !self.knows_artefacts().await {
            return known.clone();
        }
        let asked = Some(self.runtime.clock.monotonic());
        let query = Query::Artefacts(entry.id);
        let listed = match self.storage.read(entry.id.slot(), point, query).await {
            Ok(Answer::Artefacts(listed)) => listed,
            Ok(_) => return known.clone(),
            Err(error) => {
                tracing::debug!(repo.id = %entry.id, %error, "derived files are not asked for");
                return known.clone();
            }
        };
        let listed = match (&known.listed, listed) {
            // A replica that is behind takes nothing away.
            (Some(held), Some(listed)) if **held == listed || listed.version < held.version => {
                Some(Arc::clone(held))
            }
            (None, None) => None,
            (_, listed) => match self.take_artefacts(entry, known, listed.as_ref()).await {
                Ok(()) => listed.map(Arc::new),
                Err(error) => {
                    let error = error_chain(&error);
                    tracing::debug!(repo.id = %entry.id, %error, "derived files are not fetched");
                    known.listed.clone()
                }
            },
        };
        CachedName { listed, asked }
    }

    /// Has the files of a list here, and those of the last no more.
    async fn take_artefacts(
        &self,
        entry: &Entry,
        known: &CachedName,
        listed: Option<&Artefacts>,
    ) -> Result<(), CacheError> {
        let files = listed.map_or(&[][..], |listed| &listed.files);
        let domain = self.domain(entry).await?;
        let mut bytes = 0;
        // In their order: what says that others are there comes last.
        for file in files {
            let Some(path) = self.path_of(entry, &file.name) else {
                continue;
            };
            let (checked, blob) = (path.clone(), file.blob);
            let there = self.blocking("check a derived file", move || verify(&checked, blob));
            if there.await?.map_err(CacheError::io(&path))?.is_none() {
                bytes += self.download(entry, domain, file.blob, &path).await?;
            }
        }
        let before = known.listed.iter().flat_map(|listed| &listed.files);
        let gone: Vec<&Artefact> = before.filter(|file| !files.contains(file)).collect();
        let names: HashSet<&str> = files.iter().map(|file| file.name.as_str()).collect();
        let paths: Vec<PathBuf> = (gone.iter())
            .filter(|file| !names.contains(file.name.as_str()))
            .filter_map(|file| self.path_of(entry, &file.name))
            .collect();
        let removed = self.blocking("delete derived files", move || {
            paths.iter().try_for_each(|path| remove(path))
        });
        let directory = self.layout.objects(entry.id);
        removed.await?.map_err(CacheError::io(directory))?;
        let gone: u64 = gone.iter().map(|file| file.bytes).sum();
        self.count_derived(entry, bytes, gone);
        Ok(())
    }

    fn count_derived(&self, entry: &Entry, came: u64, gone: u64) {
        let mut state = self.state();
        let disk = state.on_disk(entry.id);
        disk.bytes = (disk.bytes + came).saturating_sub(gone);
        self.report(&state);
    }

    /// Looks again whether more is derived by now, if it is long ago that somebody did. Nobody waits
    /// for it.
    pub(super) fn renew_artefacts(self: &Arc<Self>, entry: &Arc<Entry>, known: &mut CachedName) {
        let now = self.runtime.clock.monotonic();
        let is_new = |asked: Duration| now.saturating_sub(asked) < ARTEFACTS_AGE;
        if known.asked.is_none_or(is_new) {
            return;
        }
        known.asked = Some(now);
        let (cache, entry, before) = (Arc::clone(self), Arc::clone(entry), known.clone());
        let renew = async move {
            let known = cache
                .fetch_artefacts(&entry, &before, ReadPoint::Stale)
                .await;
            cache.put_artefacts(&entry, known).await;
        };
        self.runtime
            .tasks
            .spawn("look for derived files", Box::pin(renew));
    }

    /// Moves derived files that were just listed to where they are looked for, and uses them from now
    /// on.
    pub(crate) async fn keep_artefacts(
        &self,
        entry: &Entry,
        files: &[DerivedFile],
    ) -> Result<(), CacheError> {
        let moves: Vec<(PathBuf, PathBuf)> = (files.iter())
            .filter_map(|file| Some((file.path.clone(), self.path_of(entry, &file.name)?)))
            .collect();
        let moved = self.blocking("keep derived files", move || {
            let mut bytes = 0;
            for (from, to) in moves {
                bytes += fs::metadata(&from).map_err(CacheError::io(&from))?.len();
                fs::rename(&from, &to).map_err(CacheError::io(&to))?;
            }
            Ok::<_, CacheError>(bytes)
        });
        let bytes = moved.await??;
        self.count_derived(entry, bytes, 0);
        let held = entry.open.lock().await.clone();
        let before = held.map_or_else(CachedName::default, |held| held.artefacts);
        let known = self
            .fetch_artefacts(entry, &before, ReadPoint::Linearizable)
            .await;
        self.put_artefacts(entry, known).await;
        Ok(())
    }

    /// Has the open packs use what is here by now.
    async fn put_artefacts(&self, entry: &Entry, known: CachedName) {
        let mut open = entry.open.lock().await;
        let Some(held) = &mut *open else { return };
        if held.artefacts.listed != known.listed {
            let directory = self.layout.objects(entry.id);
            held.objects = held.objects.with_artefacts(&directory);
        }
        held.artefacts = known;
    }

    /// Where a derived file of that name is, if it is one that is of use here.
    pub(crate) fn path_of(&self, entry: &Entry, name: &str) -> Option<PathBuf> {
        let objects = self.layout.objects(entry.id);
        let is_of_packs = name == PACK_INDEX || BESIDE_PACKS.iter().any(|end| name.ends_with(end));
        match name {
            name if BESIDE_HISTORY.contains(&name) => Some(objects.join("info").join(name)),
            name if is_name(name) && is_of_packs => Some(objects.join("pack").join(name)),
            _ => None,
        }
    }
}

/// The derived files that are not among the packs.
pub(crate) const BESIDE_HISTORY: [&str; 4] =
    ["updates.pack", "updates.idx", "changes", "commit-graph"];

/// The one that says which packs others are of.
pub(crate) const PACK_INDEX: &str = "multi-pack-index";

/// How the names of all others end.
pub(crate) const BESIDE_PACKS: [&str; 3] = [".rev", ".mtimes", ".bitmap"];

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

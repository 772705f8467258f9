use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use git_id::HashKind;
use git_pack::Objects;
use git_serve::AtHand;
use storage_node_api::artefacts::Artefacts;
use storage_node_api::refs::RefCommand;
use storage_node_api::repository::Pushed;
use storage_node_api::{DedupDomain, RepositoryId, Timestamp};

use super::artefacts::CachedArtefacts;
use super::lost::Losses;
use super::partial::DownloadStatus;
use crate::limits::{MAX_CACHED_REF_UPDATES, MIN_UNCOVERED_OBJECTS};
use crate::maintenance::Extent;
use crate::refs::VersionedRefs;
use crate::reorder_buffer::ReorderBuffer;

/// An open repository. Its files are not evicted while a request holds the entry.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) id: RepositoryId,
    pub(crate) hash: HashKind,
    /// The open packs. The lock is held during loading, so concurrent requests download each pack
    /// only once.
    pub(crate) open: tokio::sync::Mutex<Option<OpenPacks>>,
    /// Held, before `open`, by maintenance and by downloads of derived files, so that an eviction for
    /// a purge can wait until they have stopped writing files.
    pub(crate) maintenance: tokio::sync::Mutex<()>,
    /// A copy of `open` as of its last change, readable without waiting for that lock.
    published: Mutex<Option<OpenPacks>>,
    refs: Mutex<Option<Arc<VersionedRefs>>>,
    /// The ref updates and packs of pushes through this frontend that are not applied yet.
    pushes: Mutex<ReorderBuffer<(Vec<RefCommand>, Pushed)>>,
    packs: Mutex<ReorderBuffer<Option<PathBuf>>>,
    /// The deduplication domain, once it has been read. It never changes.
    pub(crate) domain: OnceLock<DedupDomain>,
    pub(super) needs_verification: AtomicBool,
    pub(super) losses: Mutex<Losses>,
}

/// The packs of a repository at one version.
#[derive(Clone, Debug)]
pub(crate) struct OpenPacks {
    pub(crate) version: u64,
    pub(crate) objects: Objects,
    /// The downloads of packs that were opened before they were complete.
    pub(super) downloads: Vec<DownloadStatus>,
    /// The derived files.
    pub(crate) artefacts: CachedArtefacts,
}

impl OpenPacks {
    /// Returns the maintenance that the repository needs, regardless of its pack count.
    pub(super) fn needed_maintenance(&self, now: Timestamp) -> Option<Extent> {
        if !self.artefacts.is_known() {
            return None;
        }
        let listed = self.artefacts.listed.as_deref();
        let has_cruft = |listed: &Artefacts| {
            let mut names = listed.files.iter().map(|file| &file.name);
            names.any(|name| name.ends_with(".mtimes"))
        };
        let is_due = |listed: &Artefacts| {
            listed.due <= now && (self.version > listed.version || has_cruft(listed))
        };
        if listed.is_some_and(is_due) {
            return Some(Extent::Full);
        }
        let covered = listed.map_or(0, |listed| listed.objects);
        let uncovered = u64::from(self.objects.packed_objects()).saturating_sub(covered);
        (uncovered >= MIN_UNCOVERED_OBJECTS.max(covered / 4)).then_some(Extent::Derive)
    }

    /// Returns whether a download failed, in which case reading that pack fails.
    pub(super) fn has_failed_download(&self) -> bool {
        self.downloads.iter().any(DownloadStatus::has_failed)
    }

    /// Waits for all downloads and returns whether they succeeded.
    pub(super) async fn wait_for_downloads(&mut self) -> bool {
        for download in &mut self.downloads {
            if !download.wait().await {
                return false;
            }
        }
        true
    }
}

impl Entry {
    pub(crate) fn new(id: RepositoryId, hash: HashKind) -> Self {
        Self {
            id,
            hash,
            open: tokio::sync::Mutex::new(None),
            maintenance: tokio::sync::Mutex::new(()),
            published: Mutex::new(None),
            refs: Mutex::new(None),
            pushes: Mutex::default(),
            packs: Mutex::default(),
            domain: OnceLock::new(),
            needs_verification: AtomicBool::new(false),
            losses: Mutex::default(),
        }
    }

    /// Returns the name under which the repository's generated packs are shared.
    pub(crate) fn answer_scope(&self) -> Vec<u8> {
        self.id.to_string().into_bytes()
    }

    /// Returns the cached refs and objects without waiting, and the older of their two versions.
    pub(crate) fn cached(&self) -> Option<(u64, AtHand)> {
        let refs = self.refs()?;
        let (version, objects) = self.open_objects()?;
        let cached = AtHand {
            snapshot: Arc::clone(&refs.snapshot),
            objects,
        };
        Some((version.min(refs.version), cached))
    }

    pub(super) fn open_objects(&self) -> Option<(u64, Objects)> {
        let published = self
            .published
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let open = published.as_ref()?;
        let is_complete = open.downloads.iter().all(DownloadStatus::is_complete);
        (is_complete && !open.objects.is_damaged()).then(|| (open.version, open.objects.clone()))
    }

    /// Frees the cached objects of the open packs, which stay open.
    pub(super) fn release_readers(&self) {
        if let Some((_, objects)) = self.open_objects() {
            objects.release_readers();
        }
    }

    /// Publishes the open packs to [`Entry::cached`].
    pub(super) fn publish(&self, open: Option<&OpenPacks>) {
        *self
            .published
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = open.cloned();
    }

    /// Returns the newest cached refs.
    pub(crate) fn refs(&self) -> Option<Arc<VersionedRefs>> {
        self.refs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Caches the refs unless newer ones are cached.
    pub(crate) fn set_refs(&self, new: Arc<VersionedRefs>) {
        let mut refs = self.refs.lock().unwrap_or_else(PoisonError::into_inner);
        if refs
            .as_ref()
            .is_none_or(|current| current.version < new.version)
        {
            *refs = Some(new);
        }
    }

    /// Applies a push through this frontend to the cached refs, so that the next read only needs to
    /// confirm the version.
    pub(crate) fn apply_ref_updates(&self, commands: &[RefCommand], pushed: &Pushed) {
        if commands.len() > MAX_CACHED_REF_UPDATES {
            return;
        }
        let mut pushes = self.pushes.lock().unwrap_or_else(PoisonError::into_inner);
        pushes.insert(pushed.version, (commands.to_vec(), pushed.clone()));
        let Some(mut refs) = self.refs() else {
            return;
        };
        while let Some((commands, pushed)) = pushes.take_next(refs.version) {
            refs = Arc::new(refs.apply(&commands, &pushed));
        }
        self.set_refs(refs);
    }

    /// Records the pack of the push that produced `version`. Returns the newest version that
    /// consecutive recorded pushes reach from `known`, and the packs that they added.
    pub(super) fn apply_pushed_pack(
        &self,
        known: Option<u64>,
        version: u64,
        pack: Option<PathBuf>,
    ) -> (u64, Vec<PathBuf>) {
        let mut pending = self.packs.lock().unwrap_or_else(PoisonError::into_inner);
        pending.insert(version, pack);
        let (mut reached, mut packs) = (known.unwrap_or(0), Vec::new());
        while known.is_some()
            && let Some(pack) = pending.take_next(reached)
        {
            reached += 1;
            packs.extend(pack);
        }
        (reached, packs)
    }

    pub(crate) fn forget_refs(&self) {
        *self.refs.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

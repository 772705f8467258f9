use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use git_id::HashKind;
use git_pack::Objects;
use git_serve::AtHand;
use storage_node_api::artefacts::Artefacts;
use storage_node_api::refs::RefCommand;
use storage_node_api::repository::Pushed;
use storage_node_api::{DedupDomain, RepositoryId, Timestamp};

use super::arriving::Arriving;
use super::artefacts::CachedName;
use crate::in_order::InOrder;
use crate::limits::{FOLLOWED_COMMANDS, UNCOVERED_OBJECTS};
use crate::maintenance::Extent;
use crate::refs::VersionedRefs;

/// A repository that is kept open. Whoever works with the repository holds the
/// entry: its files stay as long as anyone does.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) id: RepositoryId,
    pub(crate) hash: HashKind,
    /// The open packs. Locked while they are asked for, so that each is fetched
    /// once however many ask.
    pub(crate) open: tokio::sync::Mutex<Option<OpenPacks>>,
    /// What was open when that last changed.
    at_hand: Mutex<Option<OpenPacks>>,
    refs: Mutex<Option<Arc<VersionedRefs>>>,
    /// Pushes through this frontend that the refs have not followed yet, and what they brought.
    pushes: Mutex<InOrder<(Vec<RefCommand>, Pushed)>>,
    packs: Mutex<InOrder<Option<PathBuf>>>,
    /// Where its chunks are shared, once that was read. It never changes.
    pub(crate) domain: OnceLock<DedupDomain>,
}

/// The packs of a repository at a version.
#[derive(Clone, Debug)]
pub(crate) struct OpenPacks {
    pub(crate) version: u64,
    pub(crate) objects: Objects,
    /// Those that are being fetched while they are read, if any are.
    pub(super) arriving: Vec<Arriving>,
    /// What is derived from them.
    pub(crate) artefacts: CachedName,
}

impl OpenPacks {
    /// What maintenance the repository needs, its many packs apart.
    pub(super) fn need(&self, now: Timestamp) -> Option<Extent> {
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
        let more = u64::from(self.objects.packed_objects()).saturating_sub(covered);
        (more >= UNCOVERED_OBJECTS.max(covered / 4)).then_some(Extent::Derive)
    }

    /// Whether some pack will not be there whole: who reads it fails.
    pub(super) fn is_cut_off(&self) -> bool {
        self.arriving.iter().any(Arriving::has_failed)
    }

    /// Waits for all packs to be there whole; whether they are.
    pub(super) async fn have_arrived(&mut self) -> bool {
        for arriving in &mut self.arriving {
            if !arriving.has_arrived().await {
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
            at_hand: Mutex::new(None),
            refs: Mutex::new(None),
            pushes: Mutex::default(),
            packs: Mutex::default(),
            domain: OnceLock::new(),
        }
    }

    /// Refs that were read and objects that were open a moment ago, without waiting for anybody; with
    /// the older of their versions.
    pub(crate) fn at_hand(&self) -> Option<(u64, AtHand)> {
        let refs = self.refs()?;
        let (version, objects) = self.open_objects()?;
        let at_hand = AtHand {
            snapshot: Arc::clone(&refs.snapshot),
            objects,
        };
        Some((version.min(refs.version), at_hand))
    }

    fn open_objects(&self) -> Option<(u64, Objects)> {
        let at_hand = self.at_hand.lock().unwrap_or_else(PoisonError::into_inner);
        let open = at_hand.as_ref()?;
        let is_there = open.arriving.iter().all(Arriving::is_there);
        is_there.then(|| (open.version, open.objects.clone()))
    }

    /// Has those at hand that are open now.
    pub(super) fn show(&self, open: Option<&OpenPacks>) {
        *self.at_hand.lock().unwrap_or_else(PoisonError::into_inner) = open.cloned();
    }

    /// The newest refs that were read.
    pub(crate) fn refs(&self) -> Option<Arc<VersionedRefs>> {
        self.refs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Keeps refs, unless newer ones are there.
    pub(crate) fn set_refs(&self, new: Arc<VersionedRefs>) {
        let mut refs = self.refs.lock().unwrap_or_else(PoisonError::into_inner);
        if refs.as_ref().is_none_or(|held| held.version < new.version) {
            *refs = Some(new);
        }
    }

    /// Lets the refs follow a push through this frontend that changed them, so that the next who
    /// asks for them is only told that they are the newest.
    pub(crate) fn follow_refs(&self, commands: &[RefCommand], pushed: &Pushed) {
        if commands.len() > FOLLOWED_COMMANDS {
            return;
        }
        let mut pushes = self.pushes.lock().unwrap_or_else(PoisonError::into_inner);
        pushes.put(pushed.version, (commands.to_vec(), pushed.clone()));
        let Some(mut refs) = self.refs() else {
            return;
        };
        while let Some((commands, pushed)) = pushes.after(refs.version) {
            refs = Arc::new(refs.after(&commands, &pushed));
        }
        self.set_refs(refs);
    }

    /// The same for packs: takes down what a push brought that led to that version, and gives the
    /// version that is reached from the known one, with the packs that came on the way.
    pub(super) fn follow_packs(
        &self,
        known: Option<u64>,
        version: u64,
        brought: Option<PathBuf>,
    ) -> (u64, Vec<PathBuf>) {
        let mut steps = self.packs.lock().unwrap_or_else(PoisonError::into_inner);
        steps.put(version, brought);
        let (mut reached, mut packs) = (known.unwrap_or(0), Vec::new());
        while known.is_some()
            && let Some(brought) = steps.after(reached)
        {
            reached += 1;
            packs.extend(brought);
        }
        (reached, packs)
    }

    pub(crate) fn forget_refs(&self) {
        *self.refs.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

use std::io;

use git_id::ObjectId;

use super::main_line::MainLine;
use super::{Consolidate, MaintainError, MaintainOptions, Maintenance};
use crate::objects::{LooseObjects, Objects};
use crate::repack::geometric_split;

/// Sidecars that say that a pack is to stay as it is: kept on purpose, or lent by a promisor.
const STAYING: [&str; 2] = ["keep", "promisor"];

/// The sidecar of a pack of what nothing reaches.
const CRUFT: &str = "mtimes";

/// What a repository is made of.
pub(super) struct Sources {
    pub(super) objects: Objects,
    /// Loose objects of its own that are in no pack, sorted.
    pub(super) loose: Vec<ObjectId>,
    /// Loose objects of its own that are in a pack too.
    pub(super) packed_loose: Vec<ObjectId>,
    /// For each pack, whether it is the repository's own.
    pub(super) own: Vec<bool>,
}

/// The packs that a run consolidates.
pub(super) struct Choice {
    /// For each pack, whether it is taken.
    pub(super) taken: Vec<bool>,
    /// Whether every eligible pack is.
    pub(super) is_all: bool,
}

impl Sources {
    pub(super) fn open(maintenance: &Maintenance<'_>) -> Result<Self, MaintainError> {
        let Maintenance {
            hash, directory, ..
        } = *maintenance;
        let objects = Objects::open_directory(hash, directory)?;
        let pack_directory = directory.join("pack");
        let is_own = |pack: &std::sync::Arc<crate::objects::Pack>| {
            pack.path().parent() == Some(pack_directory.as_path())
        };
        let own = objects.pack_list().iter().map(is_own).collect();
        let listed = LooseObjects::new(directory).list(hash);
        let listed = listed.map_err(|source: io::Error| MaintainError::Files {
            action: "list",
            path: directory.to_owned(),
            source,
        })?;
        let in_pack = |id: &ObjectId| objects.find_packed(id.as_bytes()).is_some();
        let (packed_loose, mut loose): (Vec<_>, Vec<_>) = listed.into_iter().partition(in_pack);
        loose.sort_unstable();
        Ok(Self {
            objects,
            loose,
            packed_loose,
            own,
        })
    }

    /// Whether all packs are the repository's own.
    pub(super) fn all_own(&self) -> bool {
        self.own.iter().all(|own| *own)
    }

    /// Chooses the packs to consolidate; `None` if there is nothing to do.
    pub(super) fn choose(
        &self,
        options: &MaintainOptions,
        main_line: Option<&MainLine>,
    ) -> Option<Choice> {
        let (packs, consolidate) = (self.objects.pack_list(), options.consolidate);
        let stays = |at: usize| {
            let path = packs[at].path();
            let is_cruft = path.with_extension(CRUFT).exists();
            !self.own[at]
                || is_cruft && !matches!(consolidate, Consolidate::All { .. })
                || STAYING
                    .iter()
                    .any(|sidecar| path.with_extension(sidecar).exists())
        };
        // The list has the largest first.
        let eligible: Vec<usize> = (0..packs.len()).rev().filter(|at| !stays(*at)).collect();
        // A single pack is rewritten only if that may drop or move objects.
        let (chosen, min_packs) = match consolidate {
            Consolidate::Nothing => return None,
            // What others have may go there at any time.
            _ if !self.all_own() => return None,
            Consolidate::All { expire_before } => {
                let may_drop = expire_before.is_some() || !options.purged.is_empty();
                let min_packs = if may_drop || main_line.is_some() {
                    1
                } else {
                    2
                };
                (eligible.clone(), min_packs)
            }
            Consolidate::Geometric { factor } => {
                let apart = main_line.and_then(|main| main.choose(self, &eligible, factor));
                let smallest = || eligible[..self.geometric_count(&eligible, factor)].to_vec();
                (apart.unwrap_or_else(smallest), 2)
            }
        };
        if chosen.len() < min_packs && self.loose.is_empty() {
            return None;
        }
        let mut taken = vec![false; packs.len()];
        chosen.iter().for_each(|at| taken[*at] = true);
        let is_all = chosen.len() == eligible.len();
        Some(Choice { taken, is_all })
    }

    /// Returns how many of the smallest packs to merge. Loose objects make the new pack larger.
    fn geometric_count(&self, eligible: &[usize], factor: u32) -> usize {
        let packs = self.objects.pack_list();
        let counts: Vec<u32> = eligible.iter().map(|at| packs[*at].count()).collect();
        let count = geometric_split(&counts, factor);
        if self.loose.is_empty() {
            return count;
        }
        let loose = self.loose.len().min(u32::MAX as usize) as u32;
        let taken: u64 = counts[..count].iter().copied().map(u64::from).sum();
        let mut further = 0;
        let mut sum = taken + u64::from(loose);
        for next in &counts[count..] {
            if u64::from(*next) >= sum * u64::from(factor) {
                break;
            }
            sum += u64::from(*next);
            further += 1;
        }
        count + further
    }
}

//! Maintenance of a repository directory: consolidates packs, and makes the artefacts that answers are
//! cheaper with.
//!
//! Everything is made from objects and tips that are handed in, beside what is there; what is
//! replaced is deleted last, when nothing needs it any more. It may be stopped at any
//! point. When it is done, and who may do it, is decided above. A store that keeps packs elsewhere
//! takes the new pack, and drops those that [`Maintained::replaced`] lists, by its own rules.

mod artefacts;
mod cruft;
mod error;
mod main_line;
mod run;
mod sources;

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use git_id::{HashKind, ObjectId};

pub use error::MaintainError;

use crate::Progress;
use crate::repack::{DeltaOptions, Islands, Repacked};

/// What to do, and with what means.
#[derive(Clone, Debug)]
pub struct MaintainOptions {
    /// Which packs to make one of.
    pub consolidate: Consolidate,
    /// Whether to write the commit-graph, with changed-path filters.
    pub commit_graph: bool,
    /// Whether to write reachability bitmaps: beside the pack if there is one, or else beside a
    /// multi-pack-index.
    pub bitmaps: bool,
    /// How deltas are searched.
    pub deltas: DeltaOptions,
    /// Whose objects may build on whose.
    pub islands: Islands,
    /// Threads for everything.
    pub threads: usize,
    /// The size of a repository from which the main line of history gets a pack of its own, whenever
    /// all packs are consolidated. `None` never splits it off.
    pub split_from_bytes: Option<u64>,
    /// Objects and the times until which a ref pointed to them, in seconds since the epoch. They count
    /// as last used then, unless their files give a later time.
    pub former_tips: Vec<(ObjectId, u32)>,
    /// Objects that [`Consolidate::All`] drops whatever their age, together with everything that reaches
    /// them and the trees and blobs that only those have. The run fails if one would stay.
    pub purged: Vec<ObjectId>,
}

impl Default for MaintainOptions {
    /// Rebuilds all derived files on one thread, and leaves the packs as they are.
    fn default() -> Self {
        Self {
            consolidate: Consolidate::Nothing,
            commit_graph: true,
            bitmaps: true,
            deltas: DeltaOptions::default(),
            islands: Islands::default(),
            threads: 1,
            split_from_bytes: None,
            former_tips: Vec::new(),
            purged: Vec::new(),
        }
    }
}

/// Which packs to make one of. In a repository that borrows from others, nothing is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consolidate {
    /// None.
    Nothing,
    /// As many of the smallest, with all loose objects, as it takes for every pack to have at least
    /// `factor` times as many objects as all smaller ones ([`crate::geometric_split`]).
    Geometric {
        /// At least 2.
        factor: u32,
    },
    /// All, if there are several or there are loose objects. What no ref reaches goes into a
    /// cruft pack of its own.
    All {
        /// What nothing reaches and was last of use before that time, in seconds since the epoch, is
        /// dropped, unless something younger needs it; `None` keeps all. Nobody may be about to
        /// refer to what is dropped: the caller sees to that.
        expire_before: Option<u32>,
    },
}

/// A repository directory to maintain.
#[derive(Clone, Copy)]
pub struct Maintenance<'a> {
    /// Its hash function.
    pub hash: HashKind,
    /// Its `objects` directory.
    pub directory: &'a Path,
    /// What its refs name; the first counts as the main line of history.
    pub tips: &'a [ObjectId],
    /// Told how far it is.
    pub progress: &'a dyn Progress,
    /// Stops it.
    pub cancel: &'a AtomicBool,
}

/// What was done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Maintained {
    /// The pack of the main line of history, if that was split off.
    pub main_line: Option<Repacked>,
    /// The pack that was made, without the main line if that was split off.
    pub repacked: Option<Repacked>,
    /// The pack of what nothing reaches.
    pub cruft: Option<Repacked>,
    /// When the first of those in it was last of use, in seconds since the epoch.
    pub unreached_since: Option<u32>,
    /// The objects that are dropped.
    pub dropped: Vec<ObjectId>,
    /// The packs that it replaces, and that are deleted.
    pub replaced: Vec<PathBuf>,
    /// Loose objects that are deleted because they are in a pack.
    pub pruned: usize,
    /// Commits in the commit-graph, if it was written.
    pub commit_graph: Option<usize>,
    /// The bitmap file, if one was written.
    pub bitmaps: Option<PathBuf>,
    /// Why bitmaps were asked for and not written.
    pub no_bitmaps: Option<NoBitmaps>,
}

impl Maintained {
    /// Returns the packs that were made.
    pub fn new_packs(&self) -> impl Iterator<Item = &Repacked> {
        let packs = [&self.main_line, &self.repacked, &self.cruft];
        packs.into_iter().flatten()
    }

    fn made(&self) -> Vec<&Path> {
        self.new_packs().map(|new| new.pack.as_path()).collect()
    }
}

/// Why a repository can have no bitmaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoBitmaps {
    /// Something is loose or borrowed from another repository.
    #[error("commit {commit} reaches objects that are in none of the repository's own packs")]
    NotCovered {
        /// A commit.
        commit: ObjectId,
    },
}

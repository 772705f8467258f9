//! Finds what three trees have at each path, as far as it matters.
//!
//! What is the same on all sides is taken at once. A directory that one side left alone is looked into only if files
//! elsewhere may have moved there: otherwise the other side's is taken whole.

use std::collections::HashMap;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{Objects, TreeEntry};

use super::entry::{ALL, Entry, Mask, bit, mask};
use super::{BASE, OURS, THEIRS, Version};
use crate::cancel;
use crate::change::ChangeError;
use crate::diff::{FileChange, Side, Wanted, Why};
use crate::limits::{DIFF_DEPTH, MERGED_PATHS};
use crate::mode::Mode;
use crate::tree::{Unfolding, expect_tree};

/// What was found.
pub(super) struct Found {
    pub(super) entries: HashMap<Vec<u8>, Entry>,
    /// What is gone and new on each side; nothing for the base.
    pub(super) changes: [Vec<FileChange>; 3],
    /// What has to be known of each side's renames.
    pub(super) wanted: [Wanted; 3],
}

/// Whether it matters where the files of a directory went that one side does not have any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Watch {
    /// No directory is gone.
    Nothing,
    /// It does as soon as that side has a new file there.
    Side(usize),
    /// It does.
    Everything,
}

/// A directory that is looked into later, or never.
struct Postponed {
    path: Vec<u8>,
    versions: [Option<Version>; 3],
    watch: Watch,
}

struct Collector<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    found: Found,
    postponed: [Vec<Postponed>; 3],
    /// Directories that differ on one side only can wait.
    may_wait: bool,
    unfolding: Unfolding<'a>,
}

/// Compares the trees of base, our and their side.
pub(super) fn collect(
    objects: &Objects,
    trees: [&ObjectId; 3],
    cancel: &AtomicBool,
) -> Result<Found, ChangeError> {
    let mut collector = Collector {
        objects,
        cancel,
        found: Found {
            entries: HashMap::new(),
            changes: Default::default(),
            wanted: Default::default(),
        },
        postponed: Default::default(),
        may_wait: true,
        unfolding: Unfolding::begin(objects, trees, cancel),
    };
    collector.directory(&[], trees.map(|tree| Some(*tree)), Watch::Nothing)?;
    collector.may_wait = false;
    for side in [OURS, THEIRS] {
        let needs_renames = !collector.found.wanted[side].sources.is_empty();
        for postponed in std::mem::take(&mut collector.postponed[side]) {
            let Postponed {
                path,
                versions,
                watch,
            } = postponed;
            if needs_renames {
                collector.directory(&path, directories(&versions), watch)?;
            } else {
                let settled = Entry::settled(versions[side]);
                collector.found.entries.insert(path, settled);
            }
        }
    }
    Ok(collector.found)
}

fn directories(versions: &[Option<Version>; 3]) -> [Option<ObjectId>; 3] {
    versions.map(|version| {
        let version = version.filter(|version| version.mode == Mode::Directory);
        version.map(|version| version.id)
    })
}

/// A name in a directory, and what the three sides have by it.
type Named = (Vec<u8>, [Option<Version>; 3]);

impl Collector<'_> {
    /// Looks into a directory.
    fn directory(
        &mut self,
        path: &[u8],
        trees: [Option<ObjectId>; 3],
        watch: Watch,
    ) -> Result<(), ChangeError> {
        cancel::check(self.cancel)?;
        if path.iter().filter(|byte| **byte == b'/').count() >= DIFF_DEPTH {
            return Err(ChangeError::TooDeep { limit: DIFF_DEPTH });
        }
        let names = self.names(trees)?;
        let unfolding = &mut self.unfolding;
        let mut is_met = |(name, _): &Named| unfolding.meets(path.len() + name.len());
        if self.found.entries.len() + names.len() > MERGED_PATHS || !names.iter().all(&mut is_met) {
            return Err(ChangeError::TooManyPaths {
                limit: MERGED_PATHS,
            });
        }
        let adds_to = |side: usize| {
            let is_file = |version: &Version| version.mode != Mode::Directory;
            let mut files = names.iter().map(|(_, versions)| mask(versions, is_file));
            files.any(|files| files == bit(side))
        };
        let watch = match watch {
            Watch::Side(side) if adds_to(side) => Watch::Everything,
            watch => watch,
        };
        for (name, versions) in names {
            let mut full = path.to_vec();
            if !path.is_empty() {
                full.push(b'/');
            }
            full.extend_from_slice(&name);
            self.entry(full, path, versions, watch)?;
        }
        Ok(())
    }

    /// What the three have by name, in the order of trees.
    fn names(&self, trees: [Option<ObjectId>; 3]) -> Result<Vec<Named>, ChangeError> {
        let mut by_name: HashMap<Vec<u8>, [Option<Version>; 3]> = HashMap::new();
        let mut read: Vec<(ObjectId, Vec<TreeEntry>)> = Vec::new();
        for (side, tree) in trees.iter().enumerate() {
            let Some(tree) = tree else { continue };
            let known = read.iter().position(|(id, _)| id == tree);
            let known = match known {
                Some(known) => known,
                None => {
                    read.push((*tree, expect_tree(self.objects, tree)?));
                    read.len() - 1
                }
            };
            for entry in &read[known].1 {
                let version = Version {
                    mode: Mode::of(entry.mode),
                    id: entry.id,
                };
                by_name.entry(entry.name.clone()).or_default()[side] = Some(version);
            }
        }
        let mut names: Vec<_> = by_name.into_iter().collect();
        names.sort_by_cached_key(|(name, versions)| {
            let mut key = name.clone();
            if mask(versions, |version| version.mode != Mode::Directory) == 0 {
                key.push(b'/');
            }
            key
        });
        Ok(names)
    }

    fn entry(
        &mut self,
        path: Vec<u8>,
        directory: &[u8],
        versions: [Option<Version>; 3],
        watch: Watch,
    ) -> Result<(), ChangeError> {
        let files = mask(&versions, |version| version.mode != Mode::Directory);
        let directories_mask = mask(&versions, |version| version.mode == Mode::Directory);
        let [base, ours, theirs] = versions;
        let same = match (base.is_some(), base == ours, base == theirs) {
            (true, true, true) => ALL,
            (true, true, false) => bit(BASE) | bit(OURS),
            (true, false, true) => bit(BASE) | bit(THEIRS),
            _ if ours.is_some() && ours == theirs => bit(OURS) | bit(THEIRS),
            _ => 0,
        };
        let taken = match same {
            ALL => Some(base),
            _ if files != ALL || same == 0 => None,
            _ if same & bit(BASE) == 0 || base == theirs => Some(ours),
            _ => Some(theirs),
        };
        if let Some(taken) = taken {
            self.found.entries.insert(path, Entry::settled(taken));
            return Ok(());
        }
        let watch = self.note(&path, directory, &versions, same & files, watch);
        let entry = Entry {
            files: versions.map(|version| version.filter(|it| it.mode != Mode::Directory)),
            directories: directories_mask,
            same: same & files,
            ..Entry::default()
        };
        self.found.entries.insert(path.clone(), entry);
        if directories_mask == 0 {
            return Ok(());
        }
        // The side that alone says what is there, if one does.
        let deciding = match (files, directories_mask) {
            (0, only) if only == bit(OURS) => Some(OURS),
            (0, only) if only == bit(THEIRS) => Some(THEIRS),
            _ if same == bit(BASE) | bit(OURS) => Some(THEIRS),
            _ if same == bit(BASE) | bit(THEIRS) => Some(OURS),
            _ => None,
        };
        match deciding {
            Some(side) if self.may_wait && watch != Watch::Everything => {
                self.postponed[side].push(Postponed {
                    path,
                    versions,
                    watch,
                });
                Ok(())
            }
            _ => self.directory(&path, directories(&versions), watch),
        }
    }

    /// Notes what is gone and new, and whether it matters where it went; gives what to watch for below.
    fn note(
        &mut self,
        path: &[u8],
        directory: &[u8],
        versions: &[Option<Version>; 3],
        same: Mask,
        mut watch: Watch,
    ) -> Watch {
        let files = mask(versions, |version| version.mode != Mode::Directory);
        let directories = mask(versions, |version| version.mode == Mode::Directory);
        if directories & bit(BASE) != 0 && directories != ALL {
            if watch != Watch::Everything && directories != bit(BASE) {
                let side = if directories & bit(OURS) != 0 {
                    OURS
                } else {
                    THEIRS
                };
                watch = Watch::Side(side);
            }
            for side in [OURS, THEIRS] {
                if directories & bit(side) == 0 {
                    let wanted = &mut self.found.wanted[side];
                    wanted.lose(path, watch == Watch::Everything);
                }
            }
        }
        for (added, moved) in [(OURS, THEIRS), (THEIRS, OURS)] {
            if watch == Watch::Everything && files == bit(added) {
                self.found.wanted[moved].follow(directory);
            }
        }
        if files == 0 || files == ALL {
            return watch;
        }
        for side in [OURS, THEIRS] {
            let (was, is) = (files & bit(BASE) != 0, files & bit(side) != 0);
            let of = |side: usize| {
                versions[side].map(|version| Side {
                    path: path.to_vec(),
                    mode: version.mode,
                    id: version.id,
                })
            };
            let (before, after) = match (was, is) {
                (true, false) => (of(BASE), None),
                (false, true) => (None, of(side)),
                _ => continue,
            };
            if before.is_some() {
                let why = match (same, watch) {
                    (0, _) => Some(Why::Content),
                    (_, Watch::Everything) => Some(Why::Directory),
                    _ => None,
                };
                let sources = &mut self.found.wanted[side].sources;
                sources.extend(why.map(|why| (path.to_vec(), why)));
            }
            self.found.changes[side].push(FileChange {
                before,
                after,
                similarity: None,
            });
        }
        watch
    }
}

use std::cmp::Ordering as Order;
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use git_id::ObjectId;

use super::commit_graph::{FilterBuilder, Filters};
pub(crate) use super::murmur::FilterVersion;
use super::{Commits, KnownChanges, canonical};
use crate::Kind;
use crate::blocks::in_blocks;
use crate::objects::{Objects, Pack, ReadError, Reader};
use crate::parse::{EntryKind, RawEntries, RawEntry, entry_order};

/// Commits whose changes one thread finds in one go; neighbours share most trees.
const BLOCK_COMMITS: usize = 4096;

/// The deepest directory that is descended into: each level takes a part of a thread's stack.
const MAX_DEPTH: usize = 512;

/// When a commit changes so many paths more than there are objects, each tree is looked into once. One can have
/// another in it many times, and that one a third: a few of them can stand for more paths than anybody could walk.
const MORE_PATHS_THAN_OBJECTS: usize = 4096;

/// So many entries are listed for each object, and [`LISTED`] more. Merges list again what their branch brought.
const LISTED_FOR_OBJECT: usize = 32;

/// See [`LISTED_FOR_OBJECT`].
const LISTED: usize = 1 << 22;

/// What each commit changes, compared with its first parent.
///
/// Whatever is in the tree of a commit is listed for it or is in the tree of its first parent. So
/// what a commit reaches is what is listed for it and all its ancestors.
pub(crate) struct Changes {
    /// Where the objects of each commit end.
    ends: Vec<usize>,
    objects: Vec<Introduced>,
    /// Which paths each commit changes.
    pub(crate) filters: Filters,
    /// What is listed is not all: some object is neither in a pack nor in the list of loose ones, or there is
    /// too much, or too deep.
    pub(crate) is_partial: bool,
}

/// A tree or blob that a commit brings, by number; loose ones follow on the packed ones, in the order
/// of the list that was handed in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Introduced {
    pub(crate) number: u32,
    /// Of the path where it is met ([`name_hash`]).
    pub(crate) name_hash: u32,
    /// What the first parent has at that path; [`NO_OLDER`] if nothing, or if the commit is not one of
    /// the newest [`COMPARED_VERSIONS`].
    pub(crate) older: u32,
}

/// Stands for no older version.
pub(crate) const NO_OLDER: u32 = u32::MAX;

/// So many of the newest commits tell what was there before.
const COMPARED_VERSIONS: usize = 1 << 14;

impl Changes {
    /// Compares the trees of all commits that are not `known` with those of their first parents, in parallel.
    /// `loose` are loose objects, sorted.
    pub(crate) fn of(
        objects: &Objects,
        loose: &[ObjectId],
        commits: &Commits,
        known: Option<&KnownChanges<'_>>,
        version: FilterVersion,
        threads: usize,
        cancel: &AtomicBool,
    ) -> Result<Self, ReadError> {
        let room = AtomicUsize::new(LISTED + LISTED_FOR_OBJECT * count_of(objects, loose));
        let start = || Differ::new(objects, loose, known, version, &room);
        let work = |differ: &mut Differ<'_>, range| differ.block(commits, range, cancel);
        let blocks = in_blocks(commits.len(), BLOCK_COMMITS, threads, start, work)?;
        let mut changes = Self {
            ends: Vec::with_capacity(commits.len()),
            objects: Vec::new(),
            filters: Filters::new(version),
            is_partial: false,
        };
        for block in blocks {
            let start = changes.objects.len();
            changes
                .ends
                .extend(block.ends.iter().map(|end| start + end));
            changes.objects.extend(block.objects);
            changes.filters.append(&block.filters);
            changes.is_partial |= block.is_partial;
        }
        Ok(changes)
    }

    /// Numbers all objects anew, as they are found in other packs.
    pub(crate) fn renumber(&mut self, from: &Objects, loose: &[ObjectId], to: &Objects) {
        // Most are in packs that both have.
        let stays = |pack: &Arc<Pack>| {
            let mut packs = to.pack_list().iter();
            packs.position(|other| other.path() == pack.path())
        };
        let staying: Vec<Option<usize>> = from.pack_list().iter().map(stays).collect();
        let found = |number: u32| {
            let place = from.place_of_number(number);
            let place = place.and_then(|(pack, position)| Some((staying[pack]?, position)));
            match place {
                Some((pack, position)) => Some(canonical(to, pack, position)),
                None => to.number_among(&[], &from.id_among(loose, number)),
            }
        };
        let mut moved: Vec<Option<u32>> = vec![None; from.packed_objects() as usize + loose.len()];
        let mut renumbered = |number: u32| {
            let slot = &mut moved[number as usize];
            *slot = slot.or_else(|| found(number));
            *slot
        };
        for introduced in &mut self.objects {
            match renumbered(introduced.number) {
                Some(number) => introduced.number = number,
                // It stays what no bitmap has a bit for.
                None => self.is_partial = true,
            }
            if introduced.older != NO_OLDER {
                introduced.older = renumbered(introduced.older).unwrap_or(NO_OLDER);
            }
        }
    }

    /// What a commit brings, by its place in the list.
    pub(crate) fn introduced(&self, commit: usize) -> &[Introduced] {
        let start = commit.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.objects[start..self.ends[commit]]
    }
}

/// Git's hash of a path for sorting objects and for the cache in bitmaps: the last 16 characters that
/// are not white space, the last ones weighing most.
pub(crate) fn name_hash(path: &[u8]) -> u32 {
    let visible = path
        .iter()
        .filter(|byte| !matches!(byte, b' ' | b'\t' | b'\n' | b'\r'));
    visible.fold(0u32, |hash, byte| {
        (hash >> 2).wrapping_add(u32::from(*byte) << 24)
    })
}

/// The changes of commits that follow each other.
struct Block {
    ends: Vec<usize>,
    objects: Vec<Introduced>,
    filters: Filters,
    is_partial: bool,
}

struct Differ<'a> {
    objects: &'a Objects,
    loose: &'a [ObjectId],
    known: Option<&'a KnownChanges<'a>>,
    reader: Reader,
    path: Vec<u8>,
    depth: usize,
    /// Paths that this commit changes, as far as they were met.
    met: usize,
    /// The trees that were looked into since these were too many.
    seen: HashSet<ObjectId>,
    introduced: Vec<Introduced>,
    /// How many more may be listed, by all threads together.
    room: &'a AtomicUsize,
    /// The same when this block was begun.
    block_room: usize,
    paths: FilterBuilder,
    is_partial: bool,
    /// Whether older versions are noted.
    compares_versions: bool,
}

fn count_of(objects: &Objects, loose: &[ObjectId]) -> usize {
    objects.packed_objects() as usize + loose.len()
}

type Tree = Option<Arc<Vec<u8>>>;

fn bytes_of(tree: &Tree) -> &[u8] {
    tree.as_ref().map_or(&[], |data| data)
}

impl<'a> Differ<'a> {
    fn new(
        objects: &'a Objects,
        loose: &'a [ObjectId],
        known: Option<&'a KnownChanges<'a>>,
        version: FilterVersion,
        room: &'a AtomicUsize,
    ) -> Self {
        Self {
            objects,
            loose,
            known,
            reader: Reader::new(),
            path: Vec::new(),
            depth: 0,
            met: 0,
            seen: HashSet::new(),
            introduced: Vec::new(),
            room,
            block_room: 0,
            paths: FilterBuilder::new(version),
            is_partial: false,
            compares_versions: false,
        }
    }

    fn block(
        &mut self,
        commits: &Commits,
        range: std::ops::Range<usize>,
        cancel: &AtomicBool,
    ) -> Result<Block, ReadError> {
        let mut ends = Vec::with_capacity(range.len());
        let mut filters = Filters::new(self.paths.version());
        self.block_room = self.room.load(Ordering::Relaxed);
        for at in range {
            if cancel.load(Ordering::Relaxed) {
                return Err(ReadError::Cancelled);
            }
            if let Some(known) = self.known
                && let Some(filter) = known.take(&commits.rows()[at].id, &mut self.introduced)
            {
                filters.push(filter);
                ends.push(self.introduced.len());
                continue;
            }
            let parent = commits.parents(at).first();
            let old = parent.map(|parent| commits.rows()[*parent as usize].tree);
            let new = commits.rows()[at].tree;
            self.path.clear();
            self.met = 0;
            self.seen.clear();
            self.compares_versions = at < COMPARED_VERSIONS;
            if old != Some(new) {
                self.introduce(&new, old.as_ref());
                self.directory(old.as_ref(), Some(&new))?;
            }
            self.paths.finish(&mut filters);
            ends.push(self.introduced.len());
        }
        let listed = self.introduced.len();
        let take = |room: usize| Some(room.saturating_sub(listed));
        let left = self
            .room
            .try_update(Ordering::Relaxed, Ordering::Relaxed, take);
        // Others may have listed more meanwhile.
        self.is_partial |= left.is_ok_and(|left| left < listed);
        Ok(Block {
            ends,
            objects: std::mem::take(&mut self.introduced),
            filters,
            is_partial: std::mem::take(&mut self.is_partial),
        })
    }

    fn introduce(&mut self, id: &ObjectId, older: Option<&ObjectId>) {
        let number = self.objects.number_among(self.loose, id);
        let older = older.filter(|_| self.compares_versions);
        let older = older.and_then(|older| self.objects.number_among(self.loose, older));
        match number.filter(|_| self.introduced.len() < self.block_room) {
            Some(number) => {
                self.introduced.push(Introduced {
                    number,
                    name_hash: name_hash(&self.path),
                    older: older.unwrap_or(NO_OLDER),
                });
            }
            None => self.is_partial = true,
        }
    }

    fn tree(&mut self, id: Option<&ObjectId>) -> Result<Tree, ReadError> {
        let Some(id) = id else { return Ok(None) };
        let missing = || ReadError::Missing {
            id: *id,
            referrer: None,
        };
        let loaded = self.reader.load(self.objects, id)?.ok_or_else(missing)?;
        if loaded.kind == Kind::Tree {
            return Ok(Some(loaded.data));
        }
        Err(ReadError::WrongKind {
            id: *id,
            actual: loaded.kind,
            expected: Kind::Tree,
        })
    }

    /// Compares two directories at the same path, either of which may be absent.
    fn directory(
        &mut self,
        old: Option<&ObjectId>,
        new: Option<&ObjectId>,
    ) -> Result<(), ReadError> {
        let malformed = |id: Option<&ObjectId>| ReadError::Malformed {
            id: *id.expect("only what is there is malformed"),
            kind: Kind::Tree,
        };
        if self.depth == MAX_DEPTH {
            self.is_partial = true;
            self.paths.fill();
            return Ok(());
        }
        // All below it is listed, or in the tree of the first parent.
        if self.is_unfolding() && new.is_some_and(|new| !self.seen.insert(*new)) {
            return Ok(());
        }
        self.depth += 1;
        let (old_tree, new_tree) = (self.tree(old)?, self.tree(new)?);
        let hash = self.objects.hash();
        let mut olds = RawEntries::new(bytes_of(&old_tree), hash);
        let mut news = RawEntries::new(bytes_of(&new_tree), hash);
        let (mut before, mut after) = (None, None);
        loop {
            if before.is_none() && after.is_none() {
                news.pass_common(&mut olds);
            }
            if before.is_none() {
                before = olds.next().transpose().map_err(|_| malformed(old))?;
            }
            if after.is_none() {
                after = news.next().transpose().map_err(|_| malformed(new))?;
            }
            let order = match (&before, &after) {
                (None, None) => break,
                (Some(_), None) => Order::Less,
                (None, Some(_)) => Order::Greater,
                (Some(before), Some(after)) => entry_order(before, after),
            };
            let gone = before.take_if(|_| order != Order::Greater);
            let came = after.take_if(|_| order != Order::Less);
            self.entry(gone, came)?;
        }
        self.depth -= 1;
        Ok(())
    }

    /// Whether this commit changes far more paths than there are objects.
    fn is_unfolding(&self) -> bool {
        self.met > MORE_PATHS_THAN_OBJECTS + count_of(self.objects, self.loose)
    }

    /// Compares two entries of the same name, one of which may be absent.
    fn entry(
        &mut self,
        old: Option<RawEntry<'_>>,
        new: Option<RawEntry<'_>>,
    ) -> Result<(), ReadError> {
        let same = |(old, new): (RawEntry<'_>, RawEntry<'_>)| old.raw == new.raw;
        if old.zip(new).is_some_and(same) {
            return Ok(());
        }
        self.met += 1;
        if self.is_unfolding() {
            self.paths.fill();
        }
        // Nothing new is below what is gone.
        if new.is_none() && self.paths.is_full() {
            return Ok(());
        }
        let length = self.path.len();
        if length > 0 {
            self.path.push(b'/');
        }
        let named = new.or(old).expect("one of the two is there");
        self.path.extend_from_slice(named.name);
        if let Some(new) = new
            && new.kind() != EntryKind::Submodule
        {
            let older = old.filter(|old| old.kind() == new.kind());
            self.introduce(
                &new.object_id(),
                older.map(|older| older.object_id()).as_ref(),
            );
        }
        let directory = |entry: Option<RawEntry<'_>>| {
            let tree = entry.filter(|entry| entry.kind() == EntryKind::Tree);
            tree.map(|entry| entry.object_id())
        };
        let files = self.paths.files();
        let (old_tree, new_tree) = (directory(old), directory(new));
        if old_tree.is_some() || new_tree.is_some() {
            if old_tree != new_tree {
                self.directory(old_tree.as_ref(), new_tree.as_ref())?;
            }
            if self.paths.files() > files {
                self.paths.add_directory(&self.path);
            }
        } else {
            self.paths.add_file(&self.path);
        }
        self.path.truncate(length);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::name_hash;

    #[test]
    fn the_end_of_a_path_weighs_most() {
        assert_eq!(name_hash(b""), 0);
        assert_eq!(name_hash(b"a"), 0x6100_0000);
        assert_eq!(name_hash(b"ab"), 0x6100_0000 / 4 + 0x6200_0000);
        assert_eq!(name_hash(b" a\tb\n"), name_hash(b"ab"));
        let makefiles = name_hash(b"src/Makefile").abs_diff(name_hash(b"doc/Makefile"));
        assert!(makefiles < name_hash(b"src/Makefile").abs_diff(name_hash(b"src/main.c")));
    }
}

//! Counts the paths that trees expand to, without expanding them.
//!
//! A tree can name another many times, so a few kilobytes can stand for billions of paths. A tree's
//! count is that of its entries plus the counts of its subtrees, so each distinct tree is read once.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};

use git_id::ObjectId;

use super::ConnectivityError;
use crate::Kind;
use crate::history::{Graph, Paint, Painter};
use crate::id_map::{IdMap, IdSet};
use crate::objects::{Objects, ReadError};
use crate::parse::{EntryKind, RawEntries, commit_links};

/// The most files and directories that a tree may expand to.
pub const MAX_TREE_PATHS: usize = 5_000_000;

/// The number of cached counts at which the cache is emptied.
const CACHED_TREES: usize = 200_000;

/// The most counts that one check adds to the cache. The first ones are those of its tips.
const CACHED_PER_CHECK: usize = CACHED_TREES / 4;

/// Counts from earlier checks, which spare a push the directories that it leaves unchanged. An id
/// determines its count, so an entry holds for every repository.
static CACHE: LazyLock<Mutex<IdMap<usize>>> = LazyLock::new(Mutex::default);

fn cache() -> MutexGuard<'static, IdMap<usize>> {
    CACHE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A tree that exceeds [`MAX_TREE_PATHS`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("tree {0} expands to more than {MAX_TREE_PATHS} paths")]
pub struct TooManyPaths(pub ObjectId);

/// Checks one tree against [`MAX_TREE_PATHS`].
///
/// # Errors
///
/// It expands to too many paths, or a tree below it is missing or unreadable.
pub fn check_tree_paths(
    objects: &Objects,
    tree: ObjectId,
    cancel: &AtomicBool,
) -> Result<(), ConnectivityError> {
    PathCounter::new(objects, cancel).check_tree(tree)
}

/// A tree whose subtrees are being counted.
struct OpenTree {
    id: ObjectId,
    paths: usize,
    uncounted: Vec<ObjectId>,
}

pub(super) struct PathCounter<'a> {
    objects: &'a Objects,
    counts: IdMap<usize>,
    cancel: &'a AtomicBool,
}

impl<'a> PathCounter<'a> {
    pub(super) fn new(objects: &'a Objects, cancel: &'a AtomicBool) -> Self {
        Self {
            objects,
            counts: IdMap::default(),
            cancel,
        }
    }

    /// Checks the trees that the tips name, and those of their commits in the added pack.
    pub(super) fn check_added(
        &mut self,
        tips: &[ObjectId],
        known: &[ObjectId],
    ) -> Result<(), ConnectivityError> {
        let objects = self.objects;
        let added = objects.added_pack().map(|at| &objects.pack_list()[at]);
        let mut open = self.check_tips(tips)?;
        let mut seen = IdSet::from_iter(known.iter().copied());
        while let Some(id) = open.pop() {
            if added.is_some_and(|pack| pack.lookup(id.as_bytes()).is_some()) && seen.insert(id) {
                let data = self.read(id, Kind::Commit)?;
                let kind = Kind::Commit;
                let links =
                    commit_links(&data, objects.hash()).ok_or(ReadError::Malformed { id, kind })?;
                self.check_tree(links.tree)?;
                open.extend(links.parents());
            }
        }
        Ok(())
    }

    /// Checks the trees that the tips name, and those of their commits that `known` does not reach.
    pub(super) fn check_unknown(
        &mut self,
        tips: &[ObjectId],
        known: &[ObjectId],
    ) -> Result<(), ConnectivityError> {
        let (mut graph, mut painter) = (Graph::new(self.objects), Painter::default());
        for id in known {
            if let Some(number) = graph.number(id)
                && let (commit, Kind::Commit) = graph.peel_known(number, &mut |_| {})?
            {
                painter.start(&mut graph, commit, Paint::KNOWN)?;
            }
        }
        for id in self.check_tips(tips)? {
            let commit = graph.expect(&id)?;
            painter.start(&mut graph, commit, Paint::WANTED)?;
        }
        for commit in painter.run(&mut graph, self.cancel)? {
            let tree = graph.tree(commit)?;
            self.check_tree(graph.id(tree))?;
        }
        Ok(())
    }

    /// Checks the tips that lead to trees, and returns the commits that the others lead to.
    fn check_tips(&mut self, tips: &[ObjectId]) -> Result<Vec<ObjectId>, ConnectivityError> {
        let mut commits = Vec::new();
        for tip in tips {
            let id = self.objects.peel(tip)?.unwrap_or(*tip);
            match self.objects.header(&id)?.map(|header| header.kind) {
                Some(Kind::Commit) => commits.push(id),
                Some(Kind::Tree) => self.check_tree(id)?,
                _ => {}
            }
        }
        Ok(commits)
    }

    fn check_tree(&mut self, root: ObjectId) -> Result<(), ConnectivityError> {
        if self.count(&root).is_some() {
            return Ok(());
        }
        let mut stack = vec![self.open(root)?];
        while let Some(tree) = stack.last_mut() {
            if tree.paths > MAX_TREE_PATHS {
                return Err(TooManyPaths(root).into());
            }
            match tree.uncounted.last().map(|id| (*id, self.count(id))) {
                Some((_, Some(paths))) => {
                    tree.paths += paths;
                    tree.uncounted.pop();
                }
                Some((id, None)) => stack.push(self.open(id)?),
                None => {
                    self.keep(tree.id, tree.paths);
                    stack.pop();
                }
            }
        }
        Ok(())
    }

    fn count(&self, tree: &ObjectId) -> Option<usize> {
        let own = self.counts.get(tree).copied();
        own.or_else(|| cache().get(tree).copied())
    }

    fn keep(&mut self, tree: ObjectId, paths: usize) {
        self.counts.insert(tree, paths);
        if self.counts.len() <= CACHED_PER_CHECK {
            let mut cache = cache();
            if cache.len() >= CACHED_TREES {
                cache.clear();
            }
            cache.insert(tree, paths);
        }
    }

    fn open(&self, id: ObjectId) -> Result<OpenTree, ReadError> {
        let (kind, mut paths, mut uncounted) = (Kind::Tree, 0, Vec::new());
        for entry in RawEntries::new(&self.read(id, kind)?, self.objects.hash()) {
            let entry = entry.map_err(|_| ReadError::Malformed { id, kind })?;
            paths += 1;
            if entry.kind() == EntryKind::Tree {
                uncounted.push(entry.object_id());
            }
        }
        Ok(OpenTree {
            id,
            paths,
            uncounted,
        })
    }

    fn read(&self, id: ObjectId, kind: Kind) -> Result<Vec<u8>, ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        let data = self.objects.read_kind(&id, kind)?;
        data.ok_or(ReadError::Missing { id, referrer: None })
    }
}

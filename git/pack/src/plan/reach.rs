use std::collections::BinaryHeap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;

use super::Selection;
use super::collect::Found;
use crate::Kind;
use crate::bitmap::Bitmap;
use crate::derived::{Bitmaps, set_bits};
use crate::history::{Graph, NumberMap, NumberSet, OldTree, TreeWalk};
use crate::objects::{Objects, ReadError};
use crate::reachability::Reachable;

/// From so many tips on, whole groups may be among them that have bitmaps together. To look is not for nothing:
/// a repository of a million refs has a thousand groups.
const MANY_TIPS: usize = 64;

/// What the wants reach and the haves do not, whatever the filter, found with the help of bitmaps:
/// only what is newer than those is walked over. Nothing where there are none, or where the
/// client's history is cut off, which no bitmap knows of.
pub(super) fn reach_by_bitmaps(
    objects: &Objects,
    selection: &Selection,
    cancel: &AtomicBool,
) -> Result<Option<Found>, ReadError> {
    let mut graph = Graph::new(objects);
    let Some(known) = known_by_bitmaps(&mut graph, selection, cancel)? else {
        return Ok(None);
    };
    let Some(bitmaps) = objects.bitmaps() else {
        return Ok(None);
    };
    let mut selected = Reach::new(&mut graph, bitmaps, cancel).run(&selection.wants)?;
    selected.subtract(&known);
    for (tag, peeled) in &selection.include_tags {
        let target = graph.number(peeled);
        if let Some(number) = graph.number(tag)
            && target.is_some_and(|target| selected.contains(target))
        {
            graph.peel(number, &mut |tag| {
                if !known.contains(tag) {
                    selected.insert(tag);
                }
            })?;
        }
    }
    let loose = selected.range(objects.packed_objects()..u32::MAX);
    let loose = loose.map(|number| graph.id(number)).collect();
    Ok(Some(Found {
        reachable: Reachable::Some(Arc::new(selected)),
        loose,
        known,
        versions: NumberMap::default(),
        updates: Vec::new(),
    }))
}

/// What the haves reach, found in the same way, and nothing in the same cases, or if not all of it is
/// here: somebody has pushed from a shallow clone, and only in part.
pub(super) fn known_by_bitmaps<'a>(
    graph: &mut Graph<'a>,
    selection: &Selection,
    cancel: &'a AtomicBool,
) -> Result<Option<Bitmap>, ReadError> {
    let cut = [
        &selection.shallow,
        &selection.boundary,
        &selection.deepen_unshallow,
    ];
    let objects = graph.objects();
    let bitmaps = objects.bitmaps();
    let Some(bitmaps) = bitmaps.filter(|_| cut.iter().all(|commits| commits.is_empty())) else {
        return Ok(None);
    };
    let is_here = |id: &&ObjectId| objects.contains(id);
    let haves: Vec<ObjectId> = selection.haves.iter().filter(is_here).copied().collect();
    match Reach::new(graph, bitmaps, cancel).run(&haves) {
        Err(ReadError::Missing { .. }) => Ok(None),
        known => known.map(Some),
    }
}

/// Finds all that some objects reach.
struct Reach<'g, 'a> {
    graph: &'g mut Graph<'a>,
    bitmaps: &'a Bitmaps,
    cancel: &'a AtomicBool,
    /// A bit for each object known to be reached.
    words: Vec<u64>,
    /// Commits by time, newest first: what a newer one's bitmap has, an older one's need not add.
    open: BinaryHeap<(i64, u32)>,
    /// Commits that are newer than all bitmaps.
    walked: Vec<u32>,
    seen: NumberSet,
}

impl<'g, 'a> Reach<'g, 'a> {
    fn new(graph: &'g mut Graph<'a>, bitmaps: &'a Bitmaps, cancel: &'a AtomicBool) -> Self {
        Self {
            graph,
            bitmaps,
            cancel,
            words: vec![0; bitmaps.words()],
            open: BinaryHeap::new(),
            walked: Vec::new(),
            seen: NumberSet::default(),
        }
    }

    fn run(mut self, tips: &[ObjectId]) -> Result<Bitmap, ReadError> {
        let (mut single, mut trees) = (Vec::new(), Vec::new());
        for tip in tips {
            let number = self.graph.expect(tip)?;
            let (peeled, kind) = self.graph.peel(number, &mut |tag| single.push(tag))?;
            match kind {
                Kind::Commit => self.push(peeled)?,
                Kind::Tree => trees.push(peeled),
                Kind::Blob | Kind::Tag => single.push(peeled),
            }
        }
        self.groups();
        while let Some((_, commit)) = self.open.pop() {
            self.commit(commit)?;
        }
        let mut reached = Bitmap::with_capacity(self.graph.objects().packed_objects());
        for bit in set_bits(&self.words) {
            reached.insert(self.bitmaps.number(bit));
        }
        let mut walk = TreeWalk::new(self.graph.objects().packed_objects(), self.cancel);
        walk.known = reached;
        for number in single {
            walk.select(number);
        }
        for commit in std::mem::take(&mut self.walked) {
            walk.select(commit);
            let tree = self.graph.tree(commit)?;
            let parents = self.parents(commit)?;
            walk.visit(self.graph, tree, parents)?;
        }
        for tree in trees {
            walk.visit(self.graph, tree, Vec::new())?;
        }
        let TreeWalk {
            known: mut reached,
            selected,
            ..
        } = walk;
        reached.add(&selected);
        Ok(reached)
    }

    /// Takes what groups of tips reach from their bitmaps.
    fn groups(&mut self) {
        if self.open.len() < MANY_TIPS {
            return;
        }
        let mut roots = vec![0u64; self.words.len()];
        for bit in self
            .open
            .iter()
            .filter_map(|(_, tip)| self.bitmaps.bit(*tip))
        {
            roots[bit as usize / 64] |= 1 << (bit % 64);
        }
        if let Err(damage) = self.bitmaps.add_merges(&roots, &mut self.words) {
            tracing::warn!(%damage, "skipping damaged pseudo-merge bitmaps");
        }
    }

    /// The trees of a commit's parents, which are reached with all below, now or soon: only what
    /// differs from them is looked at.
    fn parents(&mut self, commit: u32) -> Result<Vec<OldTree>, ReadError> {
        let node = self.graph.commit(commit)?;
        let mut trees = Vec::new();
        for at in 0..Graph::parent_count(&node) {
            let parent = self.graph.expect_parent(commit, &node, at)?;
            let tree = self.graph.tree(parent)?;
            trees.push(OldTree { tree, known: false });
        }
        Ok(trees)
    }

    fn push(&mut self, commit: u32) -> Result<(), ReadError> {
        if self.seen.insert(commit) {
            self.open.push((self.graph.commit(commit)?.time, commit));
        }
        Ok(())
    }

    fn commit(&mut self, commit: u32) -> Result<(), ReadError> {
        if self.cancel.load(Ordering::Relaxed) {
            return Err(ReadError::Cancelled);
        }
        if let Some(bit) = self.bitmaps.bit(commit) {
            if self.words[bit as usize / 64] & 1 << (bit % 64) != 0 {
                return Ok(());
            }
            match self.bitmaps.reached_from(bit) {
                Some(Ok(more)) => {
                    self.words
                        .iter_mut()
                        .zip(&more)
                        .for_each(|(word, other)| *word |= other);
                    return Ok(());
                }
                Some(Err(damage)) => tracing::warn!(%damage, "skipping a damaged bitmap"),
                None => {}
            }
        }
        self.walked.push(commit);
        let node = self.graph.commit(commit)?;
        for at in 0..Graph::parent_count(&node) {
            let parent = self.graph.expect_parent(commit, &node, at)?;
            self.push(parent)?;
        }
        Ok(())
    }
}

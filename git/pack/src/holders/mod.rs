//! Searches over all packed objects of a repository, reachable or not, as a purge needs them.
//!
//! Each search takes time linear in the repository's size. None uses a derived file, since those
//! cover only reachable objects.

mod blobs;
mod graph;

use std::collections::HashSet;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;

pub use blobs::{blobs_at_path, read_small_blobs};
pub(crate) use graph::ObjectGraph;

use crate::Kind;
use crate::bitmap::Bitmap;
use crate::objects::{Objects, ReadError};

/// The objects that must be dropped to remove some selected ones.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Holders {
    /// The named objects that are not present, sorted.
    pub missing: Vec<ObjectId>,
    /// The commits and tags that are selected or reach a selected object.
    pub commits: HashSet<ObjectId>,
    /// The blobs that are selected or that only `commits` have, and the selected trees that dropping
    /// `commits` would not cover.
    pub blobs: HashSet<ObjectId>,
    /// The tips that are selected or reach a selected object.
    pub tips: HashSet<ObjectId>,
}

impl Holders {
    /// Finds the holders of the named objects. `tips` are the targets of all refs.
    ///
    /// # Errors
    ///
    /// An object is unreadable, or the search is cancelled.
    pub fn of(
        objects: &Objects,
        tips: &[ObjectId],
        named: &[ObjectId],
        cancel: &AtomicBool,
    ) -> Result<Self, ReadError> {
        let mut graph = ObjectGraph::new(objects, &[], cancel);
        let mut found = Self::default();
        let missing = named.iter().filter(|id| graph.number(id).is_none());
        found.missing.extend(missing);
        found.missing.sort_unstable();
        found.missing.dedup();
        let named = graph.numbers_of(named);
        if named.count() == 0 {
            return Ok(found);
        }
        let holders = graph.holders(&named, Bitmap::default())?;
        let is_holder = |id: &&ObjectId| graph.number(id).is_some_and(|it| holders.contains(it));
        found.tips.extend(tips.iter().filter(is_holder));
        let (mut kept, tips) = (Bitmap::default(), graph.numbers_of(tips));
        for number in graph.numbers().filter(|it| !holders.contains(*it)) {
            if tips.contains(number) || graph.is_history(number)? {
                graph.mark_with(number, &mut kept, &mut |_| {})?;
            }
        }
        let mut dropped = kept.clone();
        graph.mark(&holders, &mut dropped)?;
        dropped.subtract(&kept);
        found.add(&graph, &dropped, &named)?;
        Ok(found)
    }

    /// Finds everything that the tips do not reach.
    ///
    /// # Errors
    ///
    /// An object is unreadable, or the search is cancelled.
    pub fn of_unreachable(
        objects: &Objects,
        tips: &[ObjectId],
        cancel: &AtomicBool,
    ) -> Result<Self, ReadError> {
        let mut graph = ObjectGraph::new(objects, &[], cancel);
        let (mut marked, tips) = (Bitmap::default(), graph.numbers_of(tips));
        graph.mark(&tips, &mut marked)?;
        let unreachable: Bitmap = graph.numbers().filter(|it| !marked.contains(*it)).collect();
        for number in unreachable.range(0..u32::MAX) {
            if graph.is_history(number)? {
                graph.mark_with(number, &mut marked, &mut |_| {})?;
            }
        }
        let mut strays = unreachable.clone();
        strays.subtract(&marked);
        let mut found = Self::default();
        found.add(&graph, &unreachable, &strays)?;
        Ok(found)
    }

    /// Adds dropped objects by kind, but of the trees only those in `listed_trees`.
    fn add(
        &mut self,
        graph: &ObjectGraph<'_>,
        dropped: &Bitmap,
        listed_trees: &Bitmap,
    ) -> Result<(), ReadError> {
        for number in dropped.range(0..u32::MAX) {
            let set = match graph.kind(number)? {
                Kind::Commit | Kind::Tag => &mut self.commits,
                Kind::Tree if !listed_trees.contains(number) => continue,
                Kind::Tree | Kind::Blob => &mut self.blobs,
            };
            set.insert(graph.id(number));
        }
        Ok(())
    }
}

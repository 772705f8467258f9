//! The walk behind a log: history simplification, and following a file across renames.
//!
//! Each line of ancestry carries its own name for the file, so commits that a branch made under the
//! old name are found even if they are newer than the rename. Copies are not followed.

use std::collections::HashSet;
use std::sync::atomic::AtomicBool;

use git_id::ObjectId;
use git_pack::{ChangedPath, History, Links, Objects, ReadError};

use super::log::Seen;
use super::{ByTime, LogOptions};
use crate::cancel;
use crate::diff::rename_source;
use crate::limits::RENAME_SEARCHES;
use crate::mode::Mode;

/// A commit of the log. Names are indexes for [`LogWalk::name`].
pub(super) struct Step {
    pub(super) commit: ObjectId,
    pub(super) name: usize,
    /// Whether the commit has the path, and has not deleted it.
    pub(super) exists: bool,
    pub(super) renamed_from: Option<usize>,
}

/// The mode and the object at a path.
type Entry = Option<(u32, ObjectId)>;

/// The result of comparing a commit with its parents at a path.
enum Comparison {
    /// This parent has the same entry.
    Same(ObjectId),
    /// The commit's entry, and the differing entry of each parent.
    Changed(Entry, Vec<Entry>),
}

pub(super) struct LogWalk<'a> {
    objects: &'a Objects,
    options: &'a LogOptions,
    cancel: &'a AtomicBool,
    history: History<'a>,
    /// The requested path, and then the earlier names that were found.
    names: Vec<(Vec<u8>, ChangedPath)>,
    queue: ByTime<(ObjectId, usize, Links)>,
    /// The commits that were queued, for each name.
    seen: Vec<Seen>,
    /// The commits at which [`LogOptions::not`] ends the walk.
    boundary: Seen,
    /// The commits that were returned, since one can be reached under several names.
    returned: Seen,
    rename_searches: usize,
}

impl<'a> LogWalk<'a> {
    pub(super) fn new(
        objects: &'a Objects,
        tip: &ObjectId,
        options: &'a LogOptions,
        cancel: &'a AtomicBool,
    ) -> Result<Self, ReadError> {
        let mut history = History::new(objects);
        let boundary = super::compare::boundary(&mut history, tip, &options.not, cancel)?;
        let mut walk = Self {
            objects,
            options,
            cancel,
            history,
            names: Vec::new(),
            queue: ByTime::default(),
            seen: Vec::new(),
            boundary,
            returned: HashSet::new(),
            rename_searches: 0,
        };
        let name = walk.add_name(options.path.clone());
        walk.enqueue(*tip, name)?;
        Ok(walk)
    }

    pub(super) fn name(&self, name: usize) -> &[u8] {
        &self.names[name].0
    }

    /// Returns whether a rename may have been missed because of [`RENAME_SEARCHES`].
    pub(super) fn is_incomplete(&self) -> bool {
        self.rename_searches > RENAME_SEARCHES
    }

    /// Returns the next commit of the log.
    pub(super) fn next(&mut self) -> Result<Option<Step>, ReadError> {
        while let Some((commit, name, links)) = self.queue.pop() {
            cancel::check(self.cancel)?;
            let options = self.options;
            if let Some(step) = self.visit(commit, name, &links)?
                && options.since.is_none_or(|since| links.time >= since)
                && options.until.is_none_or(|until| links.time <= until)
                && (!options.follow || self.returned.insert(commit))
            {
                return Ok(Some(step));
            }
        }
        Ok(None)
    }

    /// Queues a commit's relevant parents, and returns the commit if it has changed the path.
    fn visit(
        &mut self,
        commit: ObjectId,
        name: usize,
        links: &Links,
    ) -> Result<Option<Step>, ReadError> {
        let mut step = Step {
            commit,
            name,
            exists: true,
            renamed_from: None,
        };
        if self.name(name).is_empty() {
            // Every commit counts, even one that changed nothing.
            for parent in &links.parents {
                self.enqueue(*parent, name)?;
            }
            return Ok(Some(step));
        }
        let (entry, before) = match self.compare(&commit, name, links)? {
            Comparison::Same(parent) => return self.enqueue(parent, name).map(|()| None),
            Comparison::Changed(entry, before) => (entry, before),
        };
        step.exists = entry.is_some();
        let is_file = entry.is_some_and(|(mode, _)| Mode::of(mode) != Mode::Directory);
        let is_new = before.iter().all(Option::is_none);
        for (parent, before) in links.parents.iter().zip(before) {
            let old_name = match self.options.follow && is_file && before.is_none() {
                true => self.find_old_name(parent, &links.tree, name)?,
                false => None,
            };
            step.renamed_from = step.renamed_from.or(old_name.filter(|_| is_new));
            self.enqueue(*parent, old_name.unwrap_or(name))?;
        }
        Ok((step.exists || !links.parents.is_empty()).then_some(step))
    }

    fn compare(
        &mut self,
        commit: &ObjectId,
        name: usize,
        links: &Links,
    ) -> Result<Comparison, ReadError> {
        let (objects, (path, key)) = (self.objects, &self.names[name]);
        if let Some(parent) = links.parents.first()
            && let Some(filter) = objects.changed_paths(commit)
            && !filter.may_contain(key)
        {
            return Ok(Comparison::Same(*parent));
        }
        let entry_in = |tree: &ObjectId| {
            let entry = objects.entry_at_path(tree, path)?;
            Ok::<_, ReadError>(entry.map(|entry| (entry.mode, entry.id)))
        };
        let (entry, mut before) = (entry_in(&links.tree)?, Vec::new());
        for parent in &links.parents {
            let old = match self.history.links(parent)?.tree {
                tree if tree == links.tree => entry,
                tree => entry_in(&tree)?,
            };
            if old == entry {
                return Ok(Comparison::Same(*parent));
            }
            before.push(old);
        }
        Ok(Comparison::Changed(entry, before))
    }

    /// Finds the file of a parent that was renamed to `name` in `tree`.
    fn find_old_name(
        &mut self,
        parent: &ObjectId,
        tree: &ObjectId,
        name: usize,
    ) -> Result<Option<usize>, ReadError> {
        self.rename_searches += 1;
        if self.is_incomplete() {
            return Ok(None);
        }
        let old_tree = self.history.links(parent)?.tree;
        let source = rename_source(self.objects, &old_tree, tree, self.name(name), self.cancel)?;
        Ok(source.map(|source| self.add_name(source.path)))
    }

    fn add_name(&mut self, path: Vec<u8>) -> usize {
        let known = self.names.iter().position(|(known, _)| *known == path);
        known.unwrap_or_else(|| {
            let key = ChangedPath::new(&path);
            self.names.push((path, key));
            self.seen.push(HashSet::new());
            self.names.len() - 1
        })
    }

    fn enqueue(&mut self, commit: ObjectId, name: usize) -> Result<(), ReadError> {
        if !self.boundary.contains(&commit) && self.seen[name].insert(commit) {
            let links = self.history.links(&commit)?;
            self.queue.push(links.time, (commit, name, links));
        }
        Ok(())
    }
}

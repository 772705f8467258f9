//! What is new in a push: its commits, and the files that each of them changes. All functions block.

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};

use git_id::ObjectId;
use git_pack::{Links, Objects, OpenError, ReadError, TreeLimit};
use git_serve::{RefCommand, RefSnapshot};
use git_services::{FileChange, visit_own_changes};

use super::new_history::{NewHistory, check_cancel, peel_commit};
use crate::limits::SHARED_CHANGE_BYTES;

/// The commits that some tips reach and earlier refs do not. Wrong clocks can add known commits to
/// them, but never hide a new one.
#[derive(boxed::ThreadSafe)]
pub struct NewCommits {
    objects: Objects,
    commits: Vec<NewCommit>,
    indexes: HashMap<ObjectId, usize>,
    tips: Vec<Option<ObjectId>>,
    has_stored: bool,
    /// The size of all commits' `changes`.
    shared_bytes: AtomicUsize,
}

/// One of [`NewCommits`].
#[derive(Debug)]
pub struct NewCommit {
    /// Its position in [`NewCommits::commits`].
    pub index: usize,
    /// Its id.
    pub id: ObjectId,
    /// Its tree.
    pub tree: ObjectId,
    /// Its parents, new or not.
    pub parents: Vec<ObjectId>,
    /// Its changes, if they were all visited and fit into [`SHARED_CHANGE_BYTES`].
    changes: Mutex<Option<Box<[FileChange]>>>,
}

/// An error while finding or examining new commits.
#[derive(Debug, thiserror::Error)]
pub enum NewCommitsError {
    /// The push has more of something than a check holds in memory.
    #[error("cannot check more than {limit} {what} at once; push the history in parts")]
    TooMany {
        /// The limit.
        limit: usize,
        /// What is counted, in the plural.
        what: &'static str,
    },
    /// Trees exceed a limit.
    #[error(transparent)]
    TooLarge(TreeLimit),
    /// The pushed pack could not be opened.
    #[error("open the pushed pack")]
    Open(#[from] OpenError),
    /// An object could not be read.
    #[error("read the new commits")]
    Read(#[source] ReadError),
}

impl From<ReadError> for NewCommitsError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::TooLarge(limit) => Self::TooLarge(limit),
            error => Self::Read(error),
        }
    }
}

impl NewCommitsError {
    /// Returns whether a limit was exceeded, so that a retry does not help.
    pub fn is_excess(&self) -> bool {
        matches!(self, Self::TooMany { .. } | Self::TooLarge(_))
    }
}

impl NewCommits {
    /// Finds what `tips` reach and `known` does not. Both may have tags. Each tip counts as an update.
    ///
    /// A known id that is gone is ignored. A tip that is gone is an error.
    pub fn between(
        objects: Objects,
        tips: &[ObjectId],
        known: &[ObjectId],
        cancel: &AtomicBool,
    ) -> Result<Self, NewCommitsError> {
        let tips = tips.iter().map(|id| peel_commit(&objects, id));
        let tips = tips.collect::<Result<Vec<_>, _>>()?;
        let mut history = NewHistory::new(&objects, cancel);
        history.add_range(tips.iter().flatten().copied().collect(), known.to_vec())?;
        let found = history.finish();
        Ok(Self::new(objects, tips, found))
    }

    /// Finds what updates add to `refs`. `objects` are the `stored` ones with the pushed pack.
    pub(super) fn of_push(
        objects: Objects,
        stored: &Objects,
        refs: &RefSnapshot,
        updates: &[RefCommand],
        cancel: &AtomicBool,
    ) -> Result<Self, NewCommitsError> {
        let tips = updates.iter().map(|it| peel_commit(&objects, &it.new));
        let tips = tips.collect::<Result<Vec<_>, _>>()?;
        let mut history = NewHistory::new(&objects, cancel);
        history.add_updates(stored, refs, updates, &tips)?;
        let found = history.finish();
        Ok(Self::new(objects, tips, found))
    }

    /// Puts the commits in order, parents first.
    fn new(
        objects: Objects,
        tips: Vec<Option<ObjectId>>,
        (mut found, has_stored): (HashMap<ObjectId, Links>, bool),
    ) -> Self {
        let mut commits = Vec::with_capacity(found.len());
        let mut indexes = HashMap::with_capacity(found.len());
        // A commit is opened first, and comes up again with its links once its parents are done.
        let starts = tips.iter().rev().flatten();
        let mut open: Vec<(ObjectId, Option<Links>)> = starts.map(|id| (*id, None)).collect();
        while let Some((id, links)) = open.pop() {
            if let Some(Links { tree, parents, .. }) = links {
                let (index, changes) = (commits.len(), Mutex::default());
                indexes.insert(id, index);
                commits.push(NewCommit {
                    index,
                    id,
                    tree,
                    parents,
                    changes,
                });
            } else if let Some(links) = found.remove(&id) {
                let parents = links.parents.clone();
                open.push((id, Some(links)));
                open.extend(parents.into_iter().rev().map(|parent| (parent, None)));
            }
        }
        Self {
            objects,
            commits,
            indexes,
            tips,
            has_stored,
            shared_bytes: AtomicUsize::new(0),
        }
    }

    /// Returns the objects, with the pushed ones.
    pub fn objects(&self) -> &Objects {
        &self.objects
    }

    /// Returns the new commits of all updates, each once and after its parents.
    pub fn commits(&self) -> &[NewCommit] {
        &self.commits
    }

    /// Returns the commit that each update leads to, new or not. A deletion has none, and neither has
    /// a ref to a tree or a blob.
    pub fn tips(&self) -> &[Option<ObjectId>] {
        &self.tips
    }

    /// Returns whether any of the commits was stored before, so that the pushed pack may lack its files.
    pub fn has_stored(&self) -> bool {
        self.has_stored
    }

    /// Returns the new commits of one update, each after its parents. For all updates, use
    /// [`Self::find_per_update`].
    pub fn of_update(&self, update: usize) -> Vec<&NewCommit> {
        let tip = self.tips.get(update).copied().flatten();
        let (mut open, mut seen, mut commits) = (Vec::from_iter(tip), HashSet::new(), Vec::new());
        while let Some(id) = open.pop() {
            if let Some(&index) = self.indexes.get(&id)
                && seen.insert(index)
            {
                let commit = &self.commits[index];
                open.extend_from_slice(&commit.parents);
                commits.push(commit);
            }
        }
        commits.sort_unstable_by_key(|commit| commit.index);
        commits
    }

    /// Returns for each update what `find` reports for the earliest of its new commits. `find` sees a
    /// commit at most once, however many updates share it, and not at all after a report for an ancestor.
    pub fn find_per_update<T: Clone>(
        &self,
        cancel: &AtomicBool,
        mut find: impl FnMut(&NewCommit) -> Result<Option<T>, ReadError>,
    ) -> Result<Vec<Option<T>>, ReadError> {
        // For each commit, the position in `reports` of its own or an ancestor's.
        let (mut marks, mut reports) = (Vec::<Option<usize>>::new(), Vec::new());
        for commit in &self.commits {
            check_cancel(cancel)?;
            let parents = commit.parents.iter().filter_map(|id| self.indexes.get(id));
            let mut mark = parents.filter_map(|index| marks[*index]).min();
            if mark.is_none()
                && let Some(report) = find(commit)?
            {
                mark = Some(reports.len());
                reports.push(report);
            }
            marks.push(mark);
        }
        let report = |tip: &Option<ObjectId>| {
            let mark = marks[*self.indexes.get(tip.as_ref()?)?]?;
            Some(T::clone(&reports[mark]))
        };
        Ok(self.tips.iter().map(report).collect())
    }

    /// Calls `visit` for each file of a commit that differs from all its parents, until it breaks. A renamed
    /// file is a deleted and an added one. `visit` must not call this function.
    pub fn visit_changes(
        &self,
        commit: &NewCommit,
        cancel: &AtomicBool,
        visit: &mut dyn FnMut(&FileChange) -> Result<ControlFlow<()>, ReadError>,
    ) -> Result<(), ReadError> {
        // A concurrent check waits here for the result.
        let mut shared = commit
            .changes
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(changes) = shared.as_deref() {
            for change in changes {
                check_cancel(cancel)?;
                if visit(change)?.is_break() {
                    break;
                }
            }
            return Ok(());
        }
        let parents = commit.parents.iter().map(|id| self.tree_of(id));
        let parents = parents.collect::<Result<Vec<_>, _>>()?;
        let (mut kept, mut bytes) = (Some(Vec::new()), 0);
        let room = SHARED_CHANGE_BYTES.saturating_sub(self.shared_bytes.load(Ordering::Relaxed));
        visit_own_changes(&self.objects, &parents, &commit.tree, cancel, &mut |it| {
            let flow = visit(&it)?;
            bytes += size_of::<FileChange>() + 2 * it.path().len();
            if flow.is_break() || bytes > room {
                kept = None;
            } else if let Some(kept) = &mut kept {
                kept.push(it);
            }
            Ok(flow)
        })?;
        if let Some(kept) = kept {
            self.shared_bytes.fetch_add(bytes, Ordering::Relaxed);
            *shared = Some(kept.into_boxed_slice());
        }
        Ok(())
    }

    /// Returns what `find` reports for the first change of a commit for which it reports anything.
    pub fn find_change<T>(
        &self,
        commit: &NewCommit,
        cancel: &AtomicBool,
        mut find: impl FnMut(&FileChange) -> Result<Option<T>, ReadError>,
    ) -> Result<Option<T>, ReadError> {
        let mut report = None;
        self.visit_changes(commit, cancel, &mut |change| {
            report = find(change)?;
            Ok(match report.is_some() {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            })
        })?;
        Ok(report)
    }

    /// Returns the tree of any commit.
    pub fn tree_of(&self, commit: &ObjectId) -> Result<ObjectId, ReadError> {
        if let Some(index) = self.indexes.get(commit) {
            return Ok(self.commits[*index].tree);
        }
        let tree = self.objects.commit(commit)?.map(|it| it.tree);
        tree.ok_or(ReadError::Missing {
            id: *commit,
            referrer: None,
        })
    }
}

impl fmt::Debug for NewCommits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NewCommits")
            .field("commits", &self.commits.len())
            .finish_non_exhaustive()
    }
}

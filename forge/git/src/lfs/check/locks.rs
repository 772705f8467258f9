//! Refusing changes to files that another user has locked.
//!
//! An update is refused if a new commit changes such a file, and the ref ends with another version of it than it had.
//! So a rebase passes, and so does a merge that takes the file from one of its parents.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::AtomicBool;

use domain::lfs::LockFilter;
use domain::{DbError, Forge};
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_serve::RefSnapshot;
use git_store::{CheckError, IncomingPush, NewCommits, PushOrigin, is_checked_ref};

use super::{Refusals, show_commit, show_path};

/// The number of locks that are read at a time.
const LOCK_PAGE: u32 = 1000;

/// The name of the holder of each locked path.
type Locks = HashMap<Vec<u8>, String>;

/// A commit, and a locked path that it changes.
type Change = (ObjectId, Vec<u8>);

#[boxed::future]
pub(super) async fn refusals(
    forge: &Forge,
    push: &IncomingPush<'_>,
) -> Result<Refusals, CheckError> {
    let locks = foreign_locks(forge, push).await?;
    if locks.is_empty() {
        return Ok(vec![None; push.updates.len()]);
    }
    let (refs, is_merge) = (push.refs_before().await?, push.origin == PushOrigin::Merge);
    let names = Vec::from_iter(push.updates.iter().map(|it| it.name.clone()));
    // The server's own commit is dropped with the refusal, so there is none to name or repair.
    let is_own_commit = is_merge || push.edited.has_changes;
    let read = push.read_new_commits(move |new, cancel| {
        let search = Search {
            new,
            locks: &locks,
            refs: &refs,
            is_merge,
            cancel,
        };
        let describe = |(commit, path): Change| {
            let (owner, path, commit) = (&locks[&path], show_path(&path), show_commit(&commit));
            match is_own_commit {
                true => format!("{path} is locked by {owner}; ask them to run git lfs unlock"),
                false => format!(
                    "{path} is locked by {owner}, and commit {commit} changes it; undo that change, or ask them to \
                     run git lfs unlock"
                ),
            }
        };
        let changes = search.run(&names)?;
        Ok(Vec::from_iter(changes.into_iter().map(|it| it.map(describe))))
    });
    read.await
}

async fn foreign_locks(forge: &Forge, push: &IncomingPush<'_>) -> Result<Locks, DbError> {
    let (mut foreign, mut filter) = (Locks::new(), LockFilter::default());
    if push.is_preview() {
        return Ok(foreign);
    }
    loop {
        let locks = forge.lfs.locks(push.repository.key, &filter, LOCK_PAGE);
        let mut locks = locks.await?;
        filter.after = locks.get(LOCK_PAGE as usize - 1).map(|last| last.id);
        locks.retain(|lock| Some(lock.owner) != push.actor.account());
        foreign.extend(
            locks
                .into_iter()
                .map(|it| (it.path.into_bytes(), it.owner_name)),
        );
        if filter.after.is_none() {
            return Ok(foreign);
        }
    }
}

/// A search for changes to locked files. It blocks.
struct Search<'a> {
    new: &'a NewCommits,
    locks: &'a Locks,
    refs: &'a RefSnapshot,
    is_merge: bool,
    cancel: &'a AtomicBool,
}

impl Search<'_> {
    /// Returns a forbidden change for each of the updated refs that has one.
    fn run(&self, names: &[RefName]) -> Result<Vec<Option<Change>>, ReadError> {
        let mut found = self.new.find_per_update(self.cancel, |commit| {
            self.new.find_change(commit, self.cancel, |change| {
                let is_locked = self.locks.contains_key(change.path());
                Ok(is_locked.then(|| (commit.id, change.path().to_vec())))
            })
        })?;
        for (update, (first, name)) in found.iter_mut().zip(names).enumerate() {
            if let Some((_, path)) = first.as_ref()
                && self.is_accepted(update, name, path)?
            {
                *first = self.find_other(update, name)?;
            }
        }
        Ok(found)
    }

    /// Searches all commits of an update whose first change is accepted.
    fn find_other(&self, update: usize, name: &RefName) -> Result<Option<Change>, ReadError> {
        let mut seen = HashSet::new();
        for commit in self.new.of_update(update) {
            let found = self.new.find_change(commit, self.cancel, |change| {
                let path = change.path();
                let is_forbidden = self.locks.contains_key(path)
                    && seen.insert(path.to_vec())
                    && !self.is_accepted(update, name, path)?;
                Ok(is_forbidden.then(|| (commit.id, path.to_vec())))
            })?;
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Returns whether an update ends with the file as the ref had it, or a new ref as the default branch has it.
    /// The merge of a pull request may also take it from any branch, where it has passed this check. That does not
    /// hold for a deletion, because an unrelated branch may never have had the file.
    fn is_accepted(&self, update: usize, name: &RefName, path: &[u8]) -> Result<bool, ReadError> {
        let Some(tip) = self.new.tips()[update] else {
            return Ok(true);
        };
        let version = self.version(&tip, path)?;
        let own = self
            .refs
            .get(name)
            .filter(|it| it.name.as_branch().is_some());
        let branches = self.refs.beginning_with("refs/heads/").iter();
        let sources = (self.is_merge && version.is_some()).then_some(branches);
        let sources = sources
            .into_iter()
            .flatten()
            .filter(|it| is_checked_ref(&it.name));
        let before = own.map(|it| it.id).or(self.refs.head_id());
        for commit in before.into_iter().chain(sources.map(|it| it.id)) {
            if self.version(&commit, path)? == version {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn version(
        &self,
        commit: &ObjectId,
        path: &[u8],
    ) -> Result<Option<(u32, ObjectId)>, ReadError> {
        let tree = self.new.tree_of(commit)?;
        let entry = self.new.objects().entry_at_path(&tree, path)?;
        Ok(entry.map(|it| (it.mode, it.id)))
    }
}

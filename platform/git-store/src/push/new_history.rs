//! Finding the commits that a push adds.
//!
//! A commit that the repository does not store is new without any comparison. Most pushes end on the
//! value of a ref, and so read no other commit, however many refs there are.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::{ObjectId, RefName};
use git_pack::{History, Kind, Links, Objects, ReadError};
use git_serve::{RefCommand, RefSnapshot, Reference};
use git_services::Range;

use super::new_commits::NewCommitsError;
use crate::limits::NEW_COMMITS;

/// The branches of merge queues, which the server builds from pull requests that are not merged yet.
const QUEUE_BRANCHES: &str = "gh-readonly-queue/";

const TOO_MANY: NewCommitsError = NewCommitsError::TooMany {
    limit: NEW_COMMITS,
    what: "new commits",
};

/// Returns whether the history of a ref counts as checked: that of a branch or a tag. Other refs, such as
/// `refs/pull/*`, can hold anybody's commits.
pub fn is_checked_ref(name: &RefName) -> bool {
    let branch = name.as_branch();
    name.as_tag().is_some() || branch.is_some_and(|it| !it.starts_with(QUEUE_BRANCHES))
}

/// The new commits that were found so far.
pub(super) struct NewHistory<'a> {
    objects: &'a Objects,
    cancel: &'a AtomicBool,
    history: History<'a>,
    found: HashMap<ObjectId, Links>,
    has_stored: bool,
}

impl<'a> NewHistory<'a> {
    pub(super) fn new(objects: &'a Objects, cancel: &'a AtomicBool) -> Self {
        Self {
            objects,
            cancel,
            history: History::new(objects),
            found: HashMap::new(),
            has_stored: false,
        }
    }

    /// Returns the commits, and whether any of them was stored before.
    pub(super) fn finish(self) -> (HashMap<ObjectId, Links>, bool) {
        (self.found, self.has_stored)
    }

    /// Adds the new commits of updates, which lead to `tips`. Branches and tags are compared with the
    /// checked refs, and other refs with all.
    pub(super) fn add_updates(
        &mut self,
        stored: &Objects,
        refs: &RefSnapshot,
        updates: &[RefCommand],
        tips: &[Option<ObjectId>],
    ) -> Result<(), NewCommitsError> {
        let is_visible = |name: &RefName| name.as_branch().or(name.as_tag()).is_some();
        let target = |it: &Reference| it.peeled.unwrap_or(it.id);
        for visible in [true, false] {
            let is_known = |it: &&Reference| !visible || is_checked_ref(&it.name);
            let group = updates.iter().zip(tips);
            let group = group.filter(|(update, _)| is_visible(&update.name) == visible);
            let starts = group.clone().filter_map(|(_, tip)| *tip).collect();
            let mut bases = self.add_brought(stored, starts)?;
            // The old value in an update is only the client's claim.
            let names = group.map(|(it, _)| &it.name).chain(refs.head_target());
            let near = names.filter_map(|name| refs.get(name)).filter(is_known);
            let near = Vec::from_iter(near.map(target));
            let all = || refs.refs().iter().filter(is_known).map(target);
            for known in near.iter().copied().chain(all()) {
                if bases.is_empty() {
                    break;
                }
                bases.remove(&known);
            }
            if bases.is_empty() {
                continue;
            }
            let range = Range {
                tips: bases.into_iter().collect(),
                known: near,
            };
            let (commits, rest) = range.list(self.objects, 1, self.cancel)?;
            if !commits.is_empty() || !rest.is_empty() {
                self.add_range(range.tips, all().collect())?;
            }
        }
        Ok(())
    }

    /// Adds the commits that `tips` reach and `known` does not.
    pub(super) fn add_range(
        &mut self,
        tips: Vec<ObjectId>,
        known: Vec<ObjectId>,
    ) -> Result<(), NewCommitsError> {
        let range = Range { tips, known };
        let (commits, rest) = range.list(self.objects, NEW_COMMITS, self.cancel)?;
        if !rest.is_empty() {
            return Err(TOO_MANY);
        }
        for (id, _) in commits {
            self.has_stored = true;
            self.add(id)?;
        }
        Ok(())
    }

    /// Adds the commits that are not stored, from `open` on. Returns the stored ones that they build on.
    fn add_brought(
        &mut self,
        stored: &Objects,
        mut open: Vec<ObjectId>,
    ) -> Result<HashSet<ObjectId>, NewCommitsError> {
        let mut bases = HashSet::new();
        while let Some(id) = open.pop() {
            if self.found.contains_key(&id) {
                continue;
            }
            if stored.contains(&id) {
                bases.insert(id);
            } else {
                open.extend_from_slice(&self.add(id)?.parents);
            }
        }
        Ok(bases)
    }

    fn add(&mut self, id: ObjectId) -> Result<&Links, NewCommitsError> {
        check_cancel(self.cancel)?;
        if self.found.len() >= NEW_COMMITS {
            return Err(TOO_MANY);
        }
        let links = self.history.links(&id)?;
        Ok(self.found.entry(id).or_insert(links))
    }
}

/// Returns the commit that the value of a ref leads to; `None` for the null id, a tree or a blob.
pub(super) fn peel_commit(objects: &Objects, id: &ObjectId) -> Result<Option<ObjectId>, ReadError> {
    if id.is_null() {
        return Ok(None);
    }
    let id = objects.peel(id)?.unwrap_or(*id);
    let header = objects.header(&id)?;
    let header = header.ok_or(ReadError::Missing { id, referrer: None })?;
    Ok((header.kind == Kind::Commit).then_some(id))
}

pub(super) fn check_cancel(cancel: &AtomicBool) -> Result<(), ReadError> {
    match cancel.load(Ordering::Relaxed) {
        true => Err(ReadError::Cancelled),
        false => Ok(()),
    }
}

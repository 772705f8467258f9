//! Finding the LFS pointers in a range of history.

use std::collections::{BTreeMap, HashSet};
use std::sync::atomic::{AtomicBool, Ordering};

use domain::lfs::{LfsObject, POINTER_BYTES, parse_pointer};
use git_id::ObjectId;
use git_pack::{History, Kind, Objects, ReadError};

/// A pointer has at least a version, an id and a size.
const MIN_POINTER_BYTES: u64 = 100;

/// The mode of a tree entry that names a commit of another repository.
const SUBMODULE_MODE: u32 = 0o160_000;

/// Returns the objects that the files of some commits point to: of those that `tips` reach and
/// `known` do not. Known ids that the repository lacks are ignored.
pub(super) fn find_pointers(
    objects: &Objects,
    tips: Vec<ObjectId>,
    known: &[ObjectId],
    cancel: &AtomicBool,
) -> Result<Vec<LfsObject>, ReadError> {
    let mut seen = known_commits(objects, known, cancel)?;
    let (mut open, mut found) = (tips, BTreeMap::new());
    open.retain(|id| seen.insert(*id));
    while let Some(id) = open.pop() {
        check(cancel)?;
        let Some(header) = objects.header(&id)? else {
            continue;
        };
        let mut next = Vec::new();
        match header.kind {
            Kind::Tag => next.extend(objects.peel(&id)?),
            Kind::Commit => {
                if let Some(commit) = objects.commit(&id)? {
                    next.extend(commit.parents.into_iter().chain([commit.tree]));
                }
            }
            Kind::Tree => {
                let entries = objects.tree(&id)?.into_iter().flatten();
                next.extend(
                    entries
                        .filter(|it| it.mode != SUBMODULE_MODE)
                        .map(|it| it.id),
                );
            }
            Kind::Blob if (MIN_POINTER_BYTES..POINTER_BYTES as u64).contains(&header.size) => {
                let pointer = objects.read(&id)?.and_then(|it| parse_pointer(&it.data));
                found.extend(pointer.map(|object| (object.id, object)));
            }
            Kind::Blob => {}
        }
        open.extend(next.into_iter().filter(|id| seen.insert(*id)));
    }
    Ok(found.into_values().collect())
}

/// Returns the known ids and all commits that they reach.
pub(crate) fn known_commits(
    objects: &Objects,
    known: &[ObjectId],
    cancel: &AtomicBool,
) -> Result<HashSet<ObjectId>, ReadError> {
    let mut seen: HashSet<ObjectId> = known.iter().copied().collect();
    let mut open = Vec::new();
    for id in seen.iter().filter(|id| objects.contains(id)) {
        let id = objects.peel(id)?.unwrap_or(*id);
        if objects
            .header(&id)?
            .is_some_and(|it| it.kind == Kind::Commit)
        {
            open.push(id);
        }
    }
    let mut history = History::new(objects);
    while let Some(id) = open.pop() {
        check(cancel)?;
        let (_, parents) = history.parents(&id)?;
        open.extend(parents.into_iter().filter(|parent| seen.insert(*parent)));
    }
    Ok(seen)
}

fn check(cancel: &AtomicBool) -> Result<(), ReadError> {
    match cancel.load(Ordering::Relaxed) {
        true => Err(ReadError::Cancelled),
        false => Ok(()),
    }
}

//! Refusing new pointers whose objects the repository lacks.

use std::collections::{HashMap, HashSet};
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use chunking::BlobId;
use domain::lfs::{POINTER_BYTES, parse_pointer};
use domain::limits::LFS_BATCH;
use domain::permissions::Flow;
use domain::{Access, Action, DbError, Forge, Repository, authorize};
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Objects, ReadError, read_small_blobs};
use git_services::{has_own_lfs_server, is_lfs_path};
use git_store::{
    CheckError, IncomingPush, NewCommit, NewCommits, NewCommitsError, PushOrigin, View,
};
use storage_node_api::ReadPoint;

use super::{Refusals, show_commit, show_path};
use crate::limits::PUSHED_LFS_POINTERS;

/// The LFS object that each of some blobs points to.
type Pointers = HashMap<ObjectId, BlobId>;

#[boxed::future]
pub(super) async fn refusals(
    state: &AppState,
    push: &IncomingPush<'_>,
) -> Result<Refusals, CheckError> {
    let allowed = vec![None; push.updates.len()];
    // The head of a pull request was checked where it was pushed, and a job copies a fork's objects.
    if push.origin == PushOrigin::Merge {
        return Ok(allowed);
    }
    let (forge, pack) = (&state.forge, push.pack_path());
    let list = push.read_new_commits(move |new, cancel| list(new, pack.as_deref(), cancel));
    let mut missing = list.await?;
    // The server stores these once all checks have passed.
    let edited: HashSet<BlobId> = push.edited.lfs.iter().map(|it| it.object.id).collect();
    missing.retain(|_, id| !edited.contains(id));
    remove_stored(forge, push.repository, &mut missing).await?;
    if !missing.is_empty()
        && let Some(parent) = readable_parent(forge, push).await?
    {
        forge.lfs.catch_up(push.repository.key).await?;
        remove_stored(forge, push.repository, &mut missing).await?;
        // A fork can follow a parent that lacks objects itself.
        let view = View::open(&state.git, &parent).await?;
        let own = view.read(move |objects| {
            missing.retain(|blob, _| !objects.contains(blob));
            Ok(missing)
        });
        missing = own.await?;
    }
    if missing.is_empty() {
        return Ok(allowed);
    }
    let (repositories, target) = (&forge.repositories, push.repository);
    let is_exempt = match push.is_preview() {
        // Uploading the objects has created the repository, against which the push is checked next.
        true => (repositories.find(&target.owner.name, &target.name).await?).is_some(),
        // A repository is hidden while the server copies a template into it, with the objects that there are.
        false => repositories.by_key(target.key).await?.is_none(),
    };
    if is_exempt {
        return Ok(allowed);
    }
    let is_edit = push.edited.has_changes;
    push.read_new_commits(move |new, cancel| Ok(locate(new, &missing, is_edit, cancel)?))
        .await
}

/// Lists the pointers that the new commits add.
fn list(
    new: &NewCommits,
    pack: Option<&Path>,
    cancel: &AtomicBool,
) -> Result<Pointers, NewCommitsError> {
    let (objects, mut pointers) = (new.objects(), Pointers::new());
    // Reading a pack's small blobs costs much less than comparing every commit with its parents.
    if let Some(pack) = pack.filter(|_| !new.has_stored()) {
        let pushed = Objects::open_packs(objects.hash(), &[pack.to_owned()])?;
        let mut has_pointer = false;
        let mut visit = |content: &[u8]| has_pointer |= parse_pointer(content).is_some();
        read_small_blobs(&pushed, POINTER_BYTES as u64, &|_| true, cancel, &mut visit)?;
        if !has_pointer {
            return Ok(pointers);
        }
    }
    for commit in new.commits() {
        new.visit_changes(commit, cancel, &mut |change| {
            if let Some(file) = change.after.as_ref().filter(|it| it.mode.is_file())
                && let Some(object) = read_pointer(objects, &file.id)?
            {
                pointers.insert(file.id, object);
            }
            Ok(match pointers.len() > PUSHED_LFS_POINTERS {
                true => ControlFlow::Break(()),
                false => ControlFlow::Continue(()),
            })
        })?;
        if pointers.len() > PUSHED_LFS_POINTERS {
            return Err(NewCommitsError::TooMany {
                limit: PUSHED_LFS_POINTERS,
                what: "LFS files",
            });
        }
    }
    Ok(pointers)
}

/// Returns the object that a blob points to. git-lfs uploads no empty one.
fn read_pointer(objects: &Objects, blob: &ObjectId) -> Result<Option<BlobId>, ReadError> {
    let header = objects.header(blob)?;
    if header.is_none_or(|it| it.size >= POINTER_BYTES as u64) {
        return Ok(None);
    }
    let object = objects.read(blob)?.and_then(|it| parse_pointer(&it.data));
    Ok(object.filter(|it| it.size > 0).map(|it| it.id))
}

async fn remove_stored(
    forge: &Forge,
    repository: &Repository,
    pointers: &mut Pointers,
) -> Result<(), DbError> {
    let (ids, mut stored) = (Vec::from_iter(pointers.values().copied()), HashSet::new());
    for ids in ids.chunks(LFS_BATCH) {
        let found = forge.lfs.find(repository.key, ids).await?;
        stored.extend(found.into_iter().map(|it| it.id));
    }
    pointers.retain(|_, id| !stored.contains(&*id));
    Ok(())
}

/// Returns a fork's parent, if the pusher could also sync the fork with it.
async fn readable_parent(
    forge: &Forge,
    push: &IncomingPush<'_>,
) -> Result<Option<Repository>, DbError> {
    let Some(key) = push.repository.fork_of else {
        return Ok(None);
    };
    let current = forge.refresh(push.actor, key, ReadPoint::Linearizable);
    let (viewer, parent) = current.await?;
    let is_granted = authorize(&viewer, Action::Read, parent.as_ref()) == Access::Granted;
    let Some(parent) = parent.filter(|_| is_granted) else {
        return Ok(None);
    };
    let repositories = &forge.repositories;
    let flow = repositories.check_flow(&parent, push.repository, Flow::Requested);
    let is_allowed = flow.await?.is_none();
    Ok(is_allowed.then_some(parent))
}

/// Finds the first commit of each update that adds one of the `missing` pointers.
fn locate(
    new: &NewCommits,
    missing: &Pointers,
    is_edit: bool,
    cancel: &AtomicBool,
) -> Result<Refusals, ReadError> {
    let mut refusals = new.find_per_update(cancel, |commit| {
        let describe = |path: String| match is_edit {
            true => format!(
                "{path} is a Git LFS pointer to an object that this repository lacks; send the file itself"
            ),
            false => format!(
                "the Git LFS object of {path} in commit {} was not uploaded; run git lfs push --all REMOTE, \
                 and push again",
                show_commit(&commit.id)
            ),
        };
        Ok(find_added(new, commit, missing, cancel)?.map(describe))
    })?;
    // git-lfs asks the server of the checked-out commit for older objects too.
    for (refusal, tip) in refusals.iter_mut().zip(new.tips()) {
        if let Some(tip) = tip.filter(|_| refusal.is_some())
            && has_own_lfs_server(new.objects(), &new.tree_of(&tip)?)?
        {
            *refusal = None;
        }
    }
    Ok(refusals)
}

/// Returns a path that LFS tracks, and at which a commit adds one of the pointers. Moving one does not add it.
fn find_added(
    new: &NewCommits,
    commit: &NewCommit,
    pointers: &Pointers,
    cancel: &AtomicBool,
) -> Result<Option<String>, ReadError> {
    let mut earlier = HashSet::new();
    new.visit_changes(commit, cancel, &mut |change| {
        let before = change.before.as_ref().map(|it| it.id);
        earlier.extend(before.filter(|id| pointers.contains_key(id)));
        Ok(ControlFlow::Continue(()))
    })?;
    new.find_change(commit, cancel, |change| {
        let Some(file) = change.after.as_ref().filter(|it| it.mode.is_file()) else {
            return Ok(None);
        };
        let is_added = pointers.contains_key(&file.id)
            && !earlier.contains(&file.id)
            && is_lfs_path(new.objects(), &commit.tree, &file.path)?;
        Ok(is_added.then(|| show_path(&file.path)))
    })
}

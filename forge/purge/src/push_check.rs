//! The check that keeps purged content from coming back. A repository without purges costs it one query.

use std::collections::{HashSet, VecDeque};
use std::sync::Weak;
use std::sync::atomic::AtomicBool;

use async_trait::async_trait;
use domain::Repository;
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError, not_reached};
use git_store::{CheckError, IncomingPush, PushCheck, Verdict, View};
use platform_db::{Db, DbError, SqlBuilder, Statement, sql};
use runtime::run_blocking;
use serde::Deserialize;

use crate::leak::{added_files, pointer_id};
use crate::limits::{LFS_PUSH_WINDOW, SEARCHED_COMMITS};
use crate::objects::{read_git_ids, read_lfs_objects};
use crate::schema::{PurgeId, PurgeKind, TargetStage};

/// The state owns its push checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct PurgeCheck(pub(crate) Weak<AppState>);

/// A purge that concerns a repository, through one of its targets.
#[derive(Deserialize)]
struct ActivePurge {
    id: PurgeId,
    kind: PurgeKind,
    is_blocking: bool,
    stage: TargetStage,
    /// Whether it has not finished, or only lately.
    is_recent: bool,
}

#[async_trait]
impl PushCheck for PurgeCheck {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let is_deletion = push.pack_bytes() == 0 && push.updates.iter().all(|it| it.new.is_null());
        let mut refusal = None;
        if !is_deletion && !push.is_preview() {
            let state = self.0.upgrade().ok_or("the frontend is shutting down")?;
            let purges = active_purges(&state.forge.db, push.repository).await?;
            if !purges.is_empty() {
                refusal = Box::pin(examine(&state, push, &purges)).await?;
            }
        }
        // If any ref were accepted, the whole pack would be stored.
        Ok(vec![
            refusal.map_or(Verdict::Allow, Verdict::Deny);
            push.updates.len()
        ])
    }
}

/// Returns the blocking and the recent purges of a repository and of those that it descends from.
async fn active_purges(db: &Db, repository: &Repository) -> Result<Vec<ActivePurge>, DbError> {
    let select = sql!(
        "SELECT p.id, p.kind, p.is_blocking, t.stage, CASE WHEN p.finished + $1 < $2 THEN 0 ELSE 1 END AS is_recent \
         FROM content_purge_targets t CROSS JOIN content_purges p ON p.id = t.purge_id \
         WHERE (p.is_blocking = 1 OR p.finished IS NULL OR p.finished + $1 >= $2) AND t.repository_id",
        LFS_PUSH_WINDOW.as_secs() * 1000,
        db.now()
    );
    let mut select = SqlBuilder::new(select);
    match repository.fork_of {
        None => select.push(sql!("= $1", repository.key)),
        Some(_) => select
            .push(sql!("IN"))
            .push_subquery(repository.key.lineage_query()),
    };
    let mut purges: Vec<ActivePurge> = db.fetch_all(select.build()).await?;
    // The purge of a wiki leaves the code and the forks as they are, also if they have the same file.
    purges.retain(|it| it.kind != PurgeKind::Wiki || repository.is_wiki());
    Ok(purges)
}

/// Returns a condition for the objects of some purges.
fn of_purges<'a>(condition: Statement, purges: impl Iterator<Item = &'a ActivePurge>) -> Statement {
    let ids = purges.map(|purge| purge.id);
    SqlBuilder::new(condition)
        .push_in("AND purge_id", ids)
        .build()
}

/// Returns the reason to refuse a push, if there is one.
async fn examine(
    state: &AppState,
    push: &IncomingPush<'_>,
    purges: &[ActivePurge],
) -> Result<Option<String>, CheckError> {
    let (db, repository) = (&state.forge.db, push.repository);
    let leak = sql!("repository_id = 0 AND kind IN ('commit', 'blob')");
    let leak = of_purges(leak, purges.iter().filter(|it| it.is_blocking));
    let blocked = read_git_ids(db, leak).await?;
    let removed = sql!("repository_id = $1 AND kind = 'lfs'", repository.key);
    let removed = of_purges(removed, purges.iter().filter(|it| it.is_recent));
    let mut removed = read_lfs_objects(db, removed).await?;
    if blocked.is_empty() && removed.is_empty() {
        return Ok(None);
    }
    // In this order, an object that is dropped in between does not seem to be in the push.
    let stored = View::open(&state.git, repository).await?.objects().await?;
    let (objects, hash) = (push.objects().await?, repository.hash);
    let updates = || push.updates.iter().filter(|it| !it.new.is_null());
    let new = Vec::from_iter(updates().map(|it| it.new));
    let old = Vec::from_iter(updates().map(|it| it.old).filter(|old| !old.is_null()));
    let search = move || {
        let is_brought = |id: ObjectId| objects.contains(&id) && !stored.contains(&id);
        removed.retain(|object| pointer_id(hash, object).is_some_and(is_brought));
        let found = find_blocked(&objects, &stored, &blocked, (&old, &new))?;
        let place = (!found.is_empty()).then(|| locate(&objects, &found, &new));
        Ok::<_, ReadError>((place.transpose()?, removed))
    };
    let (place, removed) =
        run_blocking(&*state.runtime.tasks, "find purged objects", search).await??;
    if let Some(place) = place {
        return Ok(Some(format!(
            "{place} has content that was purged from this repository; clone it again, or move your own commits \
             onto the rewritten history with git rebase --onto"
        )));
    }
    // git-lfs skips an object that the server has, and a purge may have removed it since.
    let is_removing =
        |it: &ActivePurge| matches!(it.stage, TargetStage::Dropping | TargetStage::Removing);
    for object in removed {
        if purges.iter().any(is_removing)
            || state
                .forge
                .lfs
                .find(repository.key, &[object.id])
                .await?
                .is_empty()
        {
            return Ok(Some(format!(
                "the LFS object {} was just dropped from this repository; push again, so that git-lfs uploads it",
                object.id
            )));
        }
    }
    Ok(None)
}

/// Returns the blocked objects that the push brings, or else that it makes its refs reach. A branch of a fork that already
/// reaches them can go on until it is rewritten.
fn find_blocked(
    objects: &Objects,
    stored: &Objects,
    blocked: &HashSet<ObjectId>,
    (old, new): (&[ObjectId], &[ObjectId]),
) -> Result<Vec<ObjectId>, ReadError> {
    let present = blocked.iter().filter(|id| objects.contains(id));
    let (held, brought): (Vec<ObjectId>, Vec<ObjectId>) =
        present.partition(|id| stored.contains(id));
    if !brought.is_empty() || held.is_empty() {
        return Ok(brought);
    }
    let cancel = AtomicBool::new(false);
    // The old value of a ref is only the client's claim so far.
    let old = Vec::from_iter(old.iter().copied().filter(|id| stored.contains(id)));
    let mut found = not_reached(objects, old, &held, 1, &cancel)?;
    let unreached = not_reached(objects, new.to_vec(), &found, 1, &cancel)?;
    found.retain(|id| !unreached.contains(id));
    Ok(found)
}

/// Names the commit that adds one of `found`, with the file's path, or else one of the objects themselves.
fn locate(objects: &Objects, found: &[ObjectId], tips: &[ObjectId]) -> Result<String, ReadError> {
    let kind_of = |id: &ObjectId| Ok::<_, ReadError>(objects.header(id)?.map(|it| it.kind));
    let (mut open, mut seen) = (VecDeque::new(), HashSet::new());
    let blocked: HashSet<ObjectId> = found.iter().copied().collect();
    for tip in tips {
        open.push_back(objects.peel(tip)?.unwrap_or(*tip));
    }
    while let Some(id) = open.pop_front().filter(|_| seen.len() < SEARCHED_COMMITS) {
        if !seen.insert(id) || kind_of(&id)? != Some(Kind::Commit) {
            continue;
        }
        let added = match added_files(
            objects,
            &id,
            &|it| blocked.contains(it),
            &AtomicBool::new(false),
        ) {
            // The push is refused all the same.
            Err(ReadError::TooLarge(_)) => break,
            added => added?,
        };
        if let Some(path) = added.keys().next() {
            return Ok(format!(
                "commit {id} (at {})",
                String::from_utf8_lossy(path)
            ));
        } else if found.contains(&id) {
            return Ok(format!("commit {id}"));
        }
        open.extend(objects.commit(&id)?.into_iter().flat_map(|it| it.parents));
    }
    for id in found {
        if kind_of(id)? == Some(Kind::Commit) {
            return Ok(format!("commit {id}"));
        }
    }
    Ok(format!("object {}", found[0]))
}

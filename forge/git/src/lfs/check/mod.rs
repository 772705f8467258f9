//! The rules of LFS for every push and every commit that the server makes for a user: locks, and objects
//! that are missing. A push without pointers costs one query, for the locks.

mod locks;
mod pointers;

use std::collections::HashSet;
use std::sync::Weak;

use async_trait::async_trait;
use domain::DbError;
use domain::limits::LFS_BATCH;
use domain::quotas::{QuotaError, QuotaKind};
use frontend_core::AppState;
use git_id::ObjectId;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict};

use crate::limits::SHOWN_PATH_CHARS;

/// The push check. The state owns its push checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct LfsCheck(pub(crate) Weak<AppState>);

/// The reason to refuse each update, if there is one.
type Refusals = Vec<Option<String>>;

#[async_trait]
impl PushCheck for LfsCheck {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        // Imports and mirrors copy their source, and a restore returns to what a ref had.
        let is_exempt = matches!(push.origin, PushOrigin::Server | PushOrigin::Restore)
            || push.repository.is_wiki()
            || push.updates.iter().all(|it| it.new.is_null());
        if is_exempt || push.new_commits().await?.commits().is_empty() {
            return Ok(vec![Verdict::Allow; push.updates.len()]);
        }
        let state = self.0.upgrade().ok_or("the server is shutting down")?;
        let (locked, missing) = tokio::try_join!(
            locks::refusals(&state.forge, push),
            pointers::refusals(&state, push),
        )?;
        let mut refusals = Vec::from_iter(locked.into_iter().zip(missing).map(|(a, b)| a.or(b)));
        if refusals.iter().all(Option::is_none) {
            refusals.fill(check_edited_files(&state, push).await?);
        }
        let verdict = |refusal: Option<String>| refusal.map_or(Verdict::Allow, Verdict::Deny);
        Ok(refusals.into_iter().map(verdict).collect())
    }
}

/// Applies the size limit and the quota to the files that the server is about to store for the pusher.
#[boxed::future]
async fn check_edited_files(
    state: &AppState,
    push: &IncomingPush<'_>,
) -> Result<Option<String>, DbError> {
    let (files, limit) = (&push.edited.lfs, state.config.lfs_max_object_bytes);
    if let Some(file) = files.iter().find(|file| file.object.size > limit) {
        let (path, size) = (show_path(&file.path), file.object.size);
        return Ok(Some(format!(
            "{path} has {size} bytes; the limit for a file in LFS is {limit}"
        )));
    }
    let mut new: HashSet<_> = files.iter().map(|file| file.object).collect();
    let ids = Vec::from_iter(new.iter().map(|object| object.id));
    for ids in ids.chunks(LFS_BATCH) {
        for stored in state.forge.lfs.find(push.repository.key, ids).await? {
            new.remove(&stored);
        }
    }
    if new.is_empty() {
        return Ok(None);
    }
    let bytes = new.iter().map(|object| object.size).sum();
    let (quotas, owner) = (&state.forge.quotas, &push.repository.owner);
    match quotas.charge(owner, QuotaKind::Lfs, bytes).await {
        Ok(()) => Ok(None),
        Err(QuotaError::Db(error)) => Err(error),
        Err(exceeded) => Ok(Some(exceeded.to_string())),
    }
}

fn show_path(path: &[u8]) -> String {
    let path = String::from_utf8_lossy(path);
    match path.char_indices().nth(SHOWN_PATH_CHARS) {
        Some((end, _)) => format!("{}…", &path[..end]),
        None => path.into_owned(),
    }
}

fn show_commit(id: &ObjectId) -> String {
    id.to_string().chars().take(10).collect()
}

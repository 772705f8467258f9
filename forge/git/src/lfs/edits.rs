//! The rules of LFS for commits that the server makes for a user: locks, the size limit and the quota.
//! For a push, git-lfs checks the locks itself and uploads the objects beforehand.

use std::collections::HashSet;

use async_trait::async_trait;
use domain::lfs::{Lock, LockFilter};
use domain::limits::LFS_BATCH;
use domain::quotas::{QuotaError, QuotaKind};
use domain::{DbError, Forge};
use git_store::{CheckError, IncomingPush, PushCheck, Verdict};

/// The number of locks that are read at a time.
const LOCK_PAGE: u32 = 1000;

/// The push check.
#[derive(Debug)]
pub(crate) struct EditCheck {
    pub(crate) forge: Forge,
    pub(crate) max_object_bytes: u64,
}

#[async_trait]
impl PushCheck for EditCheck {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let verdict = self.refusal(push).await?;
        let verdict = verdict.map_or(Verdict::Allow, Verdict::Deny);
        Ok(vec![verdict; push.updates.len()])
    }
}

impl EditCheck {
    async fn refusal(&self, push: &IncomingPush<'_>) -> Result<Option<String>, DbError> {
        if push.edited.paths.is_empty() {
            return Ok(None);
        }
        if let Some(Lock {
            path, owner_name, ..
        }) = self.foreign_lock(push).await?
        {
            return Ok(Some(format!(
                "{path} is locked by {owner_name}; ask them to run git lfs unlock"
            )));
        }
        let (files, limit) = (&push.edited.lfs, self.max_object_bytes);
        if let Some(file) = files.iter().find(|file| file.object.size > limit) {
            let (path, size) = (String::from_utf8_lossy(&file.path), file.object.size);
            return Ok(Some(format!(
                "{path} has {size} bytes; the limit for a file in LFS is {limit}"
            )));
        }
        let mut new: HashSet<_> = files.iter().map(|file| file.object).collect();
        let ids = Vec::from_iter(new.iter().map(|object| object.id));
        for ids in ids.chunks(LFS_BATCH) {
            for stored in self.forge.lfs.find(push.repository.key, ids).await? {
                new.remove(&stored);
            }
        }
        if new.is_empty() {
            return Ok(None);
        }
        let bytes = new.iter().map(|object| object.size).sum();
        let (quotas, owner) = (&self.forge.quotas, &push.repository.owner);
        match quotas.charge(owner, QuotaKind::Lfs, bytes).await {
            Ok(()) => Ok(None),
            Err(QuotaError::Db(error)) => Err(error),
            Err(exceeded) => Ok(Some(exceeded.to_string())),
        }
    }

    /// Finds a lock that someone else has on a changed file.
    async fn foreign_lock(&self, push: &IncomingPush<'_>) -> Result<Option<Lock>, DbError> {
        let paths: HashSet<_> = push.edited.paths.iter().map(Vec::as_slice).collect();
        let is_foreign = |lock: &Lock| {
            Some(lock.owner) != push.actor.account() && paths.contains(lock.path.as_bytes())
        };
        let (lfs, mut filter) = (&self.forge.lfs, LockFilter::default());
        loop {
            let locks = lfs.locks(push.repository.key, &filter, LOCK_PAGE).await?;
            filter.after = locks.get(LOCK_PAGE as usize - 1).map(|last| last.id);
            let found = locks.into_iter().find(is_foreign);
            if found.is_some() || filter.after.is_none() {
                return Ok(found);
            }
        }
    }
}

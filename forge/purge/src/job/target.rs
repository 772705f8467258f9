//! Removing the content from one repository.

use std::collections::HashSet;

use domain::Repository;
use frontend_core::content_purge::PurgedContent;
use git_id::ObjectId;
use git_store::{DropError, Reach, Selection, View};
use platform_db::DbError;
use platform_jobs::{JobError, Progress};

use crate::PurgeModule;
use crate::leak::{Leak, pointer_id};
use crate::limits::{DROP_ATTEMPTS, REMOVAL_ROUNDS, STEP_CALLS};
use crate::objects::{ObjectKind, ObjectList, git_rows, lfs_rows};
use crate::schema::{Purge, PurgeKind, Stage, Target, TargetStage, parse};

impl Target {
    fn objects(&self, kind: ObjectKind) -> ObjectList {
        ObjectList(self.purge_id, self.repository_id, kind)
    }
}

/// Calls a step until it is done, at most [`STEP_CALLS`] times.
async fn repeat<F: Future<Output = Result<Progress, JobError>>>(
    call: impl Fn() -> F,
) -> Result<Progress, JobError> {
    for _ in 0..STEP_CALLS {
        if call().await? == Progress::Done {
            return Ok(Progress::Done);
        }
    }
    Ok(Progress::More)
}

impl PurgeModule {
    /// Takes a target that is dropping or removing to its next stage, unless a step has more to do.
    pub(super) async fn advance_target(
        &self,
        purge: &Purge,
        mut target: Target,
    ) -> Result<Progress, JobError> {
        let (db, repositories) = (&self.db, &self.state.forge.repositories);
        let leak = Leak::load(db, purge.id).await?;
        let stage = match repositories
            .code_or_wiki_by_storage(parse(&target.storage)?)
            .await?
        {
            Some(repository) if target.stage == TargetStage::Dropping => {
                target.rounds = 0;
                let selection = match purge.kind {
                    PurgeKind::Named | PurgeKind::Wiki => leak.selection(),
                    PurgeKind::Unreachable => Selection::Unreachable,
                };
                Box::pin(self.drop_content(&repository, &mut target, (&leak, &selection))).await?
            }
            Some(repository) if self.refs_hash(&repository).await?.is_some() => {
                Box::pin(self.remove_copies(&repository, &mut target, &leak)).await?
            }
            // It is being erased. Its own steps remove the copies.
            Some(_) => TargetStage::Waiting,
            None => TargetStage::Removed,
        };
        if stage == target.stage {
            return Ok(Progress::More);
        }
        if stage == TargetStage::Removed {
            target.rounds += 1;
            if target.rounds >= REMOVAL_ROUNDS {
                for kind in [ObjectKind::Commit, ObjectKind::Blob] {
                    target.objects(kind).replace(db, Vec::new()).await?;
                }
            }
        }
        let mut batch = vec![target.enter(stage, db.now())];
        if stage != TargetStage::Waiting {
            batch.push(purge.enter(Stage::Removing, db.now()));
        }
        db.execute(batch).await?;
        Ok(Progress::Done)
    }

    /// Records the objects, has the steps release their refs, and drops the objects. Returns the next stage.
    async fn drop_content(
        &self,
        repository: &Repository,
        target: &mut Target,
        (leak, selection): (&Leak, &Selection),
    ) -> Result<TargetStage, JobError> {
        let git = &self.state.git;
        let mut attempt = 0;
        loop {
            target.refs_hash = self.refs_hash(repository).await?.unwrap_or_default();
            if target.refs_hash.is_empty() {
                return Ok(TargetStage::Waiting);
            }
            let reach = git.find_holders(repository, selection).await?;
            if !self.user_refs(repository, &reach.refs).await?.is_empty() {
                return Ok(TargetStage::Waiting);
            }
            let ids = Box::pin(self.record(repository, target, reach)).await?;
            if ids.is_empty() {
                return Ok(TargetStage::Removing);
            }
            let content = self.content(repository, target, leak).await?;
            for step in self.steps_for(repository) {
                if repeat(|| step.release(&content)).await? == Progress::More {
                    return Ok(TargetStage::Dropping);
                }
            }
            attempt += 1;
            match git.drop_objects(repository, &ids).await {
                Ok(()) => return Ok(TargetStage::Removing),
                // A ref or a pull request was created meanwhile.
                Err(DropError::Reachable { .. }) if attempt < DROP_ATTEMPTS => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Stores what is to be dropped, and returns its git objects. Of an earlier attempt, the objects stay recorded that are
    /// gone, since a crash may have followed their removal. Those that a ref has taken up meanwhile do not.
    async fn record(
        &self,
        repository: &Repository,
        target: &Target,
        reach: Reach,
    ) -> Result<Vec<ObjectId>, JobError> {
        let (db, mut all, mut is_any_spared) = (&self.db, Vec::new(), false);
        for (kind, mut ids) in [
            (ObjectKind::Commit, reach.commits),
            (ObjectKind::Blob, reach.blobs),
        ] {
            let earlier = target.objects(kind).git_ids(db).await?;
            let earlier = Vec::from_iter(earlier.difference(&ids).copied());
            let spared = Box::pin(self.present(repository, earlier.clone())).await?;
            ids.extend(earlier.iter().filter(|id| !spared.contains(*id)));
            is_any_spared |= !spared.is_empty();
            target.objects(kind).replace(db, git_rows(&ids)).await?;
            all.extend(ids);
        }
        let list = target.objects(ObjectKind::Lfs);
        let mut lfs = self.stored_lfs(repository, &reach.lfs).await?;
        if !is_any_spared {
            lfs.extend(list.lfs_objects(db).await?);
        }
        list.replace(db, lfs_rows(&lfs)).await?;
        Ok(all)
    }

    /// Returns those of `ids` that the repository has.
    async fn present(
        &self,
        repository: &Repository,
        mut ids: Vec<ObjectId>,
    ) -> Result<HashSet<ObjectId>, JobError> {
        if ids.is_empty() {
            return Ok(HashSet::new());
        }
        let view = View::open(&self.state.git, repository).await?;
        let present = view.read(move |objects| {
            ids.retain(|id| objects.contains(id));
            Ok(HashSet::from_iter(ids))
        });
        Ok(present.await?)
    }

    /// Returns the recorded objects with the leak, of which modules may have copies although git has long dropped it.
    async fn content(
        &self,
        repository: &Repository,
        target: &Target,
        leak: &Leak,
    ) -> Result<PurgedContent, DbError> {
        let commits = target.objects(ObjectKind::Commit).git_ids(&self.db).await?;
        let blobs = target.objects(ObjectKind::Blob).git_ids(&self.db).await?;
        Ok(PurgedContent {
            repository: repository.clone(),
            commits: &commits | &leak.commits,
            blobs: &blobs | &leak.blobs,
        })
    }

    /// Removes the modules' copies, and in the first round the LFS objects. Returns the next stage.
    async fn remove_copies(
        &self,
        repository: &Repository,
        target: &mut Target,
        leak: &Leak,
    ) -> Result<TargetStage, JobError> {
        let mut content = self.content(repository, target, leak).await?;
        if target.rounds == 0 {
            Box::pin(self.remove_lfs(repository, target, leak)).await?;
        }
        if self.refs_hash(repository).await?.as_ref() != Some(&target.refs_hash) {
            // A push may have brought back what is not blocked.
            let ids = Vec::from_iter(content.commits.union(&content.blobs).copied());
            let returned = Box::pin(self.present(repository, ids)).await?;
            content.commits.retain(|id| !returned.contains(id));
            content.blobs.retain(|id| !returned.contains(id));
        }
        if content.commits.is_empty() && content.blobs.is_empty() {
            // Nothing can have been copied.
            target.rounds = REMOVAL_ROUNDS;
            return Ok(TargetStage::Removed);
        }
        for step in self.steps_for(repository) {
            if repeat(|| step.remove(&content)).await? == Progress::More {
                return Ok(TargetStage::Removing);
            }
        }
        Ok(TargetStage::Removed)
    }

    async fn remove_lfs(
        &self,
        repository: &Repository,
        target: &Target,
        leak: &Leak,
    ) -> Result<(), JobError> {
        let (forge, list) = (&self.state.forge, target.objects(ObjectKind::Lfs));
        let mut lfs = list.lfs_objects(&self.db).await?;
        // A push may have brought a pointer back since it was dropped.
        let pointer = |object: &_| pointer_id(repository.hash, object);
        let pointers = lfs.iter().filter_map(pointer).collect();
        let returned = Box::pin(self.present(repository, pointers)).await?;
        if !returned.is_empty() {
            lfs.retain(|object| pointer(object).is_none_or(|id| !returned.contains(&id)));
            list.replace(&self.db, lfs_rows(&lfs)).await?;
        }
        let ids = Vec::from_iter(lfs.iter().chain(&leak.lfs).map(|object| object.id));
        forge.lfs.remove(repository, &ids).await?;
        forge.quotas.refresh_sizes(&[repository.key]).await?;
        Ok(())
    }
}

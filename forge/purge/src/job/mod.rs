//! The job that carries out a purge. Each step ends with a write from which any frontend can resume.

mod erasures;
mod forks;
mod readers;
mod target;

use std::time::Duration;

use domain::RepositoryKey;
use domain::audit::{Actor, Event};
use git_store::error_chain;
use platform_db::{Batch, DbError, Guard, sql};
use platform_jobs::{ContentReaders, Job, JobError, Progress};
use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;

use crate::limits::{
    FORK_POLL, PAGE_TARGETS, POLL_DELAYS, REMOVAL_ROUNDS, STEP_PAUSE, STEPS_PER_RUN,
};
use crate::objects::{ObjectKind, ObjectList, WHOLE_PURGE, lfs_rows, read_lfs_objects};
use crate::schema::{Purge, PurgeId, PurgeKind, Stage, Target, TargetStage, parse};
use crate::{PurgeModule, cleanup, evictions};

/// Advances a purge as far as it can go, and enqueues itself again if it has to wait.
#[derive(Serialize, Deserialize)]
pub(crate) struct Advance {
    pub(crate) purge: PurgeId,
}

impl Job for Advance {
    const NAME: &'static str = "purge.advance";
    /// A purge is not given up: these are a year of retries.
    const MAX_ATTEMPTS: u32 = 10_000;
    /// A step may repack a large repository.
    const TIMEOUT: Duration = Duration::from_secs(6 * 3600);

    fn dedup_key(&self) -> Option<String> {
        Some(self.purge.to_string())
    }
}

/// When the next step is due.
enum Next {
    Now,
    After(Duration),
    /// The step has failed for a reason that the next poll may find gone.
    RetryAfter(Duration),
}

/// A key below that of every repository.
const FIRST: RepositoryKey = RepositoryKey(0);

impl PurgeModule {
    pub(crate) async fn run_job(self, job: Advance) -> Result<Progress, JobError> {
        for _ in 0..STEPS_PER_RUN {
            let Some(purge) = Purge::find(&self.db, job.purge).await? else {
                return Ok(Progress::Done);
            };
            if purge.finished.is_some() {
                return Box::pin(self.forget_if_erased(&purge)).await;
            }
            let next = ContentReaders::exempt(Box::pin(self.step(&purge))).await;
            let mut batch = Batch::new();
            let is_failing = matches!(next, Err(_) | Ok(Next::RetryAfter(_)));
            if is_failing != purge.is_failing {
                let update = "UPDATE content_purges SET is_failing = $2 WHERE id = $1";
                batch.push(sql!(update, purge.id, is_failing));
            }
            if let Ok(Next::After(delay) | Next::RetryAfter(delay)) = next {
                job.enqueue_after(&self.db, &mut batch, delay)?;
            }
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
            if !matches!(next?, Next::Now) {
                return Ok(Progress::Done);
            }
        }
        Ok(Progress::More)
    }

    async fn step(&self, purge: &Purge) -> Result<Next, JobError> {
        for stage in [TargetStage::Removing, TargetStage::Dropping] {
            if let Some(target) = Target::list(&self.db, (purge.id, stage), FIRST, 1)
                .await?
                .pop()
            {
                return match Box::pin(self.advance_target(purge, target.clone())).await {
                    Ok(Progress::Done) => Ok(Next::Now),
                    Ok(Progress::More) => Ok(Next::After(STEP_PAUSE)),
                    Err(error) if target.repository_id == purge.repository_id => Err(error),
                    Err(error) => self.postpone_fork(purge, target, error).await,
                };
            }
        }
        if purge.kind == PurgeKind::Named && self.add_forks(purge).await? {
            return Ok(Next::Now);
        }
        let now = self.db.now();
        let due = purge.checked.plus(FORK_POLL);
        if purge.waiting_targets > 0 && due <= now {
            Box::pin(self.reopen_changed(purge, TargetStage::Waiting)).await?;
            let update = "UPDATE content_purges SET checked = $2 WHERE id = $1";
            self.db.execute(sql!(update, purge.id, now)).await?;
            return Ok(Next::Now);
        }
        match purge.stage {
            Stage::Removing => Box::pin(self.end_removal(purge)).await,
            Stage::Evicting => Box::pin(self.await_frontends(purge)).await,
            Stage::Erasing => Box::pin(self.await_nodes(purge)).await,
            Stage::Waiting if purge.is_blocking && purge.waiting_targets > 0 => {
                Ok(Next::After(due.since(now)))
            }
            Stage::Waiting | Stage::Gone | Stage::Stopped => Box::pin(self.finish(purge)).await,
        }
    }

    /// Makes a fork that has failed wait, so that it holds up nothing else. Its empty hash makes the next poll retry it.
    async fn postpone_fork(
        &self,
        purge: &Purge,
        mut fork: Target,
        error: JobError,
    ) -> Result<Next, JobError> {
        let (error, now) = (error_chain(&*error), self.db.now());
        tracing::warn!(purge = %purge.id, %error, "cannot purge a fork, retrying later");
        fork.refs_hash.clear();
        let update = "UPDATE content_purges SET checked = $2 WHERE id = $1";
        let batch = vec![
            fork.enter(TargetStage::Waiting, now),
            sql!(update, purge.id, now),
        ];
        self.db.execute(batch).await?;
        Ok(Next::Now)
    }

    /// Returns the time until the next poll, which grows with the time spent in the stage.
    fn poll_delay(&self, purge: &Purge) -> Duration {
        (self.db.now().since(purge.since) / 8).clamp(POLL_DELAYS.0, POLL_DELAYS.1)
    }

    /// Deletes the bytes of LFS objects, and then publishes the evictions, which include those bytes.
    async fn end_removal(&self, purge: &Purge) -> Result<Next, JobError> {
        let db = &self.db;
        let mut objects =
            read_lfs_objects(db, sql!("purge_id = $1 AND kind = 'lfs'", purge.id)).await?;
        if !objects.is_empty() {
            let ids = Vec::from_iter(objects.iter().map(|object| object.id));
            let domain = DedupDomain(purge.domain.cast_unsigned());
            let removal = self.state.forge.lfs.erase(domain, &ids).await?;
            if removal.is_pending {
                return Ok(Next::After(self.poll_delay(purge)));
            }
            let kept = std::collections::HashSet::<_>::from_iter(removal.kept);
            objects.retain(|object| kept.contains(&object.id));
            let list = ObjectList(purge.id, WHOLE_PURGE, ObjectKind::KeptLfs);
            list.replace(db, lfs_rows(&objects)).await?;
        }
        loop {
            let removed = (purge.id, TargetStage::Removed);
            let targets = Target::list(db, removed, FIRST, PAGE_TARGETS).await?;
            let mut batch = Batch::new();
            for target in &targets {
                evictions::publish(db, target, &mut batch);
                batch.push(target.enter(TargetStage::Done, db.now()));
            }
            if targets.len() < PAGE_TARGETS {
                batch.push(purge.enter(Stage::Evicting, db.now()));
                batch.push(sql!(
                    "UPDATE content_purges SET position = \
                     (SELECT coalesce(max(e.position), 0) FROM content_purge_evictions e) WHERE id = $1",
                    purge.id
                ));
            }
            db.execute(batch).await?;
            if targets.len() < PAGE_TARGETS {
                return Ok(Next::Now);
            }
        }
    }

    /// Ends a round once every frontend has evicted, and its earlier readers have ended. Begins the next one, or the erasure.
    async fn await_frontends(&self, purge: &Purge) -> Result<Next, JobError> {
        Box::pin(self.catch_up_patiently()).await?;
        let awaited = self.awaited(&[purge.id]).await?;
        if !awaited.is_empty() {
            return Box::pin(self.keep_waiting(purge, &awaited)).await;
        }
        if !self.state.forge.blobs.finish_discards().await? {
            return Ok(Next::After(self.poll_delay(purge)));
        }
        let now = self.db.now();
        // The next purge need not wait for those that have stopped.
        let stopped = sql!(
            "DELETE FROM content_purge_frontends WHERE position < $1",
            purge.position
        );
        let mut batch = Batch::from(stopped);
        let due = "purge_id = $1 AND stage = 'done' AND rounds < $2";
        let count = format!("SELECT count(*) FROM content_purge_targets WHERE {due}");
        let count = sql!(count, purge.id, REMOVAL_ROUNDS);
        if self.db.fetch_one::<u64>(count).await? > 0 {
            let update = format!("UPDATE content_purge_targets SET stage = 'removing' WHERE {due}");
            batch.push(sql!(update, purge.id, REMOVAL_ROUNDS));
            batch.push(purge.enter(Stage::Removing, now));
        } else {
            let start = erasures::schedule(&self.db, &mut batch).await?;
            batch.push(purge.enter(Stage::Erasing, start));
        }
        self.db.execute(batch).await?;
        Ok(Next::Now)
    }

    async fn await_nodes(&self, purge: &Purge) -> Result<Next, JobError> {
        if let Some(cluster) = &self.cluster {
            let delay = purge.since.since(self.db.now());
            if !delay.is_zero() {
                return Ok(Next::After(delay.min(FORK_POLL)));
            }
            let erasure = match cluster.erase(purge.since).await {
                Ok(erasure) => erasure,
                Err(error) => {
                    let error = error_chain(&*error);
                    tracing::warn!(purge = %purge.id, %error, "cannot erase purged content, retrying");
                    return Ok(Next::RetryAfter(self.poll_delay(purge)));
                }
            };
            if !erasure.is_done {
                let nodes =
                    Vec::from_iter(erasure.waiting_for.iter().map(u64::to_string)).join(" ");
                if nodes != purge.waiting_nodes {
                    let update = "UPDATE content_purges SET waiting_nodes = $2 WHERE id = $1";
                    self.db.execute(sql!(update, purge.id, nodes)).await?;
                }
                return Ok(Next::After(self.poll_delay(purge)));
            }
        }
        // A push that had passed its checks before the purge began may have brought the content back.
        if !purge.is_blocking || !Box::pin(self.reopen_changed(purge, TargetStage::Done)).await? {
            if purge.waiting_targets == 0 {
                return Box::pin(self.finish(purge)).await;
            }
            self.db
                .execute(purge.enter(Stage::Waiting, self.db.now()))
                .await?;
        }
        Ok(Next::Now)
    }

    async fn finish(&self, purge: &Purge) -> Result<Next, JobError> {
        let stage = match purge.waiting_targets {
            0 => Stage::Gone,
            _ => Stage::Stopped,
        };
        let (repository, action) = (self.origin(purge).await?, "repository.purge_finish");
        let actor = Actor {
            account: purge.creator_id,
            name: purge.creator.clone().unwrap_or_default(),
            ..Actor::default()
        };
        let event = actor.scope(async {
            match &repository {
                Some(repository) => Event::for_repository(action, repository),
                None => Event::new(action, purge.repository_id).repository(purge.repository_id),
            }
        });
        let event = event
            .await
            .detail("purge", purge.id)
            .detail("status", stage.as_str());
        let now = self.db.now();
        let batch = vec![
            purge.enter(stage, now).guarded(Guard::Rows(1)),
            sql!(
                "UPDATE content_purges SET finished = $2 WHERE id = $1",
                purge.id,
                now
            ),
            event.statement(&self.db),
        ];
        self.db.execute(batch).await?;
        Ok(Next::Now)
    }

    /// Returns the repository in which the purge was started, unless it has been erased.
    async fn origin(&self, purge: &Purge) -> Result<Option<domain::Repository>, DbError> {
        let select =
            "SELECT storage FROM content_purge_targets WHERE purge_id = $1 AND repository_id = $2";
        let select = sql!(select, purge.id, purge.repository_id);
        match self.db.fetch_optional::<String>(select).await? {
            Some(storage) => {
                self.state
                    .forge
                    .repositories
                    .code_or_wiki_by_storage(parse(&storage)?)
                    .await
            }
            None => Ok(None),
        }
    }

    async fn forget_if_erased(&self, purge: &Purge) -> Result<Progress, JobError> {
        match self.origin(purge).await? {
            Some(_) => Ok(Progress::Done),
            None => Ok(cleanup::forget(&self.db, purge.repository_id).await?),
        }
    }
}

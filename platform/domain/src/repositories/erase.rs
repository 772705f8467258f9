//! Erasing the data of a deleted or purged repository, in bounded rounds.
//!
//! The first round runs in the request, which is enough for most repositories. The rest is the job
//! [`PurgeRepository`]. The repository's own row goes last, so the reconciler finds whatever a crash
//! interrupts, even while the job tables do not exist.

use std::fmt::Debug;
use std::sync::{Arc, PoisonError};

use async_trait::async_trait;
use futures_util::{StreamExt, stream};
use platform_db::{Batch, DbError, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};
use storage_node_api::RepositoryId;
use storage_node_api::order::{Command, Refusal};

use crate::limits::{CONCURRENT_PURGE_STEPS, DELETE_BATCH};
use crate::permissions::Subject;
use crate::repositories::removed::{KIND, select_removed};
use crate::repositories::repository::select_rows;
use crate::repositories::{Repositories, Repository};
use crate::{CommitError, RepositoryKey, keys};

/// A module's part of erasing a repository. Every step is called until all report
/// [`Progress::Done`] in one round; then the repository's row is deleted. Steps run concurrently, so a step must
/// not find its data through another step's rows.
///
/// The forge owns its steps, so a step must not hold the forge: that cycle would never be dropped.
#[async_trait]
pub trait PurgeStep: Debug + Send + Sync {
    /// Deletes or unlinks a bounded amount of the repository's data, such as [`DELETE_BATCH`] rows.
    /// It must be safe to repeat, and to run in two processes at once.
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError>;
}

/// Continues erasing a repository, one round per run.
#[derive(Serialize, Deserialize)]
pub(crate) struct PurgeRepository {
    repository: RepositoryKey,
}

impl Job for PurgeRepository {
    const NAME: &'static str = "repository.purge";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

impl PurgeRepository {
    pub(crate) async fn run(repositories: Repositories, job: Self) -> Result<Progress, JobError> {
        match repositories.being_erased(job.repository).await? {
            Some(repository) => repositories.erase_round(&repository).await,
            None => Ok(Progress::Done),
        }
    }
}

/// The result of the first round.
#[derive(Clone, Copy)]
pub(super) enum Erased {
    Completely,
    Partly,
    Failed,
}

impl Repositories {
    /// Adds a step to the erasing of every repository, for all clones of this service.
    pub fn add_purge_step(&self, step: Arc<dyn PurgeStep>) {
        let steps = self.purge_steps.write();
        steps.unwrap_or_else(PoisonError::into_inner).push(step);
    }

    /// Runs one round, and leaves what remains to the purge job.
    pub(super) async fn erase_or_defer(&self, repository: &Repository) -> Erased {
        let id = repository.storage;
        let erased = match self.erase_round(repository).await {
            Ok(Progress::Done) => return Erased::Completely,
            Ok(Progress::More) => Erased::Partly,
            Err(error) => {
                tracing::warn!(repo.id = %id, error, "cannot erase a repository, retrying later");
                Erased::Failed
            }
        };
        if let Err(error) = self.defer(repository.key).await {
            tracing::warn!(repo.id = %id, %error, "cannot enqueue a purge, leaving it to the reconciler");
        }
        erased
    }

    /// Frees the repository's name and enqueues the purge job. These are two batches because the job
    /// tables may not exist yet.
    async fn defer(&self, repository: RepositoryKey) -> Result<(), DbError> {
        // No valid name contains a slash.
        let free_name = sql!(
            "UPDATE repositories SET name_key = $2 WHERE id = $1 AND state = 'deleting'",
            repository,
            format!("/{repository}")
        );
        self.db.execute(free_name).await?;
        let mut batch = Batch::new();
        PurgeRepository { repository }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Returns the repository if it is past the point of no return and still has its row.
    async fn being_erased(&self, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
        let deleting = sql!("WHERE r.id = $1 AND r.state = 'deleting'", key);
        let purging = sql!("AND m.thing = $1 AND m.state = 'purging'", key);
        self.first_row([
            (select_rows(Subject::Nobody), deleting),
            (select_removed(Subject::Nobody), purging),
        ])
        .await
    }

    /// Deletes its and its wiki's records, then a bounded amount of each module's data, and the
    /// repository's row once nothing else is left.
    async fn erase_round(&self, repository: &Repository) -> Result<Progress, JobError> {
        self.delete_record(repository.storage).await?;
        self.delete_record(repository.wiki().storage).await?;
        if self.run_purge_steps(repository).await? == Progress::More
            || self.erase_dependents(repository.key).await? == Progress::More
        {
            return Ok(Progress::More);
        }
        let key = repository.key;
        let mut batch = Batch::from(keys::delete_of_repository(key));
        batch.extend([
            sql!(
                "DELETE FROM repositories WHERE id = $1 AND state = 'deleting'",
                key
            ),
            sql!("DELETE FROM removed_repositories WHERE id = $1", key),
            sql!(
                "DELETE FROM repository_topics WHERE repository_id = $1",
                key
            ),
            sql!(
                "DELETE FROM repository_licenses WHERE repository_id = $1",
                key
            ),
            sql!(
                "DELETE FROM repository_properties WHERE repository_id = $1",
                key
            ),
            sql!("DELETE FROM automations WHERE repository_id = $1", key),
            sql!("DELETE FROM collaborators WHERE repository_id = $1", key),
            sql!(
                "DELETE FROM team_repositories WHERE repository_id = $1",
                key
            ),
            sql!(
                "DELETE FROM repository_transfers WHERE repository_id = $1",
                key
            ),
            sql!(
                "DELETE FROM repository_redirects WHERE repository_id = $1",
                key
            ),
            sql!(
                "DELETE FROM removals WHERE kind = $1 AND thing = $2 AND state = 'purging'",
                KIND,
                key
            ),
        ]);
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }

    /// Runs every step once, even if another fails. Each waits for at least one commit, which may cross regions.
    async fn run_purge_steps(&self, repository: &Repository) -> Result<Progress, JobError> {
        let steps = (self.purge_steps.read())
            .unwrap_or_else(PoisonError::into_inner)
            .clone();
        let calls = Vec::from_iter(steps.iter().map(|step| step.purge(repository)));
        let results = stream::iter(calls).buffer_unordered(CONCURRENT_PURGE_STEPS);
        let mut has_more = false;
        for result in results.collect::<Vec<_>>().await {
            has_more |= result? == Progress::More;
        }
        Ok(Progress::more_if(has_more))
    }

    /// Detaches forks and deletes push certificates, statuses and grants, about [`DELETE_BATCH`] of each.
    async fn erase_dependents(&self, key: RepositoryKey) -> Result<Progress, DbError> {
        let statements = [
            // A fork that is being created keeps its origin, by which its creation is known to have failed.
            "UPDATE repositories SET fork_of = NULL WHERE id IN (SELECT id FROM repositories \
             WHERE fork_of = $1 AND state = 'active' ORDER BY id LIMIT $2)",
            "UPDATE removed_repositories SET fork_of = NULL WHERE id IN \
             (SELECT id FROM removed_repositories WHERE fork_of = $1 ORDER BY id LIMIT $2)",
            "DELETE FROM push_certificates WHERE request IN (SELECT request FROM push_certificates \
             WHERE repository_id = $1 ORDER BY created, request LIMIT $2)",
            "DELETE FROM commit_statuses WHERE id IN (SELECT id FROM commit_statuses \
             WHERE repository_id = $1 ORDER BY created, id LIMIT $2)",
            "DELETE FROM access WHERE repository_id = $1 AND account_id IN \
             (SELECT account_id FROM access WHERE repository_id = $1 LIMIT $2)",
        ];
        let batch = statements.map(|text| sql!(text, key, DELETE_BATCH));
        let results = self.db.execute_raw(Vec::from(batch)).await?;
        let has_more = results.iter().any(|rows| rows.changed >= DELETE_BATCH);
        Ok(Progress::more_if(has_more))
    }

    /// Seals and deletes a record in the storage tier. Does nothing if it is gone.
    pub(super) async fn delete_record(&self, id: RepositoryId) -> Result<(), CommitError> {
        for command in [Command::SealRepository(id), Command::DeleteRepository(id)] {
            match self.commits.commit(id.slot(), command).await {
                Ok(_) => {}
                Err(CommitError::Refused(Refusal::NoRepository(_))) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

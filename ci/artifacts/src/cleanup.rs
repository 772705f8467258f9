//! Removes archives that have expired, that exceed a repository's limit, or whose owner is gone.

use async_trait::async_trait;
use ci_engine::{RunDeleted, repository_is_writable};
use domain::repositories::PurgeStep;
use domain::{Repository, RepositoryKey};
use platform_db::{DbError, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::Artifacts;
use crate::archive::{Archive, Kind, State, select};
use crate::limits::{REPOSITORY_CACHES, ROWS_PER_STEP};

/// Removes unfinished uploads, unused caches and the content of expired artifacts.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "ci.sweep_archives";
}

/// Removes the least recently used caches of a repository that has too many.
#[derive(Serialize, Deserialize)]
pub(crate) struct Evict {
    pub(crate) repository: RepositoryKey,
}

impl Job for Evict {
    const NAME: &'static str = "ci.evict_caches";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

impl Artifacts {
    /// Returns the archives for one run of a background job.
    pub(crate) async fn next_step(&self, rest: Statement) -> Result<Vec<Archive>, DbError> {
        let query = SqlBuilder::new(select(rest))
            .push(sql!("LIMIT $1", ROWS_PER_STEP))
            .build();
        self.db.fetch_all(query).await
    }

    async fn delete_some(&self, rest: Statement) -> Result<Progress, JobError> {
        let archives = self.next_step(rest).await?;
        self.delete(&archives).await?;
        Ok(Progress::more_if(archives.len() == ROWS_PER_STEP))
    }
}

pub(crate) async fn sweep(store: Artifacts, _: Sweep) -> Result<Progress, JobError> {
    let is_writable = repository_is_writable("ci_archives.repository_id");
    let due = sql!(
        format!("WHERE state IN ('uploading', 'stored') AND expires <= $1 AND {is_writable}"),
        store.db.now()
    );
    let due = store.next_step(due).await?;
    for archive in &due {
        // A cache may have been used meanwhile, or an upload finished.
        let unchanged = sql!("id = $1 AND expires = $2", archive.id, archive.expires);
        let batch = if (archive.kind, archive.state) == (Kind::Artifact, State::Stored) {
            let expire = sql!(
                "UPDATE ci_archives SET state = 'expired' WHERE id = $1",
                archive.id
            );
            [store.release_content(&unchanged), vec![expire]].concat()
        } else {
            store.delete_where(&unchanged)
        };
        store.db.execute(batch).await?;
    }
    Ok(Progress::more_if(due.len() == ROWS_PER_STEP))
}

pub(crate) async fn evict(store: Artifacts, job: Evict) -> Result<Progress, JobError> {
    let (mut count, mut bytes) = store.cache_usage(job.repository).await?;
    let oldest =
        "WHERE repository_id = $1 AND kind = 'cache' AND state = 'stored' ORDER BY expires";
    let mut oldest = store.next_step(sql!(oldest, job.repository)).await?;
    oldest.retain(|cache| {
        let is_over = count > REPOSITORY_CACHES || bytes > store.max_size(Kind::Cache);
        (count, bytes) = (count.saturating_sub(1), bytes.saturating_sub(cache.size));
        is_over
    });
    store.delete(&oldest).await?;
    Ok(Progress::more_if(oldest.len() == ROWS_PER_STEP))
}

/// Removes a deleted run's artifacts and unfinished uploads. Its caches belong to their ref, and stay.
pub(crate) async fn remove_of_run(
    store: Artifacts,
    event: RunDeleted,
) -> Result<Progress, JobError> {
    let rest = "WHERE run_id = $1 AND (kind = 'artifact' OR state = 'uploading')";
    store.delete_some(sql!(rest, event.run)).await
}

#[async_trait]
impl PurgeStep for Artifacts {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        self.delete_some(sql!("WHERE repository_id = $1", repository.key))
            .await
    }
}

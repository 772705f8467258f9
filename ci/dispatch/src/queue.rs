//! Reads the queued jobs in the order in which they start, and matches them with runners.

use std::collections::BTreeSet;
use std::sync::Arc;

use ci_engine::{Engine, JobId, Json};
use domain::allow_lists::AllowList;
use domain::{AccountId, RepositoryKey};
use frontend_core::request::Peer;
use platform_db::read_only::writable_condition;
use platform_db::{DbError, SqlBuilder, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::runners::{DEFAULT_GROUP, Runner};

/// The jobs of the first page, which usually suffices, and of later ones.
const FIRST_PAGE: usize = 128;
const LATER_PAGES: usize = 2000;

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct QueuedJob {
    pub(crate) id: JobId,
    pub(crate) labels: Json<Vec<String>>,
    runner_group: String,
    repository_id: RepositoryKey,
    owner_id: i64,
    priority: i64,
    since: Timestamp,
    has_allow_list: bool,
    /// The owner's IP allow list, which the cursor loads.
    #[serde(skip)]
    allow_list: Arc<AllowList>,
}

/// The properties of a runner that decide which jobs it may take.
pub(crate) struct Profile<'a> {
    pub(crate) peer: Peer,
    pub(crate) holder: i64,
    pub(crate) labels: &'a [String],
    pub(crate) group: Option<&'a str>,
    pub(crate) repositories: Option<&'a [RepositoryKey]>,
}

impl<'a> Profile<'a> {
    pub(crate) fn of(runner: &'a Runner, peer: Peer) -> Self {
        Self {
            peer,
            holder: runner.holder_id,
            labels: &runner.labels,
            group: runner.group_name.as_deref(),
            repositories: runner.repositories.0.as_deref(),
        }
    }

    pub(crate) fn matches(&self, job: &QueuedJob) -> bool {
        let group = self.group.unwrap_or(DEFAULT_GROUP);
        [0, job.owner_id, job.repository_id.0].contains(&self.holder)
            && job.allow_list.admits(self.peer.0)
            && job.labels.iter().all(|label| self.labels.contains(label))
            && (job.runner_group.is_empty()
                || job.runner_group.to_lowercase() == group.to_lowercase())
            && self
                .repositories
                .is_none_or(|all| all.contains(&job.repository_id))
    }
}

/// A position in the queue.
#[derive(Default)]
pub(crate) struct Cursor {
    last: Option<QueuedJob>,
    is_at_end: bool,
}

impl Cursor {
    /// Returns the next page, or `None` after the last. It omits the jobs of owners that are read-only or at their limit.
    pub(crate) async fn next(
        &mut self,
        engine: &Engine,
    ) -> Result<Option<Vec<QueuedJob>>, DbError> {
        if self.is_at_end {
            return Ok(None);
        }
        let mut query = SqlBuilder::new(sql!(format!(
            "SELECT j.id, j.labels, j.runner_group, j.repository_id, r.owner_id, j.priority, j.since, \
             CASE WHEN EXISTS (SELECT 1 FROM allow_lists l WHERE l.organization_id = r.owner_id) \
             THEN 1 ELSE 0 END AS has_allow_list \
             FROM ci_jobs j JOIN repositories r ON r.id = j.repository_id \
             WHERE j.status = 'queued' AND r.state = 'active' AND {}",
            writable_condition("r.owner_id")
        )));
        if let Some(last) = &self.last {
            let after = "AND (j.priority < $1 OR (j.priority = $1 AND (j.since > $2 OR (j.since = $2 AND j.id > $3))))";
            query.push(sql!(after, last.priority, last.since, last.id));
        }
        let limit = if self.last.is_some() {
            LATER_PAGES
        } else {
            FIRST_PAGE
        };
        let query = query
            .push(sql!(
                "ORDER BY j.priority DESC, j.since, j.id LIMIT $1",
                limit
            ))
            .build();
        let mut jobs: Vec<QueuedJob> = engine.db.fetch_all(query).await?;
        (self.last, self.is_at_end) = (jobs.last().cloned(), jobs.len() < limit);
        let owners = jobs.iter().map(|job| job.owner_id).collect();
        let full = engine.owners_at_job_limit(owners).await?;
        jobs.retain(|job| !full.contains(&job.owner_id));
        load_allow_lists(engine, &mut jobs).await?;
        Ok(Some(jobs))
    }
}

async fn load_allow_lists(engine: &Engine, jobs: &mut [QueuedJob]) -> Result<(), DbError> {
    let owners: BTreeSet<i64> = jobs
        .iter()
        .filter(|job| job.has_allow_list)
        .map(|job| job.owner_id)
        .collect();
    for owner in owners {
        let list = Arc::new(engine.state.forge.allow_lists.get(AccountId(owner)).await?);
        for job in jobs.iter_mut().filter(|job| job.owner_id == owner) {
            job.allow_list = Arc::clone(&list);
        }
    }
    Ok(())
}

//! Advances the runs whose queued jobs have gained or lost their runners, or that a rule now ends.
//!
//! A runner goes offline by staying silent, which nothing announces. So one periodic job reads the whole queue. It writes
//! nothing for a run that has not changed.

use std::collections::hash_map::Entry;
use std::collections::{BTreeSet, HashMap};

use domain::RepositoryKey;
use platform_db::{Batch, DbError, sql};
use platform_jobs::{Job as _, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::availability::Requirement;
use crate::rules::RuleChain;
use crate::{Engine, Json, RunId, RunnerPool};

/// The most jobs in one query, and so the most runs that one batch advances.
const JOBS_PER_PAGE: usize = 200;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct CheckQueue;

impl platform_jobs::Job for CheckQueue {
    const NAME: &'static str = "ci.check_queue";
}

#[derive(Deserialize)]
struct QueuedJob {
    id: i64,
    run_id: RunId,
    repository_id: RepositoryKey,
    labels: Json<Vec<String>>,
    runner_group: String,
    message: String,
}

/// The inputs that decide whether a repository's queued jobs wait.
struct Supply {
    pools: Option<Vec<RunnerPool>>,
    rules: RuleChain,
}

impl Supply {
    async fn load(engine: &Engine, key: RepositoryKey) -> Result<Option<Self>, DbError> {
        let Some(repository) = engine.state.forge.repositories.by_key(key).await? else {
            return Ok(None);
        };
        let (rules, pools) =
            tokio::try_join!(engine.rules(&repository), engine.pools(&repository))?;
        Ok(Some(Self { pools, rules }))
    }

    fn changes(&self, job: &QueuedJob) -> bool {
        let Some(pools) = &self.pools else {
            return false;
        };
        let needed = Requirement {
            labels: &job.labels,
            group: &job.runner_group,
        };
        let availability = needed.availability(pools);
        needed.message(availability) != job.message
            || (availability.is_none() && needed.ending_rule(&self.rules).is_some())
    }
}

impl Engine {
    /// Adds the statement that applies changed rules to the queued jobs.
    pub fn check_queue(&self, batch: &mut Batch) -> Result<(), DbError> {
        CheckQueue.enqueue(&self.db, batch)
    }
}

pub(crate) async fn check(engine: Engine, _: CheckQueue) -> Result<Progress, JobError> {
    // `+ 0` keeps the planner on the index of the queue.
    let select = "SELECT id, run_id, repository_id, labels, runner_group, message FROM ci_jobs \
        WHERE status = 'queued' AND id + 0 > $1 ORDER BY id + 0 LIMIT $2";
    let (mut supplies, mut after) = (HashMap::new(), 0);
    loop {
        let jobs = engine.db.fetch_all(sql!(select, after, JOBS_PER_PAGE));
        let (jobs, mut changed): (Vec<QueuedJob>, _) = (jobs.await?, BTreeSet::new());
        for job in &jobs {
            let key = job.repository_id;
            if let Entry::Vacant(entry) = supplies.entry(key) {
                entry.insert(Box::pin(Supply::load(&engine, key)).await?);
            }
            // Advancing cancels the runs of a deleted repository.
            let supply = supplies[&key].as_ref();
            if supply.is_none_or(|it| it.changes(job)) {
                changed.insert(job.run_id);
            }
        }
        let mut batch = Batch::new();
        for run in changed {
            engine.wake(run, &mut batch)?;
        }
        if !batch.is_empty() {
            engine.db.execute(batch).await?;
        }
        match jobs.get(JOBS_PER_PAGE - 1) {
            Some(last) => after = last.id,
            None => return Ok(Progress::Done),
        }
    }
}

//! The job that runs an owner's imports, and decides what follows an error.

use std::time::Duration;

use domain::{AccountId, DbError};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::ImportModule;
use crate::import::{Import, State, TOPIC};
use crate::limits::{ATTEMPTS, FAILED_LIFETIME, FIRST_BACKOFF, JOB_TIMEOUT};
use crate::run::{Run, Stop};

/// Advances the oldest import of an owner that is due. One at a time keeps an organisation's move
/// within the source's limits on concurrent requests, and leaves workers for other jobs.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunImports {
    pub(crate) owner: AccountId,
}

impl Job for RunImports {
    const NAME: &'static str = "import.run";
    const TIMEOUT: Duration = JOB_TIMEOUT;

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

pub(crate) async fn run_imports(
    module: ImportModule,
    job: RunImports,
) -> Result<Progress, JobError> {
    let (db, repositories) = (&module.db, &module.state.forge.repositories);
    let now = db.now();
    let due = "m.owner_id = $1 AND m.due <= $2 ORDER BY m.created, m.id";
    let Some(import) = module.first(sql!(due, job.owner, now)).await? else {
        let next = "SELECT due FROM imports WHERE owner_id = $1 AND due > $2 ORDER BY due LIMIT 1";
        if let Some(due) = db
            .fetch_optional::<Timestamp>(sql!(next, job.owner, now))
            .await?
        {
            let mut batch = Batch::new();
            job.enqueue_after(db, &mut batch, due.since(db.now()))?;
            db.execute(batch).await?;
        }
        return Ok(Progress::Done);
    };
    // Without its repository, it was cancelled or finished since it was read.
    let Some(repository) = repositories.importing(import.repository_id).await? else {
        return Ok(Progress::More);
    };
    let result = if import.state == State::Failed {
        let batch = import.is_unchanged().into();
        repositories.abandon_import(&repository, batch).await
    } else if !module.creator_may_continue(&import).await? {
        let message = "the user who started the import may no longer create repositories here; \
                       an owner can continue it";
        record(&module, &import, Stop::Permanent(message.to_owned())).await
    } else {
        let mut run = Run::new(&module, import, repository);
        match Box::pin(run.advance()).await {
            Ok(()) => Ok(()),
            Err(stop) => record(&module, &run.import, stop).await,
        }
    };
    match result {
        Err(error) if error.failed_guard().is_none() => Err(error.into()),
        _ => Ok(Progress::More),
    }
}

/// Stores why an import stopped, and when it continues.
async fn record(module: &ImportModule, import: &Import, stop: Stop) -> Result<(), DbError> {
    let (now, failures) = (module.db.now(), import.failures + 1);
    let (state, failures, due, message) = match stop {
        Stop::Superseded => return Ok(()),
        Stop::RateLimited(until) => {
            let message = "the source's rate limit is exhausted".to_owned();
            (State::Running, import.failures, until, message)
        }
        Stop::Temporary(message) if failures < ATTEMPTS => {
            let due = now.plus(FIRST_BACKOFF * 2_u32.pow(import.failures));
            (State::Running, failures, due, message)
        }
        Stop::Temporary(message) | Stop::Permanent(message) => {
            (State::Failed, failures, now.plus(FAILED_LIFETIME), message)
        }
    };
    tracing::info!(
        import = import.id.0,
        state = state.as_str(),
        reason = message,
        "an import stopped"
    );
    let update = "UPDATE imports SET state = $2, failures = $3, due = $4, message = $5, \
                  revision = revision + 1 WHERE id = $1";
    let update = sql!(
        update,
        import.id,
        state,
        failures,
        due,
        message.replace('\0', " ")
    );
    let mut batch = Batch::from(vec![import.is_unchanged(), update]);
    batch.notify(TOPIC);
    module.db.execute(batch).await.map(drop)
}

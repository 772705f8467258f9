//! The jobs that run an owner's imports and updates, and decide what follows an error.

use std::time::Duration;

use domain::{AccountId, DbError, Repository};
use platform_db::{Batch, Db, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use platform_outbound::RetryPolicy;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::ImportModule;
use crate::import::{Import, ImportId, State, TOPIC, end_update};
use crate::limits::{FAILED_LIFETIME, JOB_TIMEOUT};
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
    const LANE: Lane = Lane::Own(4);

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

/// The same for updates.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunUpdates {
    owner: AccountId,
}

impl Job for RunUpdates {
    const NAME: &'static str = "import.update";
    const TIMEOUT: Duration = JOB_TIMEOUT;
    const LANE: Lane = Lane::Own(4);

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

/// Adds to a batch the job that runs an owner's imports or updates.
pub(crate) fn enqueue(
    db: &Db,
    batch: &mut Batch,
    owner: AccountId,
    is_update: bool,
) -> Result<(), DbError> {
    if is_update {
        RunUpdates { owner }.enqueue(db, batch)?;
    } else {
        RunImports { owner }.enqueue(db, batch)?;
    }
    Ok(())
}

pub(crate) async fn run_imports(
    module: ImportModule,
    job: RunImports,
) -> Result<Progress, JobError> {
    module.db.check_writable(job.owner.0).await?;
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
        advance(&module, import, repository).await
    };
    conclude(result)
}

pub(crate) async fn run_updates(
    module: ImportModule,
    job: RunUpdates,
) -> Result<Progress, JobError> {
    module.db.check_writable(job.owner.0).await?;
    let (db, now) = (&module.db, module.db.now());
    let next = "SELECT p.id, p.due FROM imports m JOIN import_updates p ON p.id = m.id WHERE m.owner_id = $1 \
                ORDER BY CASE WHEN p.due <= $2 THEN 0 ELSE p.due END, m.created, m.id LIMIT 1";
    let next = db.fetch_optional::<(ImportId, Timestamp)>(sql!(next, job.owner, now));
    let Some((id, due)) = next.await? else {
        return Ok(Progress::Done);
    };
    if due > now {
        let mut batch = Batch::new();
        job.enqueue_after(db, &mut batch, due.since(now))?;
        db.execute(batch).await?;
        return Ok(Progress::Done);
    }
    let import = module
        .first(sql!("m.id = $1 AND r.state = 'active'", id))
        .await?;
    let result = match import {
        // Its repository was deleted or transferred.
        None => db.execute(Vec::from(end_update(id))).await.map(drop),
        Some(import) if import.update_id.is_none() || import.due != Some(due) => Ok(()),
        Some(import) if import.state == State::Failed => {
            let mut batch = Batch::from(import.is_unchanged());
            batch.extend(end_update(id));
            db.execute(batch).await.map(drop)
        }
        Some(import) => Box::pin(continue_update(&module, import)).await,
    };
    conclude(result)
}

/// Advances an update, if its user could still start it.
async fn continue_update(module: &ImportModule, import: Import) -> Result<(), DbError> {
    let viewer = module.user_of(&import).await?;
    let may_create = module.creator_may_continue(&import).await?;
    let stop = match module.authorize_update(&viewer, &import).await {
        Ok(repository) if may_create => return advance(module, import, repository).await,
        Err(error) if error.status().is_server_error() => Stop::Temporary(error.message().to_owned()),
        _ => Stop::Permanent(
            "the user who started the update no longer owns the repository, or it has become read-only; \
             an owner can continue it"
                .to_owned(),
        ),
    };
    record(module, &import, stop).await
}

async fn advance(
    module: &ImportModule,
    import: Import,
    repository: Repository,
) -> Result<(), DbError> {
    let mut run = Box::new(Run::new(module, import, repository));
    match Box::pin(run.advance()).await {
        Ok(()) => Ok(()),
        Err(stop) => record(module, &run.import, stop).await,
    }
}

/// Lets a job continue. A failed guard means that someone else has changed the import.
fn conclude(result: Result<(), DbError>) -> Result<Progress, JobError> {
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
        Stop::Temporary(message)
            if RetryPolicy::RESCHEDULED
                .next_delay(import.failures)
                .is_some() =>
        {
            let due = now.plus(RetryPolicy::RESCHEDULED.delay(import.failures));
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
    let update = import.set(sql!(
        "state = $1, failures = $2, due = $3, message = $4",
        state,
        failures,
        due,
        message.replace('\0', " ")
    ));
    let mut batch = Batch::from(vec![import.is_unchanged(), update]);
    batch.notify(TOPIC);
    module.db.execute(batch).await.map(drop)
}

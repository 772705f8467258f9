//! Runs jobs again whose runner was lost or shut down, as happens on preemptible machines.

use ci_engine::{Conclusion, Engine, Error, Job, Rerun, RunChanged};
use platform_jobs::{JobError, Progress};

use crate::limits::AUTOMATIC_ATTEMPTS;

/// Returns whether interruptions alone made a run fail, and no deployment was under way.
fn is_only_interrupted(jobs: &[Job]) -> bool {
    let needs_person = |job: &Job| {
        let has_failed = !job.is_call && job.conclusion == Some(Conclusion::Failure);
        let was_deploying = !job.environment.is_empty() && job.started.is_some();
        (has_failed && !job.is_interrupted())
            || (was_deploying && job.conclusion != Some(Conclusion::Success))
    };
    jobs.iter().any(Job::is_interrupted) && !jobs.iter().any(needs_person)
}

pub(crate) async fn rerun(engine: Engine, event: RunChanged) -> Result<Progress, JobError> {
    let has_failed = matches!(
        event.conclusion,
        Some(Conclusion::Failure | Conclusion::Cancelled)
    );
    if !has_failed || event.attempt >= AUTOMATIC_ATTEMPTS {
        return Ok(Progress::Done);
    }
    let run = engine.find_run(event.run).await?;
    let run = run.filter(|run| run.attempt == event.attempt && run.cancellations == 0);
    let repository = engine
        .state
        .forge
        .repositories
        .by_key(event.repository)
        .await?;
    let Some((run, repository)) = run.zip(repository.filter(|it| it.archived.is_none())) else {
        return Ok(Progress::Done);
    };
    let is_wanted = engine.policy(&repository).await?.rerun_interrupted == Some(true);
    if !is_wanted || !is_only_interrupted(&engine.jobs(run.id, run.attempt).await?) {
        return Ok(Progress::Done);
    }
    match engine
        .rerun(&run, Rerun::Failed, run.triggering_actor_id)
        .await
    {
        Ok(()) | Err(Error::Conflict(_)) => Ok(Progress::Done),
        Err(error) => Err(error.into()),
    }
}

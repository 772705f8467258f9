//! Cancels, approves and deletes runs.

use platform_db::{Batch, Guard, Statement, sql};
use platform_jobs::Event;

use crate::cleanup::delete_run;
use crate::limits::message;
use crate::{Engine, Error, Job, Result, Run, RunDeleted};

impl Engine {
    async fn change(&self, run: &Run, mut batch: Batch, conflict: &str) -> Result<()> {
        self.wake(run.id, &mut batch)?;
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(Error::Conflict(conflict.to_owned())),
        }
    }

    /// Cancels a run for a reason that its page shows. Jobs whose `if` stays true continue, and runners
    /// get time to run their last steps, unless `force` is set.
    #[boxed::future]
    pub async fn cancel_run(&self, run: &Run, reason: &str, force: bool) -> Result<()> {
        let update = "UPDATE ci_runs SET version = version + 1, message = $2, \
            cancellations = CASE WHEN cancellations > $3 THEN cancellations ELSE $3 END \
            WHERE id = $1 AND status <> 'completed'";
        let update = sql!(update, run.id, message(reason), 1 + u32::from(force));
        self.change(
            run,
            update.guarded(Guard::Rows(1)).into(),
            "the run is already completed",
        )
        .await
    }

    /// Requires a job's runner to stop it, and makes it fail for a reason that its page shows. Does
    /// nothing to a job that has ended or is being stopped.
    #[boxed::future]
    pub async fn fail_job(&self, job: &Job, reason: &str) -> Result<()> {
        let update = "UPDATE ci_jobs SET version = version + 1, stopped = $2, conclusion = 'failure', \
                      message = $3 WHERE id = $1 AND status = 'in_progress' AND stopped IS NULL";
        let update = sql!(update, job.id, self.db.now(), message(reason));
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        self.wake(job.run_id, &mut batch)?;
        self.try_execute(batch).await?;
        Ok(())
    }

    /// Lets a run from a fork start.
    #[boxed::future]
    pub async fn approve_run(&self, run: &Run, audit: Option<Statement>) -> Result<()> {
        let update = "UPDATE ci_runs SET version = version + 1, needs_approval = 0 \
                      WHERE id = $1 AND needs_approval = 1 AND cancellations = 0";
        let mut batch = Batch::from(sql!(update, run.id).guarded(Guard::Rows(1)));
        batch.extend(audit);
        self.change(run, batch, "the run does not wait for approval")
            .await
    }

    /// Deletes a completed run with its jobs, logs and artifacts.
    #[boxed::future]
    pub async fn delete_run(&self, run: &Run, audit: Option<Statement>) -> Result<()> {
        let is_completed = sql!(
            "SELECT id FROM ci_runs WHERE id = $1 AND status = 'completed'",
            run.id
        );
        let mut batch = Batch::from(is_completed.guarded(Guard::Rows(1)));
        batch.extend(delete_run(run.id));
        batch.extend(audit);
        RunDeleted {
            repository: run.repository_id,
            run: run.id,
        }
        .publish(&self.db, &mut batch)?;
        match self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(Error::Conflict(
                "only a completed run can be deleted".to_owned(),
            )),
        }
    }
}

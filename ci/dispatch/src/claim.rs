//! `FetchTask`: waits for an offer and claims its job.

use std::sync::Arc;
use std::time::Duration;

use ci_engine::{Assignee, Job, Status};
use ci_protocol::action_policy::RUNNER_CAPABILITY;
use ci_protocol::runner::Task;
use domain::automations::pause_of;
use frontend_core::request::{BaseUrl, Peer};
use platform_db::{Batch, Guard, sql};
use tokio::sync::oneshot;

use crate::connect::ConnectError;
use crate::runners::Runner;
use crate::waiting::Offer;
use crate::{Dispatch, gitea};

/// The condition that the runner `$1` has no job, past or present. One that was queued again does not count.
const IS_UNUSED: &str = "NOT EXISTS (SELECT 1 FROM ci_jobs WHERE runner_id = $1)";

impl Dispatch {
    /// Returns a task as soon as there is one, or `None` after `hold`.
    pub(crate) async fn next_task(
        self: &Arc<Self>,
        mut runner: Runner,
        peer: Peer,
        url: BaseUrl,
        hold: Duration,
    ) -> Result<Option<Task>, ConnectError> {
        let deadline = tokio::time::Instant::now() + hold;
        loop {
            if runner.is_ephemeral && runner.is_busy {
                runner.is_disabled = true;
            } else if runner.is_ephemeral && self.has_completed_job(&runner).await? {
                self.runners.delete(&runner, Batch::new()).await?;
                return Err(ConnectError::unknown_runner());
            }
            let left = deadline.saturating_duration_since(tokio::time::Instant::now());
            let Some(offer) = self.waiting.next_offer(&runner, peer, left).await? else {
                return Ok(None);
            };
            // The claim is a task of its own, so that it can undo itself if the request is dropped.
            let (sender, claimed) = oneshot::channel();
            let claim = Arc::clone(self).claim(offer, runner.clone(), url.clone(), sender);
            self.engine
                .db
                .runtime()
                .tasks
                .spawn("claim CI job", Box::pin(claim));
            if let Some(task) = claimed.await.unwrap_or(Ok(None))? {
                return Ok(Some(task));
            } else if !hold.is_zero() && deadline <= tokio::time::Instant::now() {
                return Ok(None);
            }
            runner = self
                .runners
                .find(runner.id)
                .await?
                .ok_or_else(ConnectError::unknown_runner)?;
        }
    }

    async fn has_completed_job(&self, runner: &Runner) -> Result<bool, ConnectError> {
        let query = sql!(
            "SELECT id FROM ci_jobs WHERE runner_id = $1 AND status = 'completed' LIMIT 1",
            runner.id
        );
        Ok(self.engine.db.fetch_optional::<i64>(query).await?.is_some())
    }

    async fn claim(
        self: Arc<Self>,
        mut offer: Offer,
        runner: Runner,
        url: BaseUrl,
        sender: oneshot::Sender<ci_engine::Result<Option<Task>>>,
    ) {
        let (job, result) = match Box::pin(self.assign(&mut offer, &runner, &url)).await {
            Ok(Some((job, task))) => (Some(job), Ok(Some(task))),
            other => (None, other.map(|_| None)),
        };
        drop(offer);
        if sender.send(result).is_err()
            && let Some(job) = job
            && let Err(error) = self.engine.release(&job, runner.id.0).await
        {
            tracing::warn!(%error, job = %job.id, "cannot release a CI job; it is queued again in a minute");
        }
    }

    async fn assign(
        &self,
        offer: &mut Offer,
        runner: &Runner,
        url: &BaseUrl,
    ) -> ci_engine::Result<Option<(Job, Task)>> {
        let Some(job) = self
            .engine
            .find_job(offer.job)
            .await?
            .filter(|job| job.status == Status::Queued)
        else {
            offer.is_used = true;
            return Ok(None);
        };
        // The offer was made for the runner as it was when its request arrived.
        let unchanged = format!(
            "WHERE id = $1 AND revision = $2 AND {} IS NULL",
            pause_of("$1")
        );
        let guard = match runner.is_ephemeral {
            true => {
                format!("UPDATE ci_runners SET revision = revision + 1 {unchanged} AND {IS_UNUSED}")
            }
            false => format!("SELECT id FROM ci_runners {unchanged}"),
        };
        let guard = Batch::from(sql!(guard, runner.id, runner.revision).guarded(Guard::Rows(1)));
        let assignee = Assignee {
            id: runner.id.0,
            name: &runner.name,
            server_url: url.as_str(),
        };
        let applies_policy = runner.version.contains(RUNNER_CAPABILITY);
        let assigned = self.engine.assign_to(&job, assignee, applies_policy, guard);
        let Some(mut task) = assigned.await? else {
            return Ok(None);
        };
        offer.is_used = true;
        if !runner.version.starts_with("devflow") {
            gitea::adapt(&mut task, &job, runner, url.as_str());
        }
        Ok(Some((job, task)))
    }
}

//! The job that sends a hook's deliveries and retries them.
//!
//! The job takes a lease on the hook, starts a task and returns, so a slow target occupies no
//! worker. The task stores the results, ends the lease and wakes the job. If its process dies, the
//! job runs again when the lease is over.

use std::sync::Arc;
use std::time::Duration;

use domain::automations::Pause;
use futures_util::future::join_all;
use platform_db::{Batch, DbError, Guard, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::HttpError;
use platform_resources::Work;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use super::request::Secrets;
use super::{Cause, Delivery, Exchange, State};
use crate::WebhooksModule;
use crate::cleanup::delete_deliveries;
use crate::error::HookError;
use crate::hook::{Hook, HookId};
use crate::limits::{
    BUSY_PAUSE, CONCURRENT_DELIVERIES, LEASE_MARGIN, MAX_ATTEMPTS, MAX_BACKOFF, MIN_BACKOFF,
    ROUNDS_PER_LEASE, ROUNDS_TIME,
};

/// Sends a hook's due deliveries, or deletes all of them if the hook is gone.
#[derive(Serialize, Deserialize)]
pub(crate) struct Deliver {
    pub(crate) hook: HookId,
}

impl Job for Deliver {
    const NAME: &'static str = "webhook.deliver";

    fn owner(&self) -> Option<Statement> {
        let select = "SELECT coalesce(r.owner_id, w.holder_id) FROM webhooks w \
             LEFT JOIN repositories r ON r.id = w.holder_id AND w.scope = 'repository' WHERE w.id = $1";
        Some(sql!(select, self.hook))
    }

    fn dedup_key(&self) -> Option<String> {
        Some(self.hook.to_string())
    }
}

pub(crate) async fn deliver(webhooks: WebhooksModule, job: Deliver) -> Result<Progress, JobError> {
    let db = &webhooks.db;
    let Some(mut hook) = webhooks.by_id(job.hook).await? else {
        return Ok(delete_deliveries(db, sql!("hook_id = $1", job.hook)).await?);
    };
    // The deliveries wait, and resuming the hook queues this job again.
    if hook.pause == Some(Pause::Restored) {
        return Ok(Progress::Done);
    }
    let next = "SELECT next_attempt FROM webhook_deliveries \
                WHERE hook_id = $1 AND next_attempt >= 0 ORDER BY next_attempt LIMIT 1";
    let Some(next) = db.fetch_optional::<Timestamp>(sql!(next, hook.id)).await? else {
        return Ok(Progress::Done);
    };
    let wait = next.max(hook.busy_until).since(db.now());
    let permit = webhooks.senders.try_take(Work::current_tenant());
    let mut batch = Batch::new();
    let Some(permit) = permit.filter(|_| wait.is_zero()) else {
        let delay = if wait.is_zero() { BUSY_PAUSE } else { wait };
        job.enqueue_after(db, &mut batch, delay)?;
        db.execute(batch).await?;
        return Ok(Progress::Done);
    };
    let deliveries = webhooks.due(&hook).await?;
    let secrets = match webhooks.secrets_of(&hook).await {
        Err(HookError::Db(error)) => return Err(error.into()),
        secrets => secrets,
    };
    let lease = webhooks.client.timeout() + LEASE_MARGIN;
    let until = db.now().plus(lease);
    // The guard on `updated` ensures that the secrets belong to the URL.
    let take =
        "UPDATE webhooks SET busy_until = $2 WHERE id = $1 AND busy_until = $3 AND updated = $4";
    batch.push(sql!(take, hook.id, until, hook.busy_until, hook.updated).guarded(Guard::Rows(1)));
    job.enqueue_after(db, &mut batch, lease)?;
    match db.execute(batch).await {
        Err(error) if error.failed_guard().is_some() => return Ok(Progress::More),
        result => result?,
    };
    hook.busy_until = until;
    let tasks = Arc::clone(&db.runtime().tasks);
    let task = async move {
        if let Err(error) = webhooks.send_all(&hook, &secrets, deliveries).await {
            tracing::warn!(hook.id = hook.id.0, %error, "cannot store webhook results, sending again");
        }
        drop(permit);
    };
    tasks.spawn("send webhooks", Box::pin(task));
    Ok(Progress::Done)
}

/// Returns the delay after a number of failed attempts.
fn backoff(attempts: u32) -> Duration {
    let factor = 2_u32.saturating_pow(attempts - 1);
    MIN_BACKOFF.saturating_mul(factor).min(MAX_BACKOFF)
}

impl WebhooksModule {
    /// Sends deliveries, and those that follow them while the target is quick and accepts all.
    async fn send_all(
        &self,
        hook: &Hook,
        secrets: &Result<Secrets, HookError>,
        mut deliveries: Vec<Delivery>,
    ) -> Result<(), DbError> {
        let (mut last_state, mut batch) = (hook.last_state, Batch::new());
        let lease = self.client.timeout() + LEASE_MARGIN;
        let has_time = || hook.busy_until.since(self.db.now()) + ROUNDS_TIME > lease;
        for round in 1..=ROUNDS_PER_LEASE {
            let attempts = deliveries.iter().map(|it| self.attempt(hook, secrets, it));
            let results = join_all(Vec::from_iter(attempts)).await;
            last_state = results.last().map(|(state, _)| *state).or(last_state);
            let has_more = results.len() == CONCURRENT_DELIVERIES as usize
                || deliveries.iter().any(|it| it.is_awaited);
            let has_failed = results.iter().any(|(state, _)| *state != State::Succeeded);
            batch.extend(results.into_iter().map(|(_, update)| update));
            if !has_more || has_failed || round == ROUNDS_PER_LEASE || !has_time() {
                break;
            }
            self.db.execute(std::mem::take(&mut batch)).await?;
            deliveries = self.due(hook).await?;
            if !has_time() {
                break;
            }
        }
        batch.push(sql!(
            "UPDATE webhooks SET busy_until = 0, last_state = $3 WHERE id = $1 AND busy_until = $2",
            hook.id,
            hook.busy_until,
            last_state,
        ));
        Deliver { hook: hook.id }.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Makes one attempt. Returns the delivery's new state and the statement that stores the result.
    async fn attempt(
        &self,
        hook: &Hook,
        secrets: &Result<Secrets, HookError>,
        delivery: &Delivery,
    ) -> (State, Statement) {
        let (clock, mut exchange) = (&self.db.runtime().clock, Exchange::default());
        let (attempted, started) = (clock.now(), clock.monotonic());
        let (is_event, attempts) = (delivery.cause == Cause::Event, delivery.attempts + 1);
        let (status, error, may_retry) = match (hook.pause, secrets) {
            _ if is_event && !hook.is_active => (0, "the webhook is inactive".to_owned(), false),
            // The delivery stays in the log, from which it can be sent again.
            (Some(pause), _) => (0, pause.refusal("webhook"), false),
            (None, Err(error)) => (0, error.to_string(), true),
            (None, Ok(secrets)) => match self.post(hook, secrets, delivery, &mut exchange).await {
                Ok(status) => (status, String::new(), true),
                Err(error) => (
                    0,
                    error.to_string(),
                    !matches!(error, HttpError::Refused(_)),
                ),
            },
        };
        let state = match status {
            200..300 => State::Succeeded,
            _ if may_retry && is_event && attempts < MAX_ATTEMPTS => State::Pending,
            _ => State::Failed,
        };
        let duration = clock.monotonic().saturating_sub(started);
        self.metrics.record_attempt(state, duration);
        let update = sql!(
            "UPDATE webhook_deliveries SET attempts = $3, state = $4, next_attempt = $5, \
             attempted = $6, millis = $7, status_code = $8, error = $9, exchange = $10 \
             WHERE id = $1 AND attempts = $2",
            delivery.id,
            delivery.attempts,
            attempts,
            state,
            (state == State::Pending).then(|| clock.now().plus(backoff(attempts))),
            attempted,
            u32::try_from(duration.as_millis()).unwrap_or(u32::MAX),
            status,
            error.replace('\0', ""),
            serde_json::json!(exchange).to_string(),
        );
        (state, update)
    }
}

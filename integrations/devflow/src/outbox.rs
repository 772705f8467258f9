//! The queues of deliveries, and the job that sends them.
//!
//! Each service has one job, so one that is slow occupies at most one worker. A failure is the queue's
//! and not the job's: the queue is tried again for as long as it takes, and holds up no other.

use std::time::Duration;

use domain::automations::SiteTask;
use domain::{DbError, Repository, RepositoryKey};
use frontend_core::time::rfc3339;
use platform_db::{Batch, sql};
use platform_jobs::{Job, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::client::{SendError, Service};
use crate::error::{DONE, JobResult};
use crate::limits::{DELIVERIES_PER_RUN, MAX_BACKOFF, MAX_SERVICE_PAUSE, MIN_BACKOFF, RUN_TIME};
use crate::{Platform, derive_id};

/// A request that a service must get.
pub(crate) struct NewDelivery {
    pub(crate) service: Service,
    /// The path below the service's `/api/v1/`.
    pub(crate) path: &'static str,
    /// The idempotency key, without the repository's part.
    pub(crate) key: String,
    /// A JSON object, to which `repository` is added.
    pub(crate) body: Value,
    /// The deployment that fails if the service rejects the request.
    pub(crate) deployment: Option<i64>,
}

impl NewDelivery {
    pub(crate) fn new(service: Service, path: &'static str, key: String, body: Value) -> Self {
        Self {
            service,
            path,
            key,
            body,
            deployment: None,
        }
    }
}

#[derive(Deserialize)]
struct Queue {
    id: i64,
    due: Timestamp,
    failures: u32,
}

#[derive(Deserialize)]
struct Delivery {
    id: i64,
    idempotency_key: String,
    path: String,
    deployment_id: Option<i64>,
    body: String,
}

/// The state of a repository's deliveries to one service.
#[derive(Debug, Serialize, utoipa::ToSchema)]
#[schema(as = DevFlowServiceStatus)]
pub(crate) struct QueueStatus {
    /// Whether the service's address is set.
    enabled: bool,
    /// The deliveries that it has not accepted yet.
    pending: u64,
    /// The deliveries that it rejected. A sync sends them again.
    rejected: u64,
    /// When it last accepted one.
    last_delivered_at: Option<String>,
    /// When the next attempt is due.
    next_attempt_at: Option<String>,
    /// The reason why the last attempt failed, or else why the last delivery was rejected.
    last_error: Option<String>,
}

/// Sends the due deliveries of a service.
#[derive(Serialize, Deserialize)]
pub(crate) struct Deliver {
    pub(crate) service: Service,
}

impl Job for Deliver {
    const NAME: &'static str = "devflow.deliver";
    const MAX_ATTEMPTS: u32 = u32::MAX;

    fn dedup_key(&self) -> Option<String> {
        Some(self.service.as_str().to_owned())
    }
}

fn queue_id(repository: RepositoryKey, service: Service) -> i64 {
    derive_id(&format!("queue {repository} {}", service.as_str()))
}

fn backoff(earlier_failures: u32) -> Duration {
    let factor = 2_u32.saturating_pow(earlier_failures);
    MIN_BACKOFF.saturating_mul(factor).min(MAX_BACKOFF)
}

pub(crate) async fn deliver(platform: Platform, job: Deliver) -> JobResult {
    let db = &platform.db;
    // The deliveries of a service that was turned off wait until it is on again.
    if !platform.services.is_on(job.service) {
        return DONE;
    }
    let automations = &platform.state.forge.automations;
    if automations
        .is_task_paused(SiteTask::PlatformDeliveries)
        .await?
    {
        return DONE;
    }
    let first = "SELECT id, due, failures FROM devflow_queues WHERE service = $1 AND due >= 0 \
                 ORDER BY due, failures LIMIT 1";
    let Some(queue) = db.fetch_optional::<Queue>(sql!(first, job.service)).await? else {
        return DONE;
    };
    let wait = queue.due.since(db.now());
    if wait.is_zero() {
        Box::pin(platform.send_queue(job.service, queue)).await?;
        return Ok(Progress::More);
    }
    let mut batch = Batch::new();
    job.enqueue_after(db, &mut batch, wait)?;
    db.execute(batch).await?;
    DONE
}

impl Platform {
    /// Adds a delivery to the end of its queue, unless the queue holds one with its key.
    pub(crate) fn enqueue(
        &self,
        batch: &mut Batch,
        repository: &Repository,
        mut new: NewDelivery,
    ) -> Result<(), DbError> {
        let (service, queue) = (new.service, queue_id(repository.key, new.service));
        let key = format!("{}-{}", repository.key, new.key);
        new.body["repository"] = self.describe(repository);
        batch.push(sql!(
            "INSERT INTO devflow_queues (id, repository_id, service, last_number, due) \
             VALUES ($1, $2, $3, 1, $4) ON CONFLICT (id) DO UPDATE SET \
             last_number = devflow_queues.last_number + 1, due = coalesce(devflow_queues.due, $4)",
            queue,
            repository.key,
            service,
            self.db.now()
        ));
        batch.push(sql!(
            "INSERT INTO devflow_deliveries \
             (id, repository_id, queue_id, number, idempotency_key, path, deployment_id, body) \
             VALUES ($1, $2, $3, (SELECT last_number FROM devflow_queues WHERE id = $3), \
             $4, $5, $6, $7) ON CONFLICT (id) DO NOTHING",
            derive_id(&format!("delivery {queue} {key}")),
            repository.key,
            queue,
            key,
            new.path,
            new.deployment,
            new.body.to_string()
        ));
        Deliver { service }.enqueue(&self.db, batch)
    }

    /// Stores a delivery in a batch of its own.
    pub(crate) async fn send(
        &self,
        repository: &Repository,
        new: NewDelivery,
    ) -> Result<(), DbError> {
        let mut batch = Batch::new();
        self.enqueue(&mut batch, repository, new)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Makes a queue due now, with the deliveries that its service rejected.
    pub(crate) fn retry_queue(
        &self,
        batch: &mut Batch,
        repository: RepositoryKey,
        service: Service,
    ) -> Result<(), DbError> {
        let queue = queue_id(repository, service);
        let revive = "UPDATE devflow_deliveries SET rejected = 0, rejection = NULL \
                      WHERE queue_id = $1 AND rejected > 0";
        batch.push(sql!(revive, queue));
        let wake = "UPDATE devflow_queues SET due = $2 WHERE id = $1";
        batch.push(sql!(wake, queue, self.db.now()));
        Deliver { service }.enqueue(&self.db, batch)
    }

    /// Sends a queue's first deliveries in order, and stops at a failure.
    async fn send_queue(&self, service: Service, mut queue: Queue) -> Result<(), DbError> {
        let (db, started) = (&self.db, self.db.now());
        let first = "SELECT id, idempotency_key, path, deployment_id, body FROM devflow_deliveries \
                     WHERE queue_id = $1 AND rejected = 0 ORDER BY number LIMIT 1";
        for _ in 0..DELIVERIES_PER_RUN {
            let next = db.fetch_optional::<Delivery>(sql!(first, queue.id)).await?;
            let Some(delivery) = next.filter(|_| db.now().since(started) < RUN_TIME) else {
                break;
            };
            if let Some(error) = self.attempt(service, &queue, delivery).await? {
                return self.postpone(service, &queue, &error).await;
            }
            queue.failures = 0;
        }
        let requeue = "UPDATE devflow_queues SET due = CASE WHEN EXISTS (SELECT 1 FROM devflow_deliveries \
                       WHERE queue_id = $1 AND rejected = 0) THEN CAST($2 AS BIGINT) END WHERE id = $1";
        db.execute(sql!(requeue, queue.id, db.now()))
            .await
            .map(drop)
    }

    /// Sends a delivery and stores the service's decision. Returns the error if there is none yet.
    async fn attempt(
        &self,
        service: Service,
        queue: &Queue,
        delivery: Delivery,
    ) -> Result<Option<SendError>, DbError> {
        let key = Some(delivery.idempotency_key.as_str());
        let request = self
            .services
            .post(service, &delivery.path, key, delivery.body);
        let result = request.await;
        let outcome = match &result {
            Ok(_) => "accepted",
            Err(SendError::Rejected(_)) => "rejected",
            Err(_) => "failed",
        };
        let labels = [("service", service.as_str()), ("result", outcome)];
        self.attempts.get_or_create(&labels).inc();
        let (mut batch, now) = (Batch::new(), self.db.now());
        let delete = sql!("DELETE FROM devflow_deliveries WHERE id = $1", delivery.id);
        let update = "UPDATE devflow_queues SET failures = 0, last_error = NULL, \
                      delivered = coalesce($2, delivered) WHERE id = $1";
        batch.push(sql!(update, queue.id, result.is_ok().then_some(now)));
        match (result, delivery.deployment_id) {
            (Ok(_), _) => batch.extend([delete]),
            (Err(SendError::Rejected(message)), Some(deployment)) => {
                batch.push(delete);
                self.reject_deployment(&mut batch, deployment, &message)?;
            }
            (Err(SendError::Rejected(message)), None) => {
                let keep =
                    "UPDATE devflow_deliveries SET rejected = $2, rejection = $3 WHERE id = $1";
                batch.push(sql!(keep, delivery.id, now, message));
            }
            (Err(error), _) => return Ok(Some(error)),
        }
        self.db.execute(batch).await?;
        Ok(None)
    }

    async fn postpone(
        &self,
        service: Service,
        queue: &Queue,
        error: &SendError,
    ) -> Result<(), DbError> {
        let (now, delay) = (self.db.now(), backoff(queue.failures));
        tracing::warn!(service = service.as_str(), %error, "a delivery failed and will be sent again");
        let mut batch = Batch::from(sql!(
            "UPDATE devflow_queues SET due = $2, failures = failures + 1, last_error = $3 WHERE id = $1",
            queue.id,
            now.plus(delay),
            error.to_string()
        ));
        // Otherwise every queue would wait for its own time limit, one after the other.
        if matches!(error, SendError::Unreachable(_)) {
            let pause = "UPDATE devflow_queues SET due = $2 WHERE service = $1 AND due < $2";
            batch.push(sql!(pause, service, now.plus(delay.min(MAX_SERVICE_PAUSE))));
        }
        self.db.execute(batch).await.map(drop)
    }

    pub(crate) async fn queue_status(
        &self,
        repository: RepositoryKey,
        service: Service,
    ) -> Result<QueueStatus, DbError> {
        type Row = (
            u64,
            u64,
            Option<Timestamp>,
            Option<Timestamp>,
            Option<String>,
        );
        let of_queue = "FROM devflow_deliveries WHERE queue_id = $1 AND rejected";
        let query = format!(
            "SELECT (SELECT count(*) {of_queue} = 0) AS pending, \
             (SELECT count(*) {of_queue} > 0) AS rejections, delivered, due, coalesce(last_error, \
             (SELECT rejection {of_queue} > 0 ORDER BY rejected DESC LIMIT 1)) AS error \
             FROM devflow_queues WHERE id = $1"
        );
        let query = sql!(query, queue_id(repository, service));
        let row: Option<Row> = self.db.fetch_optional(query).await?;
        let (pending, rejected, delivered, due, last_error) = row.unwrap_or_default();
        Ok(QueueStatus {
            enabled: self.services.is_on(service),
            pending,
            rejected,
            last_delivered_at: delivered.map(rfc3339),
            next_attempt_at: due.map(rfc3339),
            last_error,
        })
    }
}

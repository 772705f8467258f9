//! The job that delivers the routed events of one subject, oldest first.

use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use platform_db::residency::divertible;
use platform_db::{Batch, Db, DbError, Guard, SqlBuilder, Statement, sql};
use runtime::BoxFuture;
use serde::Deserialize;

use super::router::NewEvent;
use super::subscriber::job_name;
use crate::claim::Claim;
use crate::job::{self, INSERT};
use crate::limits::{DELIVERED_EVENTS, DELIVERY_TIME, SHARED_ATTEMPTS};
use crate::worker::Writer;
use crate::{JobError, Progress, Registry, TOPIC, error_chain};

/// The name of the job. Its payload and its deduplication key are the subject.
pub(crate) const JOB: &str = "events.deliver";

/// An event that the router has left to the job.
#[derive(Deserialize)]
struct RoutedEvent {
    id: i64,
    name: String,
    /// The names of those that still need it, separated by spaces.
    subscribers: String,
    payload: String,
}

/// Adds a statement that enqueues the job of an event's subject.
pub(super) fn enqueue(db: &Db, batch: &mut Batch, event: &NewEvent) -> Result<(), DbError> {
    let row = (
        Some(event.subject.clone()),
        job::encode(JOB, &event.subject)?,
    );
    let tenants = sql!("$1, $2", event.tenant, event.requester);
    batch.push(job::insert(db, JOB, row, tenants, Duration::ZERO));
    batch.notify(TOPIC);
    Ok(())
}

/// Runs a call of the subscriber with this job name. Returns `None` if it fails, panics or needs another region.
pub(super) async fn contain<T>(job: &str, call: BoxFuture<'_, Result<T, JobError>>) -> Option<T> {
    let result = AssertUnwindSafe(divertible(true, call)).catch_unwind();
    let log = |error: &JobError| {
        tracing::info!(job.name = job, error = %error_chain(&**error), "subscriber failed, retrying in a job");
    };
    result.await.ok()?.ok()?.inspect_err(log).ok()
}

/// One run of the job.
pub(crate) struct Delivery<'a> {
    pub(crate) db: &'a Db,
    pub(crate) writer: &'a Writer,
    pub(crate) registry: &'a Registry,
    pub(crate) claim: &'a Claim,
    /// By the subscriber's job name.
    pub(crate) spent: Mutex<BTreeMap<String, Duration>>,
}

impl Delivery<'_> {
    /// Delivers some events, and stores the job's outcome with the last one's.
    pub(crate) async fn run(&self) -> Result<Progress, JobError> {
        let db = self.db;
        let subject: String = serde_json::from_str(&self.claim.payload)?;
        let select = "SELECT id, name, subscribers, payload FROM events \
                      WHERE subject = $1 AND position + 0 < 0 ORDER BY ordinal LIMIT $2";
        let select = sql!(select, subject, DELIVERED_EVENTS);
        let events: Vec<RoutedEvent> = db.fetch_all(select).await?;
        if events.is_empty() {
            self.writer.execute(db, self.claim.complete()).await?;
        }
        let progress = Progress::more_if(events.len() == DELIVERED_EVENTS);
        let mut delivered = Vec::new();
        for (count, event) in (1..).zip(&events) {
            let calls = event.subscribers.split(' ').map(|it| self.call(event, it));
            let results = join_all(calls).await;
            delivered.push(event.id);
            let is_last = count == events.len();
            let has_writes =
                |it: &(_, Option<Batch>)| it.1.as_ref().is_none_or(|it| !it.is_empty());
            if !is_last && !results.iter().any(has_writes) {
                continue;
            }
            let mut end = Batch::from(delete(&std::mem::take(&mut delivered)));
            if is_last {
                end.append(match progress {
                    Progress::Done => self.claim.complete(),
                    Progress::More => self.claim.run_again(db.now()),
                });
            }
            self.commit(event, results, end).await?;
        }
        Ok(progress)
    }

    /// Calls a subscriber. Returns its job name, and its statements if it has finished.
    async fn call(&self, event: &RoutedEvent, subscriber: &str) -> (String, Option<Batch>) {
        let job = job_name(&event.name, subscriber);
        // A subscriber that keeps ending the process must be able to end as a dead job.
        let time_left = DELIVERY_TIME.saturating_sub(self.spend(&job, Duration::ZERO));
        let is_shared = self.claim.attempts <= SHARED_ATTEMPTS && !time_left.is_zero();
        let Some(call) = self.registry.call(&job).filter(|_| is_shared) else {
            return (job, None);
        };
        let clock = &self.db.runtime().clock;
        let started = clock.monotonic();
        let effect = tokio::select! {
            biased;
            effect = contain(&job, call(&event.payload)) => effect,
            () = clock.sleep(time_left) => None,
        };
        self.spend(&job, clock.monotonic().saturating_sub(started));
        let effect = effect.filter(|it| it.progress == Progress::Done);
        (job, effect.map(|it| it.statements))
    }

    /// Adds to the time that a subscriber has used in this run, and returns the sum.
    fn spend(&self, job: &str, time: Duration) -> Duration {
        let mut spent = self.spent.lock().unwrap_or_else(PoisonError::into_inner);
        let sum = spent.entry(job.to_owned()).or_default();
        *sum += time;
        *sum
    }

    /// Commits the results with `end`. Each subscriber that has not finished, or whose statements cannot be stored
    /// with the others, gets a job of its own.
    async fn commit(
        &self,
        event: &RoutedEvent,
        results: Vec<(String, Option<Batch>)>,
        end: Batch,
    ) -> Result<(), DbError> {
        let (mut together, mut apart, mut has_statements) = (Batch::new(), Batch::new(), false);
        for (job, statements) in results {
            if statements.as_ref().is_some_and(Batch::is_empty) {
                continue;
            }
            let mut own_job = Batch::from(self.own_job(event, &job));
            own_job.notify(TOPIC);
            has_statements |= statements.is_some();
            together.append(statements.unwrap_or_else(|| own_job.clone()));
            apart.append(own_job);
        }
        if has_statements {
            together.append(end.clone());
            match self.db.execute(together).await {
                Ok(_) => return Ok(()),
                Err(error) => tracing::debug!(%error, "leaving the consumers of an event to jobs"),
            }
        }
        apart.append(end);
        self.writer.execute(self.db, apart).await.map(drop)
    }

    fn own_job(&self, event: &RoutedEvent, job: &str) -> Statement {
        let insert = format!(
            "{INSERT} SELECT $1, $2, NULL, $3, $3, payload, tenant, requester FROM events WHERE id = $4"
        );
        sql!(insert, self.db.new_id(), job, self.db.now(), event.id)
    }
}

/// Deletes delivered events. Its guard stops a worker that has lost the job from storing their effects again.
fn delete(ids: &[i64]) -> Statement {
    SqlBuilder::new(sql!("DELETE FROM events"))
        .push_in("WHERE id", ids)
        .build()
        .guarded(Guard::Rows(ids.len() as u64))
}

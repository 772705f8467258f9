//! The router, which takes a page of new events in one batch.
//!
//! That batch is guarded by the events' rows, or by the cursors of the push feed, so overlapping routers store the
//! statements of a consumer exactly once. No subscriber can fail or delay it: what goes wrong is left to a job.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use platform_db::{Batch, Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_resources::{Class, Scheduler, TenantId, Work};
use serde::Deserialize;
use storage_node_api::limits::MAX_STATEMENTS;

use super::delivery::{self, contain};
use super::subscriber::{Subscriber, job_name};
use super::{PUBLISHED, changes};
use crate::limits::{
    CHANGES_PER_POSITION, CONCURRENT_CONSUMERS, CONSUMER_COMMIT_TIME, ERROR_PAUSE,
    MAX_PAYLOAD_BYTES, POLL_INTERVAL, ROUTED_EVENTS, ROUTING_TIME, TAKEOVER_DELAY,
};
use crate::metrics::Metrics;
use crate::{ContentReaders, Registry};

/// An event that waits for the router.
#[derive(Debug, Deserialize)]
pub(crate) struct NewEvent {
    pub(crate) id: i64,
    pub(crate) name: String,
    pub(crate) subject: String,
    pub(crate) ordinal: i64,
    pub(crate) tenant: i64,
    pub(crate) requester: i64,
    pub(crate) payload: String,
}

/// The place from which a page of events comes.
#[derive(Clone, Copy)]
pub(crate) enum Source {
    /// Rows of `events`.
    Log,
    /// The push feed. Such an event gets a row only if it needs a job.
    Feed,
}

/// The result of one pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pass {
    Idle,
    Routed,
    /// Another router was first.
    Lost,
}

/// The delivery of one event to one subscriber.
struct Route<'a> {
    event: &'a NewEvent,
    subscriber: &'a Subscriber,
    /// Its statements, or `None` if it needs the delivery job.
    statements: Option<Batch>,
}

#[derive(Clone, Copy)]
pub(crate) struct Router<'a> {
    pub(crate) db: &'a Db,
    pub(crate) registry: &'a Registry,
    pub(crate) scheduler: &'a Scheduler,
    pub(crate) metrics: &'a Metrics,
    pub(crate) content_readers: &'a ContentReaders,
    /// Held during a pass, so that one process does not compete with itself.
    pub(crate) passing: &'a tokio::sync::Mutex<()>,
}

impl Router<'_> {
    /// Routes the log forever. A router that has lost to another stands by, until an event waits for too long.
    pub(crate) async fn run(self) {
        let (clock, mut watch) = (&self.db.runtime().clock, self.db.watch(PUBLISHED));
        let mut is_standby = false;
        loop {
            let pass = match is_standby {
                true => self.take_over().await,
                false => self.pass().await,
            };
            match pass {
                Ok(Pass::Idle) => drop(watch.wait(POLL_INTERVAL).await),
                Ok(pass) => is_standby = pass == Pass::Lost,
                Err(error) => {
                    tracing::warn!(%error, "cannot route events, retrying");
                    clock.sleep(ERROR_PAUSE).await;
                }
            }
        }
    }

    /// Makes a pass if no other router takes the oldest event soon.
    async fn take_over(self) -> Result<Pass, DbError> {
        let oldest = sql!("SELECT id FROM events WHERE position = 0 ORDER BY ordinal LIMIT 1");
        let Some(id) = self.db.fetch_optional::<i64>(oldest).await? else {
            return Ok(Pass::Idle);
        };
        self.db.runtime().clock.sleep(TAKEOVER_DELAY).await;
        let position = sql!("SELECT position FROM events WHERE id = $1", id);
        match self.db.fetch_optional::<i64>(position).await? {
            Some(0) => self.pass().await,
            _ => Ok(Pass::Lost),
        }
    }

    /// Routes the oldest waiting events of the log, and numbers the changes among them.
    pub(crate) async fn pass(self) -> Result<Pass, DbError> {
        let _passing = self.passing.lock().await;
        let _reading = self.content_readers.begin_short_job(self.db.now());
        let select = "SELECT id, octet_length(payload) FROM events WHERE position = 0 ORDER BY ordinal LIMIT $1";
        let select = sql!(select, CHANGES_PER_POSITION);
        let rows: Vec<(i64, usize)> = self.db.fetch_all(select).await?;
        let (mut event_ids, mut change_ids, mut bytes) = (Vec::new(), Vec::new(), 0);
        for &(id, length) in &rows {
            bytes += length;
            if length == 0 {
                change_ids.push(id);
            } else if event_ids.len() < ROUTED_EVENTS && bytes <= MAX_PAYLOAD_BYTES {
                event_ids.push(id);
            }
        }
        if rows.is_empty() {
            return Ok(Pass::Idle);
        }
        let mut events: Vec<NewEvent> = Vec::new();
        if !event_ids.is_empty() {
            let select =
                sql!("SELECT id, name, subject, ordinal, tenant, requester, payload FROM events");
            let select = SqlBuilder::new(select)
                .push_in("WHERE id", &event_ids)
                .build();
            events = self.db.fetch_all(select).await?;
            events.sort_by_key(|event| event.ordinal);
        }
        if events.len() < event_ids.len() {
            return Ok(Pass::Lost);
        }
        let numbering = changes::number(self.db, &change_ids);
        self.route(&events, Source::Log, numbering).await
    }

    /// Commits what a page of events causes, with the statements in `rest`.
    pub(crate) async fn route(
        self,
        events: &[NewEvent],
        source: Source,
        mut rest: Batch,
    ) -> Result<Pass, DbError> {
        let _reading = self.content_readers.begin_short_job(self.db.now());
        let mut routes = Vec::new();
        for event in events {
            let subscribers = self.registry.subscribers(&event.name).iter();
            let interested = subscribers.filter(|it| (it.filter)(&event.payload));
            routes.extend(interested.map(|subscriber| Route {
                event,
                subscriber,
                statements: None,
            }));
        }
        // A full page means a backlog, which jobs spread over all frontends, with tenants taking turns.
        if events.len() < ROUTED_EVENTS {
            self.consult(events, &mut routes).await?;
        }
        let mut effects = Batch::new();
        let room = MAX_STATEMENTS.saturating_sub(rest.len() + 2 * events.len());
        for route in &mut routes {
            route
                .statements
                .take_if(|it| effects.len() + it.len() > room);
            effects.append(route.statements.clone().unwrap_or_default());
        }
        if !effects.is_empty() {
            // They come first, so that a wait for a locked row holds no lock on the log.
            let count = effects.len();
            effects.append(rest.clone());
            effects.append(self.store(events, &routes, source)?);
            tokio::select! {
                biased;
                result = self.db.execute(effects) => match result {
                    Ok(_) => return Ok(self.count(events)),
                    Err(error) if error.failed_guard() >= Some(count) => return Ok(Pass::Lost),
                    Err(error) => tracing::debug!(%error, "leaving the consumers of events to jobs"),
                },
                () = self.db.runtime().clock.sleep(CONSUMER_COMMIT_TIME) => {}
            }
            for route in &mut routes {
                route.statements.take_if(|it| !it.is_empty());
            }
        }
        // If the first batch has committed after all, a guard must fail before the rows of pushes are inserted again.
        rest.append(self.store(events, &routes, source)?);
        match self.db.execute(rest).await {
            Ok(_) => Ok(self.count(events)),
            Err(error) if error.failed_guard().is_some() => Ok(Pass::Lost),
            Err(error) => Err(error),
        }
    }

    fn count(self, events: &[NewEvent]) -> Pass {
        self.metrics.routed.inc_by(events.len() as u64);
        Pass::Routed
    }

    /// Runs the checks and consumers for a short time. An event that follows an undelivered one of its subject is left
    /// to the job, so that it sees that one's effects. So is one of a read-only owner, whose job waits.
    async fn consult(self, events: &[NewEvent], routes: &mut [Route<'_>]) -> Result<(), DbError> {
        let is_asked = |it: &Route<'_>| it.subscriber.is_inline || it.subscriber.check.is_some();
        if !routes.iter().any(is_asked) {
            return Ok(());
        }
        let select = sql!("SELECT DISTINCT subject FROM events WHERE position + 0 < 0");
        let select = SqlBuilder::new(select)
            .push_in("AND subject", events.iter().map(|it| it.subject.as_str()))
            .build();
        let busy: Vec<String> = self.db.fetch_all(select).await?;
        let (mut busy, mut first) = (BTreeSet::from_iter(busy), BTreeSet::new());
        for route in routes.iter() {
            if busy.insert(route.event.subject.clone()) {
                first.insert(route.event.id);
            }
        }
        let (mut calls, windows) = (Vec::new(), self.db.windows());
        for route in routes {
            let is_paused = windows.covering(route.event.tenant).is_some();
            if is_asked(route) && first.contains(&route.event.id) && !is_paused {
                calls.push(self.ask(route));
            }
        }
        let calls = stream::iter(calls).buffer_unordered(CONCURRENT_CONSUMERS);
        tokio::select! {
            biased;
            _ = calls.count() => {}
            () = self.db.runtime().clock.sleep(ROUTING_TIME) => {}
        }
        Ok(())
    }

    /// Finds a subscriber's statements, which are none if it has no work.
    async fn ask(self, route: &mut Route<'_>) {
        let (event, subscriber) = (route.event, route.subscriber);
        let job = job_name(&event.name, subscriber.name);
        let call = async {
            if !subscriber.has_work(&event.payload).await? {
                return Ok(Some(Batch::new()));
            }
            match self.registry.call(&job).filter(|_| subscriber.is_inline) {
                Some(call) => Ok(Some(call(&event.payload).await?.statements)),
                None => Ok(None),
            }
        };
        let work = Work::new(self.scheduler);
        work.assign(TenantId(event.tenant), Class::Job, 0);
        let call = Box::pin(contain(&job, Box::pin(call)));
        route.statements = work.run(call).await.flatten();
    }

    /// Returns the statements that delete the finished events, and give the others to their delivery jobs.
    fn store(
        self,
        events: &[NewEvent],
        routes: &[Route<'_>],
        source: Source,
    ) -> Result<Batch, DbError> {
        let mut waiting = BTreeMap::<i64, Vec<&str>>::new();
        for route in routes.iter().filter(|it| it.statements.is_none()) {
            let names = waiting.entry(route.event.id).or_default();
            names.push(route.subscriber.name);
        }
        let (mut batch, mut finished, mut subjects) = (Batch::new(), Vec::new(), BTreeSet::new());
        for event in events {
            let Some(subscribers) = waiting.get(&event.id) else {
                finished.push(event.id);
                continue;
            };
            batch.push(event.hand_over(source, &subscribers.join(" ")));
            if subjects.insert(&event.subject) {
                delivery::enqueue(self.db, &mut batch, event)?;
            }
        }
        if matches!(source, Source::Log) && !finished.is_empty() {
            let delete = SqlBuilder::new(sql!("DELETE FROM events WHERE position + 0 = 0"))
                .push_in("AND id", &finished)
                .build();
            batch.push(delete.guarded(Guard::Rows(finished.len() as u64)));
        }
        Ok(batch)
    }
}

impl NewEvent {
    /// Returns the statement that makes it wait for its delivery job.
    fn hand_over(&self, source: Source, subscribers: &str) -> Statement {
        match source {
            Source::Log => sql!(
                "UPDATE events SET position = -1, subscribers = $2 WHERE id = $1 AND position + 0 = 0",
                self.id,
                subscribers
            )
            .guarded(Guard::Rows(1)),
            Source::Feed => sql!(
                "INSERT INTO events (id, position, subscribers, name, subject, ordinal, tenant, requester, payload) \
                 VALUES ($1, -1, $2, $3, $4, $5, $6, $7, $8)",
                self.id,
                subscribers,
                self.name,
                self.subject,
                self.ordinal,
                self.tenant,
                self.requester,
                self.payload
            ),
        }
    }
}

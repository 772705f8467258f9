//! Running due syncs in tasks, each under a lease, and recording their results.
//!
//! A mirror stays due until its sync has ended, so it starts again when the lease of a dead frontend
//! expires. Every write of a task names its fence, so a task that has lost its lease changes nothing.

use std::collections::VecDeque;

use domain::Repositories;
use domain::automations::pause_of;
use frontend_core::admission::Permit;
use platform_db::read_only::Gate;
use platform_db::{Batch, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_resources::{Class, TenantId, Work};
use serde::{Deserialize, Serialize};

use crate::credentials::Credentials;
use crate::limits::{
    CONCURRENT_SYNCS, LEASE, LEASE_RENEWAL, MESSAGE_CHARS, MIN_BACKOFF, RETRIES, STARTS_PER_RUN,
    SYNC_TIMEOUT,
};
use crate::mirror::{Mirror, select};
use crate::queue::startable;
use crate::sync::{SyncError, Synced};
use crate::{MirrorError, MirrorsModule};

/// Starts as many due syncs as this frontend has room for. Owners take turns.
#[derive(Serialize, Deserialize)]
pub(crate) struct Dispatch;

impl Job for Dispatch {
    const NAME: &'static str = "mirror.dispatch";

    fn owner(&self) -> Option<Statement> {
        Some(sql!("SELECT CAST($1 AS BIGINT)", TenantId::SITE.0))
    }

    fn dedup_key(&self) -> Option<String> {
        Some(String::new())
    }
}

pub(crate) async fn dispatch(module: MirrorsModule, _: Dispatch) -> Result<Progress, JobError> {
    let db = &module.db;
    let owners = "GROUP BY r.owner_id + 0 ORDER BY min(m.due) LIMIT $1";
    let owners = SqlBuilder::new(sql!("SELECT r.owner_id + 0 AS owner FROM mirrors m"))
        .push(startable(db.now(), sql!(owners, 2 * CONCURRENT_SYNCS)))
        .build();
    let mut owners = VecDeque::<i64>::from(db.fetch_all(owners).await?);
    for _ in 0..STARTS_PER_RUN {
        let Some(owner) = owners.pop_front() else {
            break;
        };
        let Some(permit) = module.slots.try_take(TenantId(owner)) else {
            continue;
        };
        let first = sql!(
            "AND r.owner_id + 0 = $1 ORDER BY m.due, m.id LIMIT 1",
            owner
        );
        let first = select(startable(db.now(), first));
        let Some(mut mirror) = db.fetch_optional::<Mirror>(first).await? else {
            continue;
        };
        owners.push_back(owner);
        let credentials = match module.credentials(&mirror).await {
            Err(MirrorError::Db(error)) => return Err(error.into()),
            credentials => credentials,
        };
        // The condition on `revision` ensures that the credentials belong to the address.
        let claim = sql!(
            "UPDATE mirrors SET fence = fence + 1, busy_until = $4, is_lfs_complete = 0 \
             WHERE id = $1 AND fence = $2 AND revision = $3 RETURNING requests",
            mirror.id,
            mirror.fence,
            mirror.revision,
            db.now().plus(LEASE),
        );
        let Some(requests) = db.execute(claim).await?.optional(0)? else {
            continue;
        };
        (mirror.fence, mirror.requests) = (mirror.fence + 1, requests);
        let work = Work::new(&module.state.scheduler);
        work.assign(TenantId(owner), Class::Job, 0);
        let gate = Gate::new(db, true).for_owner(Some(owner));
        let task = work.run(Box::pin(module.clone().run(
            mirror,
            credentials,
            permit,
            gate,
        )));
        let task = platform_jobs::ContentReaders::track(platform_jobs::ReaderKind::Job, task);
        db.runtime().tasks.spawn("sync a mirror", Box::pin(task));
    }
    Ok(Progress::more_if(!owners.is_empty()))
}

impl MirrorsModule {
    async fn run(
        self,
        mirror: Mirror,
        credentials: Result<Credentials, MirrorError>,
        permit: Permit,
        gate: Gate,
    ) {
        let result = match credentials {
            Ok(credentials) => {
                // A sync that a read-only window interrupts has no result, so the mirror stays due.
                let result = tokio::select! {
                    result = gate.run_until_refused(Box::pin(self.sync(&mirror, &credentials))) => result.ok(),
                    error = self.hold_lease(&mirror) => error.map(Err),
                };
                result.map(|result| redact(result, &credentials))
            }
            Err(error) => Some(Err(error.into())),
        };
        drop(permit);
        if let Err(error) = self.finish(&mirror, result).await {
            tracing::warn!(mirror.id = mirror.id.0, %error, "cannot record a mirror's sync");
        }
    }

    /// Renews the lease. Returns an error at the time limit, and `None` once the mirror was changed,
    /// paused, deleted or claimed by another task.
    async fn hold_lease(&self, mirror: &Mirror) -> Option<SyncError> {
        let clock = &self.db.runtime().clock;
        let started = clock.monotonic();
        loop {
            clock.sleep(LEASE_RENEWAL).await;
            if clock.monotonic().saturating_sub(started) >= SYNC_TIMEOUT {
                let hours = SYNC_TIMEOUT.as_secs() / 3600;
                return Some(SyncError {
                    message: format!("the sync took more than {hours} hours"),
                    is_transient: false,
                    held: None,
                });
            }
            let renew = sql!(
                format!(
                    "UPDATE mirrors SET busy_until = $4 WHERE id = $1 AND fence = $2 \
                     AND revision = $3 AND {} IS NULL",
                    pause_of("$1")
                ),
                mirror.id,
                mirror.fence,
                mirror.revision,
                clock.now().plus(LEASE),
            );
            // A database error is no reason to stop: two syncs at once do no harm.
            if matches!(self.db.execute(renew).await, Ok(results) if results.changed(0) == 0) {
                return None;
            }
        }
    }

    /// Records a result if the settings are still those of the sync, and ends the lease.
    async fn finish(
        &self,
        mirror: &Mirror,
        result: Option<Result<Synced, SyncError>>,
    ) -> Result<(), DbError> {
        let release = "UPDATE mirrors SET busy_until = 0 WHERE id = $1 AND fence = $2";
        let mut release = Batch::from(sql!(release, mirror.id, mirror.fence));
        Dispatch.enqueue(&self.db, &mut release)?;
        if let Some(result) = result {
            let outcome = if result.is_ok() { "success" } else { "failure" };
            let labels = [
                ("direction", mirror.direction.as_str()),
                ("result", outcome),
            ];
            self.syncs.get_or_create(&labels).inc();
            let mut batch = self.record(mirror, &result);
            batch.append(release.clone());
            match self.db.execute(batch).await {
                Err(error) if error.failed_guard().is_some() => {}
                result => return result.map(drop),
            }
        }
        self.db.execute(release).await.map(drop)
    }

    fn record(&self, mirror: &Mirror, result: &Result<Synced, SyncError>) -> Batch {
        let now = self.db.now();
        let (synced, error) = (result.as_ref().ok(), result.as_ref().err());
        let retries = error.is_some_and(|it| it.is_transient) && mirror.failures < RETRIES;
        // A request that came during the sync leaves the mirror due.
        let update = sql!(
            "UPDATE mirrors SET due = CASE WHEN requests = $4 THEN $5 ELSE $6 END, attempted = $6, \
             succeeded = $7, failures = $8, last_error = $9, last_warning = $10, \
             is_lfs_complete = $11, held_updates = $12 \
             WHERE id = $1 AND fence = $2 AND revision = $3",
            mirror.id,
            mirror.fence,
            mirror.revision,
            mirror.requests,
            retries.then(|| now.plus(MIN_BACKOFF * (1 << mirror.failures))),
            now,
            synced.map(|_| now).or(mirror.succeeded),
            error.map_or(0, |_| mirror.failures.saturating_add(1)),
            storable(error.map_or("", |it| &it.message)),
            storable(&synced.map(|it| it.warnings.join(" ")).unwrap_or_default()),
            synced.is_some_and(|it| it.is_lfs_complete),
            error.and_then(|it| serde_json::to_string(it.held.as_ref()?).ok()),
        );
        let mut batch = Batch::from(update.guarded(Guard::Rows(1)));
        if synced.is_some() && mirror.is_pull() {
            batch.push(Repositories::record_mirror_sync(mirror.repository_id, now));
        }
        batch
    }
}

fn redact(
    mut result: Result<Synced, SyncError>,
    credentials: &Credentials,
) -> Result<Synced, SyncError> {
    let messages = match &mut result {
        Ok(synced) => &mut synced.warnings[..],
        Err(error) => std::slice::from_mut(&mut error.message),
    };
    for message in messages {
        *message = credentials.redact(message);
    }
    result
}

/// Shortens a message, and removes the zero bytes that text columns cannot hold.
fn storable(message: &str) -> String {
    let kept = message.chars().filter(|c| *c != '\0');
    kept.take(MESSAGE_CHARS).collect()
}

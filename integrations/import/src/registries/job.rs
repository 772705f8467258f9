//! The job that works through the items of an owner's registry imports.

use std::time::Duration;

use domain::audit::Actor;
use domain::secrets::Secrets;
use domain::{AccountId, DbError, Viewer};
use frontend_core::permission::Administer;
use integrations_sources::registries::RegistrySource;
use platform_db::{Batch, ReadPoint, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use platform_outbound::RetryPolicy;
use registry_core::{Migration, RegistryError};
use serde::{Deserialize, Serialize};

use super::copy::{Copier, Done};
use super::items::{self, Outcome, Pending, storable};
use super::model::{RegistryImport, State};
use super::schema::SECRET_KIND;
use crate::ImportModule;
use crate::import::to_json;
use crate::limits::{
    BATCH_ITEMS, DELETED_ITEMS, ITEM_ATTEMPTS, JOB_TIMEOUT, REGISTRY_ITEMS, RUN_TIME,
};
use crate::run::{Result, Stop};

/// Advances the import of an owner that has been due longest.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunRegistryImports {
    pub(super) owner: AccountId,
}

impl Job for RunRegistryImports {
    const NAME: &'static str = "import.registry";
    const TIMEOUT: Duration = JOB_TIMEOUT;
    const LANE: Lane = Lane::Own(4);

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

pub(crate) async fn run(
    module: ImportModule,
    job: RunRegistryImports,
) -> Result<Progress, JobError> {
    let db = &module.db;
    db.check_writable(job.owner.0).await?;
    let next = RegistryImport::select(
        job.owner,
        sql!("m.due IS NOT NULL ORDER BY m.due, m.id LIMIT 1"),
    );
    let Some(import) = db.fetch_optional::<RegistryImport>(next).await? else {
        return Ok(Progress::Done);
    };
    if let Some(due) = import.due.filter(|due| *due > db.now()) {
        let mut batch = Batch::new();
        job.enqueue_after(db, &mut batch, due.since(db.now()))?;
        db.execute(batch).await?;
        return Ok(Progress::Done);
    }
    let mut run = Run {
        module: &module,
        import,
    };
    let result = match run.import.state {
        State::Deleting => run.delete_some().await,
        _ => match Box::pin(run.advance()).await {
            Ok(()) => Ok(()),
            Err(stop) => run.stop(stop).await,
        },
    };
    match result {
        Err(error) if error.failed_guard().is_none() => Err(error.into()),
        _ => Ok(Progress::More),
    }
}

struct Run<'a> {
    module: &'a ImportModule,
    import: RegistryImport,
}

impl Run<'_> {
    /// Commits statements, unless the import was changed by someone else.
    async fn execute(&self, mut statements: Vec<Statement>) -> Result<(), DbError> {
        statements.insert(0, self.import.is_unchanged());
        self.module.db.execute(statements).await.map(drop)
    }

    async fn delete_some(&self) -> Result<(), DbError> {
        let items = "DELETE FROM registry_import_items WHERE import_id = $1 \
            AND id IN (SELECT id FROM registry_import_items WHERE import_id = $1 ORDER BY id LIMIT $2)";
        let import = "DELETE FROM registry_imports WHERE id = $1 \
            AND NOT EXISTS (SELECT 1 FROM registry_import_items WHERE import_id = $1)";
        self.execute(vec![
            sql!(items, self.import.id, DELETED_ITEMS),
            sql!(import, self.import.id),
        ])
        .await
    }

    /// Returns the user who started the run, if they still administer the owner's packages.
    async fn creator(&self) -> Result<Viewer> {
        let accounts = &self.module.state.forge.accounts;
        let creator = accounts
            .by_id(self.import.creator_id, ReadPoint::Linearizable)
            .await?;
        let viewer = creator.map_or(Viewer::Anonymous, Viewer::with_password);
        let registry = self.module.publisher.registry();
        match registry
            .open_owner::<Administer>(&viewer, &self.import.owner)
            .await
        {
            Ok(_) => Ok(viewer),
            Err(RegistryError::Db(error)) => Err(error.into()),
            Err(_) => Err(Stop::Permanent(
                "the user who started the import no longer administers these packages".to_owned(),
            )),
        }
    }

    /// Works until the import has finished or [`RUN_TIME`] has passed.
    async fn advance(&mut self) -> Result {
        let (module, viewer) = (self.module, self.creator().await?);
        let json = module
            .state
            .forge
            .secrets
            .load(SECRET_KIND, self.import.id)
            .await?;
        let credentials = json.and_then(|it| serde_json::from_str(&it).ok());
        let credentials =
            credentials.ok_or_else(|| Stop::Permanent("its credentials are gone".to_owned()))?;
        let (actor, plan) = (Actor::new(&viewer, None), &self.import.plan);
        let copier = Copier {
            source: RegistrySource::new(module.outbound(), plan.selection.clone(), &credentials)?
                .into(),
            run: (self.import.id, self.import.run_id),
            recent: Default::default(),
            large_buffer: Default::default(),
            publisher: &module.publisher,
            owner: self.import.owner.clone(),
            migration: Migration {
                viewer,
                repository: None,
                visibility: plan.visibility,
                published: None,
            },
        };
        let clock = &module.state.runtime.clock;
        let deadline = clock.monotonic() + RUN_TIME;
        while clock.monotonic() < deadline {
            let limit = if self.import.checkpoint.item_failures > 0 {
                1
            } else {
                BATCH_ITEMS
            };
            let pending: Vec<Pending> = module.db.fetch_all(self.import.next_items(limit)).await?;
            let Some(items) = pending.chunk_by(|a, b| a.priority == b.priority).next() else {
                return Ok(self.end(State::Finished, "").await?);
            };
            actor
                .clone()
                .scope(Box::pin(self.copy_batch(&copier, items, deadline)))
                .await?;
        }
        Ok(())
    }

    /// Copies and records items. One that fails beside others is tried alone, since they may have been the cause.
    async fn copy_batch(
        &mut self,
        copier: &Copier<'_>,
        items: &[Pending],
        deadline: Duration,
    ) -> Result {
        let (mut finished, mut failed) = (Vec::new(), Vec::new());
        for (item, result) in copier.copy_all(items, deadline).await {
            match result {
                Ok(done) => finished.push((item, done)),
                Err(stop) => failed.push((item, stop)),
            }
        }
        if !finished.is_empty() {
            self.record(finished).await?;
        }
        failed.sort_by_key(|it| &it.0.name);
        for (item, stop) in failed {
            let result = if items.len() > 1 && !matches!(stop, Stop::RateLimited(_)) {
                Box::pin(copier.copy(item)).await
            } else {
                Err(stop)
            };
            let done = match result {
                Ok(done) => done,
                Err(stop) => self.leave_out(&copier.source, stop).await?,
            };
            self.record(vec![(item, done)]).await?;
        }
        Ok(())
    }

    /// Gives up on an item, unless the error may pass or is that of the whole source.
    async fn leave_out(&mut self, source: &RegistrySource, stop: Stop) -> Result<Done> {
        let (Stop::Temporary(reason) | Stop::Permanent(reason)) = &stop else {
            return Err(stop);
        };
        source.check().await?;
        self.creator().await?;
        // Nexus responds with 500 for good if it has lost a file's content.
        self.import.checkpoint.item_failures += 1;
        if matches!(stop, Stop::Temporary(_))
            && self.import.checkpoint.item_failures < ITEM_ATTEMPTS
        {
            return Err(stop);
        }
        Ok(Done::because(Outcome::LeftOut, reason))
    }

    /// Queues the items that some items have listed, and then takes those off the queue.
    async fn record(&mut self, mut finished: Vec<(&Pending, Done)>) -> Result {
        let (id, mut checkpoint) = (self.import.id, self.import.checkpoint.clone());
        let found = Vec::from_iter(
            finished
                .iter_mut()
                .flat_map(|it| std::mem::take(&mut it.1.found)),
        );
        for insert in items::enqueue(id, self.import.run_id, &found)? {
            checkpoint.found += self
                .module
                .db
                .execute(vec![self.import.is_unchanged(), insert])
                .await?
                .changed(1);
        }
        if checkpoint.found > REGISTRY_ITEMS {
            return Err(Stop::Permanent(format!(
                "the source lists more than {REGISTRY_ITEMS} items; select a part of it"
            )));
        }
        let finish = "UPDATE registry_import_items SET outcome = $3, reason = $4, fingerprint = $5, task = '' \
                      WHERE import_id = $1 AND id = $2";
        let mut statements = Vec::new();
        for (item, done) in finished {
            checkpoint.add(&item.kind, done.outcome);
            let fingerprint = storable(done.fingerprint.as_ref().unwrap_or(&item.fingerprint));
            statements.push(sql!(
                finish,
                id,
                item.id,
                done.outcome,
                storable(&done.reason),
                fingerprint
            ));
            // The next run must list it again, even if its index has not changed.
            if let Some(index) = item.index_id().filter(|_| done.outcome == Outcome::LeftOut) {
                let forget = "UPDATE registry_import_items SET fingerprint = '' WHERE import_id = $1 AND id = $2";
                statements.push(sql!(forget, id, index));
            }
        }
        let advance = "UPDATE registry_imports SET checkpoint = $2, revision = revision + 1, failures = 0, \
                       message = '' WHERE id = $1";
        statements.push(sql!(advance, id, to_json(&checkpoint)?));
        self.execute(statements).await?;
        self.import.revision += 1;
        (self.import.checkpoint, self.import.failures) = (checkpoint, 0);
        Ok(())
    }

    async fn end(&self, state: State, message: &str) -> Result<(), DbError> {
        let update = "UPDATE registry_imports SET state = $2, message = $3, finished = $4, due = NULL, \
            revision = revision + 1 WHERE id = $1";
        let update = sql!(
            update,
            self.import.id,
            state,
            storable(message),
            self.module.db.now()
        );
        self.execute(vec![update, Secrets::delete(SECRET_KIND, self.import.id)])
            .await
    }

    /// Stores why the import stopped, and when it continues.
    async fn stop(&self, stop: Stop) -> Result<(), DbError> {
        let (import, now) = (&self.import, self.module.db.now());
        let (failures, due, message) = match stop {
            Stop::Superseded => return Ok(()),
            Stop::RateLimited(until) => (
                import.failures,
                until,
                "the source's rate limit is exhausted".to_owned(),
            ),
            Stop::Temporary(message)
                if RetryPolicy::RESCHEDULED
                    .next_delay(import.failures)
                    .is_some() =>
            {
                (
                    import.failures + 1,
                    now.plus(RetryPolicy::RESCHEDULED.delay(import.failures)),
                    message,
                )
            }
            Stop::Temporary(message) | Stop::Permanent(message) => {
                return self.end(State::Failed, &message).await;
            }
        };
        let update = "UPDATE registry_imports SET failures = $2, due = $3, message = $4, checkpoint = $5, \
            revision = revision + 1 WHERE id = $1";
        let checkpoint = to_json(&import.checkpoint)?;
        self.execute(vec![sql!(
            update,
            import.id,
            failures,
            due,
            storable(&message),
            checkpoint
        )])
        .await
    }
}

//! The job that works through the items of an owner's registry imports.

use std::time::Duration;

use domain::audit::Actor;
use domain::secrets::Secrets;
use domain::{AccountId, DbError, Viewer};
use frontend_core::permission::Administer;
use integrations_sources::registries::RegistrySource;
use platform_db::{Batch, ReadPoint, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use registry_core::{Migration, RegistryError};
use serde::{Deserialize, Serialize};

use super::copy::{Copier, Done};
use super::items::{self, Outcome, Pending, storable};
use super::model::{RegistryImport, State};
use super::schema::SECRET_KIND;
use crate::ImportModule;
use crate::import::to_json;
use crate::limits::{
    ATTEMPTS, DELETED_ITEMS, FIRST_BACKOFF, ITEM_ATTEMPTS, JOB_TIMEOUT, REGISTRY_ITEMS, RUN_TIME,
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
            source: RegistrySource::new(module.outbound(), plan.selection.clone(), &credentials)?,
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
            let Some(item) = module
                .db
                .fetch_optional::<Pending>(self.import.next_item())
                .await?
            else {
                return Ok(self.end(State::Finished, "").await?);
            };
            let done = match actor.clone().scope(Box::pin(copier.copy(&item))).await {
                Ok(done) => done,
                Err(stop) => self.leave_out(&copier.source, stop).await?,
            };
            self.record(&item, done).await?;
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

    /// Queues what an item has listed, and then takes it off the queue.
    async fn record(&mut self, item: &Pending, done: Done) -> Result {
        let (id, mut checkpoint) = (self.import.id, self.import.checkpoint.clone());
        checkpoint.found += done.found.len() as u64;
        if checkpoint.found > REGISTRY_ITEMS {
            return Err(Stop::Permanent(format!(
                "the source lists more than {REGISTRY_ITEMS} items; select a part of it"
            )));
        }
        for insert in items::enqueue(id, self.import.run_id, &done.found)? {
            self.execute(vec![insert]).await?;
        }
        (checkpoint.done, checkpoint.item_failures) = (checkpoint.done + 1, 0);
        if done.outcome != Outcome::Listed {
            let count = checkpoint.counts.entry(item.kind.clone()).or_default();
            match done.outcome {
                Outcome::Copied => count.copied += 1,
                Outcome::Unverified => count.unverified += 1,
                Outcome::Unchanged => count.unchanged += 1,
                Outcome::Skipped => count.skipped += 1,
                _ => count.left_out += 1,
            }
        }
        let finish = "UPDATE registry_import_items SET outcome = $3, reason = $4, fingerprint = $5, task = '' \
            WHERE import_id = $1 AND id = $2";
        let advance = "UPDATE registry_imports SET checkpoint = $2, revision = revision + 1, failures = 0, \
            message = '' WHERE id = $1";
        let fingerprint = storable(done.fingerprint.as_ref().unwrap_or(&item.fingerprint));
        let finish = sql!(
            finish,
            id,
            item.id,
            done.outcome,
            storable(&done.reason),
            fingerprint
        );
        self.execute(vec![finish, sql!(advance, id, to_json(&checkpoint)?)])
            .await?;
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
            Stop::Temporary(message) if import.failures + 1 < ATTEMPTS => (
                import.failures + 1,
                now.plus(FIRST_BACKOFF * 2_u32.pow(import.failures)),
                message,
            ),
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

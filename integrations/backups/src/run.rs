//! The job that takes, verifies and prunes backups.

use std::sync::Arc;
use std::time::Duration;

use backup::{BackupId, Destination, Pruning, Rate, Silent, TakeError};
use domain::automations::{Pause, SiteTask};
use frontend_core::error::error_chain;
use platform_jobs::{Job, JobError, Lane, Progress};
use serde::{Deserialize, Serialize};

use crate::history::{self, Run};
use crate::module::Backups;
use crate::{KeyChoice, KeyError, incompleteness, store_keys};

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TakeBackup;

impl Job for TakeBackup {
    const NAME: &'static str = "backup.take";
    const TIMEOUT: Duration = Duration::from_secs(14 * 86_400);
    const LANE: Lane = Lane::Own(1);
    const RUNS_WHILE_READ_ONLY: bool = true;
}

/// The work that uses the destination.
#[derive(Clone, Copy)]
pub(crate) enum Task {
    Backup,
    AssignRuns,
}

impl Backups {
    pub(crate) async fn run(self: Arc<Self>, _: TakeBackup) -> Result<Progress, JobError> {
        self.run_on_thread(Task::Backup).await
    }

    /// Runs on a thread of its own, because a backup hashes and encrypts whole packs. Dropping the future stops it.
    pub(crate) async fn run_on_thread(self: Arc<Self>, task: Task) -> Result<Progress, JobError> {
        let (_running, cancelled) = tokio::sync::oneshot::channel::<()>();
        let work = move || {
            let task = Box::pin(async {
                match task {
                    Task::Backup => self.run_recorded().await,
                    Task::AssignRuns => self.assign_runs().await.map(|()| Progress::Done),
                }
            });
            tokio::runtime::Handle::current().block_on(async {
                tokio::select! {
                    result = task => result,
                    _ = cancelled => Err("the run was interrupted".into()),
                }
            })
        };
        tokio::task::spawn_blocking(work).await?
    }

    async fn run_recorded(&self) -> Result<Progress, JobError> {
        let db = &self.state.forge.db;
        let mut run = Run::begin(db, &self.destination).await?;
        let result = Box::pin(self.take_and_prune(&mut run)).await;
        (run.finished, run.error) = (
            Some(db.now()),
            result.as_ref().err().map(|error| error_chain(&**error)),
        );
        run.save(db).await?;
        if let Err(error) = self.alert().await {
            tracing::warn!(%error, "cannot report the state of the backups, retrying later");
        }
        // Only a missing backup is worth a retry before the next tick.
        result
            .or_else(|error| {
                if run.backup.is_some() {
                    Ok(())
                } else {
                    Err(error)
                }
            })
            .map(|()| Progress::Done)
    }

    async fn take_and_prune(&self, run: &mut Run) -> Result<(), JobError> {
        let (state, db, config) = (&self.state, &self.state.forge.db, &self.config);
        let automations = &state.forge.automations;
        if automations.is_task_paused(SiteTask::Backups).await? {
            return Err(Pause::Restored.refusal("backup schedule").into());
        }
        let destination = self.open().await?;
        let present = backup_ids(&destination).await?;
        history::assign(db, &self.destination, &present).await?;
        let earlier = history::runs(db, &self.destination).await?;
        // The keys come first, so that no backup exists without them. One that lacks them is still better than none.
        if let Err(error) = self.store_keys(&destination).await {
            tracing::warn!(%error, "the backup may lack the encryption key");
        }
        if let Some(id) = earlier.iter().find_map(|it| it.pruning.as_ref()) {
            destination.abandon_prune(id.parse()?).await?;
        }
        let rate = Arc::new(Rate::new(config.bytes_per_second, state.runtime.clone()));
        // A run that was killed still holds the groups for a while.
        let mut may_wait = earlier.get(1).is_some_and(Run::was_interrupted);
        let taken = loop {
            let (storage, runtime) = (state.storage.clone(), state.runtime.clone());
            match backup::take(storage, runtime, destination.clone(), rate.clone(), &Silent).await {
                Err(TakeError::Held { until }) if std::mem::take(&mut may_wait) => {
                    let pause = until.since(db.now()) + Duration::from_secs(1);
                    state.runtime.clock.sleep(pause).await;
                }
                taken => break taken?,
            }
        };
        run.written_bytes = taken.written;
        if present.is_empty()
            || !earlier
                .iter()
                .any(|it| it.is_verified && run.started.since(it.started) < config.verify_interval)
        {
            backup::verify(&destination, rate, Some(taken.id), &Silent).await?;
            run.is_verified = true;
        }
        run.backup = Some(taken.id.to_string());
        self.prune(&destination, run).await?;
        // The key may have been rotated during the backup.
        let keys = self.store_keys(&destination).await;
        match incompleteness(&state.forge, &taken).await? {
            Some(error) => Err(error.into()),
            None => keys,
        }
    }

    async fn prune(&self, destination: &Destination, run: &mut Run) -> Result<(), JobError> {
        let (state, db, config) = (&self.state, &self.state.forge.db, &self.config);
        if config.retention().is_nothing() {
            return Ok(());
        }
        let id = BackupId::new(db.now(), &*state.runtime.random);
        run.pruning = Some(id.to_string());
        run.save(db).await?;
        let pruning = Pruning {
            keep: config.retention(),
            ..Pruning::default()
        };
        for removed in backup::prune_as(id, destination, &pruning, &Silent)
            .await?
            .removed
        {
            db.execute(history::mark_removed(&removed.to_string()))
                .await?;
        }
        Ok(())
    }

    async fn store_keys(&self, destination: &Destination) -> Result<(), JobError> {
        if self.config.key_choice().ok_or(KeyError::Undecided)? == KeyChoice::Omit {
            return Ok(());
        }
        let keyring = &self.state.config.keyring;
        let current = self.state.forge.secrets.current_key_id().await?;
        if let Some(id) = &current {
            // This reads the key files again if the key was rotated since the start.
            drop(keyring.find(id));
        }
        Ok(store_keys(destination, &keyring.keys(), current).await?)
    }

    /// Finds out which of the runs that were stored without a destination belong to the present one.
    async fn assign_runs(&self) -> Result<(), JobError> {
        let db = &self.state.forge.db;
        let runs = history::all_runs(db).await?;
        if runs.iter().any(|it| it.destination.is_none()) {
            let destination = self.open().await?;
            history::assign(db, &self.destination, &backup_ids(&destination).await?).await?;
        }
        Ok(())
    }

    async fn open(&self) -> Result<Destination, JobError> {
        let location = self
            .location
            .as_ref()
            .ok_or("backup.destination is not set")?;
        let options = self.options.iter().cloned();
        let options = Vec::from_iter(options.map(|(name, value)| (name, value.0)));
        let passphrase = self.config.passphrase.as_ref().map(|it| it.0.trim());
        let destination = Destination::open(location, &options, true)?;
        Ok(destination.unlock(passphrase, true).await?)
    }
}

async fn backup_ids(destination: &Destination) -> Result<Vec<String>, JobError> {
    let backups = backup::list(destination).await?;
    Ok(Vec::from_iter(backups.iter().map(|it| it.0.to_string())))
}

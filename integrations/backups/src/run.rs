//! The job that takes, verifies and prunes backups.

use std::sync::Arc;
use std::time::Duration;

use backup::{BackupId, Destination, Pruning, Rate, Silent};
use frontend_core::error::error_chain;
use platform_jobs::{Job, JobError, Lane, Progress};
use serde::{Deserialize, Serialize};

use crate::history::{self, Run};
use crate::module::Backups;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TakeBackup;

impl Job for TakeBackup {
    const NAME: &'static str = "backup.take";
    const TIMEOUT: Duration = Duration::from_secs(14 * 86_400);
    const LANE: Lane = Lane::Own(1);
}

impl Backups {
    /// Runs on a thread of its own, because a backup hashes and encrypts whole packs. Cancelling the job stops it.
    pub(crate) async fn run(self: Arc<Self>, _: TakeBackup) -> Result<Progress, JobError> {
        let (_running, cancelled) = tokio::sync::oneshot::channel::<()>();
        let work = move || {
            tokio::runtime::Handle::current().block_on(async {
                tokio::select! {
                    result = Box::pin(self.run_recorded()) => result,
                    _ = cancelled => Err("the run was interrupted".into()),
                }
            })
        };
        tokio::task::spawn_blocking(work).await?
    }

    async fn run_recorded(&self) -> Result<Progress, JobError> {
        let db = &self.state.forge.db;
        let mut run = Run::begin(db).await?;
        let result = Box::pin(self.take_and_prune(&mut run)).await;
        (run.finished, run.error) = (
            Some(db.now()),
            result.as_ref().err().map(|error| error_chain(&**error)),
        );
        run.save(db).await?;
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
        let (destination, earlier) = (self.open().await?, history::runs(db).await?);
        if let Some(id) = earlier.iter().find_map(|it| it.pruning.as_ref()) {
            destination.abandon_prune(id.parse()?).await?;
        }
        let rate = Arc::new(Rate::new(config.bytes_per_second, state.runtime.clone()));
        let taken = backup::take(
            state.storage.clone(),
            state.runtime.clone(),
            destination.clone(),
            rate.clone(),
            &Silent,
        )
        .await?;
        run.written_bytes = taken.written;
        if !earlier
            .iter()
            .any(|it| it.is_verified && run.started.since(it.started) < config.verify_interval)
        {
            backup::verify(&destination, rate, Some(taken.id), &Silent).await?;
            run.is_verified = true;
        }
        run.backup = Some(taken.id.to_string());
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
        for removed in backup::prune_as(id, &destination, &pruning, &Silent)
            .await?
            .removed
        {
            db.execute(history::mark_removed(&removed.to_string()))
                .await?;
        }
        Ok(())
    }

    /// Opens the destination, and stores the encryption keys in an encrypted one.
    async fn open(&self) -> Result<Destination, JobError> {
        let location = self
            .location
            .as_ref()
            .ok_or("backup.destination is not set")?;
        let mut options = self.environment.clone();
        options.extend(self.config.options.clone());
        let options = Vec::from_iter(options.into_iter().map(|(name, value)| (name, value.0)));
        let passphrase = self.config.passphrase.as_ref().map(|it| it.0.trim());
        let destination = Destination::open(location, &options, true)?
            .unlock(passphrase, true)
            .await?;
        if destination.is_encrypted() {
            let keyring = &self.state.config.keyring;
            // This reads the key files again if the key was rotated since the start.
            if let Some(current) = self.state.forge.secrets.current_key_id().await?
                && let Err(error) = keyring.find(&current)
            {
                tracing::warn!(%error, "the backup will lack the current encryption key");
            }
            for key in keyring.keys() {
                destination.put_secret(&key.id(), &key.reveal()).await?;
            }
        }
        Ok(destination)
    }
}

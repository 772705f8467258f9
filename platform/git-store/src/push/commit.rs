use domain::DbError;
use git_id::ObjectId;
use git_pack::{Objects, ReadError, ReceivedPack};
use git_serve::{CommitError, Push, RefOutcome, RefRejection};
use storage_node_api::blob::UploadError;
use storage_node_api::order::Refusal;
use storage_node_api::refs::{self, RefCommand, RefOutcome as Outcome};
use storage_node_api::repository::{Pack, Pushed};
use storage_node_api::{Effect, RequestId};

use super::checks::PushOrigin;
use super::propose::{Proposal, outcome};
use super::recheck::OBJECTS_PRUNED_MESSAGE;
use super::session::{PushContext, UploadState, not_stored};
use super::signed::CertificateLog;
use super::summary::PushSummary;
use crate::limits::{PUSH_ATTEMPTS, PUSH_OPTION_BYTES, RETRY_DELAY};
use crate::pack_store::{DurablePack, StoreError};

/// An error while reading the new targets of refs.
#[derive(Debug, thiserror::Error)]
pub(super) enum PeelError {
    #[error("open the quarantined pack")]
    Open(#[from] git_pack::OpenError),
    #[error("read the target of a tag")]
    Read(#[from] ReadError),
}

impl PushContext {
    /// Commits ref updates that have passed the push checks.
    pub(super) async fn commit(
        &self,
        push: Push,
        upload: UploadState,
        summary: PushSummary,
    ) -> Result<Vec<RefOutcome>, CommitError> {
        let mut certificate = match self.verify_certificate(push.signed.as_ref()).await? {
            Ok(certificate) => certificate,
            Err(invalid) => return Ok(decline(&push, &invalid.to_string())),
        };
        let committed = self
            .commit_with_retries(push, upload, summary, &mut certificate)
            .await;
        certificate.finish(&committed).await;
        committed
    }

    async fn commit_with_retries(
        &self,
        push: Push,
        mut upload: UploadState,
        summary: PushSummary,
        certificate: &mut CertificateLog,
    ) -> Result<Vec<RefOutcome>, CommitError> {
        if let Err(message) = check_options(&push) {
            return Ok(decline(&push, &message));
        }
        let proposal = self.proposal(&push, summary).await?;
        let mut attempt = 0;
        let mut checked_version = self.seen_version();
        let (pushed, pack) = loop {
            attempt += 1;
            let stored = match &push.pack {
                Some(pack) => {
                    let upload = std::mem::replace(&mut upload, UploadState::Abandoned);
                    Some(self.store(pack, upload).await?)
                }
                None => None,
            };
            let pack = push.pack.as_ref().zip(stored.as_ref());
            let pack = pack.map(|(pack, stored)| stored.to_pack(pack.checksum, pack.objects));
            // Recheck as late as possible, so that only the commit itself follows the check.
            if let Some(reason) = self.late_refusal(&push.commands).await? {
                return Ok(decline(&push, &reason));
            }
            let request = RequestId::random(&*self.cache.runtime.random);
            certificate.begin(request).await?;
            let error = match self
                .propose(request, &proposal, stored, checked_version)
                .await
            {
                Ok(pushed) => break (pushed, pack),
                Err(error) if attempt == PUSH_ATTEMPTS => return Err(commit_error(error)),
                Err(error) => error,
            };
            match error {
                domain::CommitError::Refused(
                    Refusal::SessionExpired
                    | Refusal::NotDurable { .. }
                    | Refusal::NotStaged { .. },
                ) => {
                    tracing::debug!(repo.id = %self.entry.id, attempt, "retrying the upload of a push");
                    self.wait_before_retry().await;
                }
                domain::CommitError::Refused(Refusal::DroppedSince { .. }) => {
                    tracing::debug!(repo.id = %self.entry.id, attempt, "objects were pruned, rechecking a push");
                    match self.recheck(&push).await? {
                        Some(version) => checked_version = version,
                        None => return Ok(decline(&push, OBJECTS_PRUNED_MESSAGE)),
                    }
                }
                error => return Err(commit_error(error)),
            }
        };
        self.update_cache(&push, pack, &proposal.commands, &pushed)
            .await;
        self.adopt_head(&proposal.commands, &pushed).await;
        let outcomes = proposal.commands.iter().zip(pushed.outcomes);
        Ok(outcomes
            .map(|(command, result)| outcome(command, result))
            .collect())
    }

    /// Returns why a push that was admitted must not commit after all.
    async fn late_refusal(
        &self,
        commands: &[git_serve::RefCommand],
    ) -> Result<Option<String>, CommitError> {
        let (authorization, clock) = (&self.pusher.authorization, &*self.cache.runtime.clock);
        let allowed = match (self.pusher.origin, &self.pusher.delegated) {
            (_, Some(delegated)) => delegated.allows(commands).await,
            (PushOrigin::Server, _) => Ok(true),
            _ => authorization.is_still_granted(clock).await,
        };
        if !allowed.map_err(not_stored)? {
            return Ok(Some("you may no longer push to this repository".to_owned()));
        }
        let owner = self.pusher.repository.owner.id;
        match authorization.forge.db.check_writable(owner.0).await {
            Ok(()) => Ok(None),
            Err(DbError::ReadOnly(window)) => Ok(Some(window.to_string())),
            Err(error) => Err(not_stored(error)),
        }
    }

    /// Points an unborn HEAD to a branch, if the push updated one.
    async fn adopt_head(&self, commands: &[RefCommand], pushed: &Pushed) {
        let mut results = commands.iter().zip(&pushed.outcomes);
        let branch = results.find(|(command, outcome)| {
            **outcome == Outcome::Updated
                && command.new.is_some()
                && command.name.as_branch().is_some()
        });
        let is_born = (self.entry.refs()).is_some_and(|refs| refs.snapshot.head_id().is_some());
        if let Some((branch, _)) = branch
            && !is_born
            && let Err(error) = self
                .cache
                .refs_with_head(&self.entry, Some(&branch.name))
                .await
        {
            tracing::debug!(repo.id = %self.entry.id, %error, "cannot check HEAD, leaving it to the next read");
        }
    }

    /// Applies a committed push to this frontend's cache, for the next fetch or push.
    async fn update_cache(
        &self,
        push: &Push,
        pack: Option<Pack>,
        commands: &[RefCommand],
        pushed: &Pushed,
    ) {
        let mut results = commands.iter().zip(&pushed.outcomes);
        let has_moved = |(command, outcome): (&RefCommand, &Outcome)| {
            *outcome == Outcome::Updated && command.old != command.new.map(|new| new.id)
        };
        // If this push changed nothing, the version belongs to another push.
        if !results.any(has_moved) {
            return;
        }
        self.entry.apply_ref_updates(commands, pushed);
        let received = push.pack.as_ref().zip(pack);
        let applied = self.cache.apply_push(&self.entry, received, pushed.version);
        if let Err(error) = applied.await {
            tracing::warn!(
                repo.id = %self.entry.id,
                error = &error as &dyn std::error::Error,
                "cannot cache a pushed pack"
            );
        }
    }

    /// Makes the pack and its index durable. Uses the streamed upload, unless it failed or its
    /// bytes differ from the quarantined pack.
    pub(super) async fn store(
        &self,
        pack: &ReceivedPack,
        upload: UploadState,
    ) -> Result<DurablePack, CommitError> {
        if let UploadState::Finishing(finishing) = upload
            && finishing.checksum == pack.checksum
        {
            let stored = finishing.stored.await;
            match stored.unwrap_or(Err(StoreError::Upload(UploadError::ShuttingDown))) {
                Ok(stored) if stored.pack.manifest.length == pack.bytes => return Ok(stored),
                Ok(stored) => tracing::warn!(
                    arrived = stored.pack.manifest.length,
                    indexed = pack.bytes,
                    "the uploaded pack and the indexed pack differ in length"
                ),
                Err(error) if error.is_permanent() => return Err(not_stored(error)),
                Err(error) => {
                    tracing::debug!(%error, "streamed upload failed, storing the push from quarantine")
                }
            }
        }
        let mut attempt = 0;
        loop {
            attempt += 1;
            match self.pack_store().store_files(&pack.pack, &pack.index).await {
                Ok(stored) => return Ok(stored),
                Err(error) if error.is_permanent() || attempt == PUSH_ATTEMPTS => {
                    return Err(not_stored(error));
                }
                Err(error) => {
                    tracing::debug!(%error, attempt, "retrying the upload of a push");
                    self.wait_before_retry().await;
                }
            }
        }
    }

    async fn wait_before_retry(&self) {
        self.cache.runtime.clock.sleep(RETRY_DELAY).await;
    }

    /// Converts the push to the storage tier's form, with the peeled target of each new tag.
    async fn proposal(&self, push: &Push, summary: PushSummary) -> Result<Proposal, CommitError> {
        // Branches are already verified to point to commits, which need no peeling.
        let is_commit = |command: &git_serve::RefCommand| {
            command.name.as_branch().is_some() || command.new.is_null()
        };
        let commit = |id| refs::Target { id, peeled: None };
        let targets = match push.commands.iter().all(is_commit) {
            true => {
                let new = push.commands.iter().map(|command| command.new);
                new.map(|id| (!id.is_null()).then(|| commit(id))).collect()
            }
            false => self.peel(push).await?,
        };
        let commands = push
            .commands
            .iter()
            .zip(targets)
            .map(|(command, new)| RefCommand {
                name: command.name.clone(),
                old: (!command.old.is_null()).then_some(command.old),
                new,
            });
        let mut options = push.options.clone();
        summary.write(&mut options);
        let user = self.pusher.authorization.viewer.user();
        if user.is_some_and(|it| it.has_confined_token()) {
            options.push(crate::CONFINED_PUSH.to_owned());
        }
        Ok(Proposal {
            commands: commands.collect(),
            atomic: push.atomic,
            options,
            pack: push.pack.as_ref().map(|pack| (pack.checksum, pack.objects)),
        })
    }

    async fn peel(&self, push: &Push) -> Result<Vec<Option<refs::Target>>, CommitError> {
        let objects = self.cache.objects(&self.entry, self.seen_version()).await;
        let objects = objects.map_err(not_stored)?;
        let pack = push.pack.as_ref().map(|pack| pack.pack.clone());
        let new: Vec<ObjectId> = push.commands.iter().map(|command| command.new).collect();
        let peel = move || -> Result<Vec<Option<refs::Target>>, PeelError> {
            let objects = match pack {
                Some(pack) => objects.with_pack(&pack)?,
                None => objects,
            };
            new.iter().map(|id| peel_target(&objects, id)).collect()
        };
        let targets = self.cache.blocking("peel tags", peel).await;
        targets.map_err(not_stored)?.map_err(not_stored)
    }
}

fn peel_target(objects: &Objects, id: &ObjectId) -> Result<Option<refs::Target>, PeelError> {
    if id.is_null() {
        return Ok(None);
    }
    Ok(Some(refs::Target {
        id: *id,
        peeled: objects.peel(id)?,
    }))
}

pub(super) fn check_options(push: &Push) -> Result<(), String> {
    if push.options.iter().map(String::len).sum::<usize>() > PUSH_OPTION_BYTES {
        return Err(format!(
            "push options have at most {PUSH_OPTION_BYTES} bytes"
        ));
    }
    Ok(())
}

/// Rejects every update of a push with this message.
pub fn decline(push: &Push, message: &str) -> Vec<RefOutcome> {
    let rejection = || {
        Err(RefRejection::Declined {
            message: message.to_owned(),
        })
    };
    push.commands.iter().map(|_| rejection()).collect()
}

fn commit_error(error: domain::CommitError) -> CommitError {
    let is_unknown = match &error {
        _ if error.failure() == domain::Failure::Full => return CommitError::Full,
        domain::CommitError::Propose(error) => error.effect() == Effect::Unknown,
        domain::CommitError::Refused(_) => false,
    };
    if is_unknown {
        CommitError::Unknown {
            source: Box::new(error),
        }
    } else {
        CommitError::NotStored {
            source: Box::new(error),
        }
    }
}

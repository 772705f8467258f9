//! Repairs a repository that has lost a pack, from a push or a backup, and from the pack's remains.
//!
//! Recovered objects are added as new packs, so several pushes can each bring a part. They are only
//! objects that the refs already reach, and no ref moves, so the push checks do not apply. A lost
//! pack leaves the list only when the other packs hold all that the refs of that version need.

use std::collections::HashSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use domain::{Action, Repository, Viewer};
use git_id::{ObjectId, RefName};
use git_pack::{ReceivedPack, RecoverError, Recovered};
use git_serve::{CommitError, Reference, RepositoryError};
use platform_blobs::FindLost;
use platform_db::{Batch, sql};
use platform_jobs::Job;
use storage_node_api::order::Command;
use storage_node_api::refs::{RefCommand, Target};
use storage_node_api::repository::Replacement;
use storage_node_api::{ReadPoint, RequestId};

use super::propose::Proposal;
use super::session::{PushContext, UploadState, not_stored};
use crate::cache::{Quarantine, Survey};
use crate::limits::{MAX_REPLACED_PACKS, REPAIR_ROUNDS, RETRY_DELAY};
use crate::storage_repository::repository_error;
use crate::{Authorization, CacheError, GitStore, PushOrigin};

/// An error during a repair. What was recovered before it is kept.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RepairError {
    #[error(transparent)]
    Cache(#[from] CacheError),
    #[error(transparent)]
    Recover(#[from] RecoverError),
    #[error(transparent)]
    Store(#[from] CommitError),
    #[error(transparent)]
    Commit(#[from] domain::CommitError),
    #[error(transparent)]
    Db(#[from] domain::DbError),
    #[error("the pusher may no longer push")]
    Denied,
    #[error("the repository keeps changing")]
    Busy,
}

impl From<RepairError> for RepositoryError {
    fn from(error: RepairError) -> Self {
        let action = "repair lost objects";
        match error {
            RepairError::Cache(error) => repository_error(action)(error),
            RepairError::Store(CommitError::Full) => Self::Full,
            RepairError::Denied => Self::Denied,
            RepairError::Recover(_) => Self::Broken {
                action,
                source: error.into(),
            },
            _ => Self::Unavailable {
                action,
                source: error.into(),
            },
        }
    }
}

/// Returns whether a ref is a pull request's test merge, which no clone has and the server computes again.
fn is_test_merge(name: &RefName) -> bool {
    name.as_str().starts_with("refs/pull/") && name.as_str().ends_with("/merge")
}

impl GitStore {
    /// Takes a repository's lost objects from other pack files. Returns whether all its refs are complete.
    #[boxed::future]
    pub async fn repair_from(
        &self,
        repository: &Repository,
        packs: &[PathBuf],
    ) -> Result<bool, RepositoryError> {
        let authorization = Authorization {
            forge: self.forge.clone(),
            viewer: Viewer::Anonymous,
            repository: repository.key,
            unit: repository.git_unit(),
            action: Action::Write,
            read_at: Duration::ZERO,
            confirmation: None,
        };
        let opened = self.open_for_push(repository, authorization);
        let context = opened.with_origin(PushOrigin::Server).repair_context();
        let context = context.ok_or(RepositoryError::Lost)?;
        Ok(context.repair_from(packs).await?.is_empty())
    }
}

impl PushContext {
    /// Stores the cached copies of packs that are recorded as lost, a loss that no read would meet.
    /// Returns whether such a pack has no intact copy here.
    pub(crate) async fn restore_from_cache(&self) -> Result<bool, RepairError> {
        let (cache, forge) = (&self.cache, &self.pusher.authorization.forge);
        // Every push asks this, so it goes to the nearest replica.
        let any = sql!("SELECT sha256 FROM lost_blobs WHERE repaired IS NULL LIMIT 1");
        let any: Vec<String> = forge.db.at(ReadPoint::Stale).fetch_all(any).await?;
        if any.is_empty() {
            return Ok(false);
        }
        let packs = cache.latest_pack_list(&self.entry).await?.packs;
        let blobs = Vec::from_iter(packs.iter().flat_map(|it| [it.pack, it.index]));
        let (lost, domain) = (
            forge.blobs.lost_among(&blobs).await?,
            cache.domain(&self.entry).await?,
        );
        let mut lacks_copy = false;
        for pack in packs {
            if !lost.contains(&(domain, pack.pack)) && !lost.contains(&(domain, pack.index)) {
                continue;
            }
            match cache.intact_copy(&self.entry, &pack).await? {
                Some([pack, index]) => {
                    let stored = self.pack_store().store_files(&pack, &index).await;
                    stored.map_err(not_stored)?;
                    self.update_loss_record().await;
                }
                None => lacks_copy = true,
            }
        }
        Ok(lacks_copy)
    }

    /// Queues the job that takes repaired packs off the list of lost content.
    async fn update_loss_record(&self) {
        let (db, mut batch) = (&self.pusher.authorization.forge.db, Batch::new());
        let enqueue = async {
            FindLost.enqueue(db, &mut batch)?;
            db.record_use(batch).await
        };
        if let Err(error) = enqueue.await {
            tracing::warn!(%error, "cannot queue the search for lost content");
        }
    }

    /// Repairs as much as possible, and returns the refs that still lack objects.
    pub(crate) async fn repair(
        &self,
        pushed: Option<&ReceivedPack>,
    ) -> Result<Vec<RefName>, RepairError> {
        self.repair_from(&Vec::from_iter(pushed.map(|it| it.pack.clone())))
            .await
    }

    async fn repair_from(&self, packs: &[PathBuf]) -> Result<Vec<RefName>, RepairError> {
        let mut last_error = RepairError::Busy;
        for _ in 0..REPAIR_ROUNDS {
            match Box::pin(self.repair_once(packs)).await {
                Ok(Some(incomplete)) => return Ok(incomplete),
                Ok(None) => {}
                Err(error @ RepairError::Commit(domain::CommitError::Refused(_))) => {
                    last_error = error;
                    self.cache.runtime.clock.sleep(RETRY_DELAY).await;
                }
                Err(error) => return Err(error),
            }
        }
        Err(last_error)
    }

    /// Takes one step: adds recovered packs, deletes lost test merges, or drops the lost packs. Returns the incomplete refs
    /// once there is no step left.
    async fn repair_once(&self, packs: &[PathBuf]) -> Result<Option<Vec<RefName>>, RepairError> {
        let (cache, entry) = (&self.cache, &self.entry);
        let survey = cache.survey(entry).await?;
        if survey.lost.is_empty() {
            entry.forget_losses();
            self.update_loss_record().await;
            return Ok(Some(Vec::new()));
        }
        let refs = cache.refs(entry).await?;
        if refs.version != survey.version {
            return Ok(None);
        }
        let (scratch, tips) = (
            Arc::new(cache.quarantine().await?),
            Vec::from_iter(refs.snapshot.tips()),
        );
        let mut recovered = self
            .recover(&survey, packs.to_vec(), &tips, &scratch)
            .await?;
        if recovered.packs.is_empty() && !recovered.incomplete.is_empty() {
            let mut sources = packs.to_vec();
            for pack in &survey.lost {
                sources.push(cache.download_remains(entry, pack, scratch.path()).await?);
            }
            recovered = self.recover(&survey, sources, &tips, &scratch).await?;
        }
        let refs = refs.snapshot.refs();
        let tips = HashSet::<ObjectId>::from_iter(recovered.incomplete);
        let incomplete = Vec::from_iter(refs.iter().filter(|it| tips.contains(&it.id)));
        if recovered.packs.is_empty() && !incomplete.iter().all(|it| is_test_merge(&it.name)) {
            return Ok(Some(incomplete.iter().map(|it| it.name.clone()).collect()));
        }
        let authorization = &self.pusher.authorization;
        if self.pusher.origin != PushOrigin::Server
            && !authorization
                .is_still_granted(&*cache.runtime.clock)
                .await?
        {
            return Err(RepairError::Denied);
        }
        match refs.first().filter(|_| !recovered.packs.is_empty()) {
            Some(reference) => {
                for pack in &recovered.packs {
                    self.add_pack(pack, reference, survey.version).await?;
                }
            }
            None if tips.is_empty() => self.drop_lost(&survey).await?,
            None => self.delete_refs(&incomplete, survey.version).await?,
        }
        Ok(None)
    }

    async fn recover(
        &self,
        survey: &Survey,
        sources: Vec<PathBuf>,
        tips: &[ObjectId],
        scratch: &Arc<Quarantine>,
    ) -> Result<Recovered, RepairError> {
        let (intact, tips, scratch) = (survey.intact.clone(), tips.to_vec(), Arc::clone(scratch));
        let recover = move || {
            git_pack::recover(
                &intact,
                &sources,
                &tips,
                scratch.path(),
                &AtomicBool::new(false),
            )
        };
        Ok(self.cache.blocking("recover objects", recover).await??)
    }

    /// Adds a pack by a push that sets a ref to its present value, which causes no event. If the
    /// pack equals the lost one, storing it has already restored the chunks.
    async fn add_pack(
        &self,
        pack: &ReceivedPack,
        reference: &Reference,
        version: u64,
    ) -> Result<(), RepairError> {
        let stored = self.store(pack, UploadState::Abandoned).await?;
        let Reference { id, peeled, .. } = *reference;
        let proposal = Proposal {
            commands: vec![RefCommand {
                name: reference.name.clone(),
                old: Some(id),
                new: Some(Target { id, peeled }),
            }],
            atomic: false,
            options: Vec::new(),
            pack: Some((pack.checksum, pack.objects)),
        };
        let request = RequestId::random(&*self.cache.runtime.random);
        self.propose(request, &proposal, Some(stored), version)
            .await?;
        Ok(())
    }

    async fn delete_refs(&self, refs: &[&Reference], version: u64) -> Result<(), RepairError> {
        let delete = |it: &&Reference| RefCommand {
            name: it.name.clone(),
            old: Some(it.id),
            new: None,
        };
        let proposal = Proposal {
            commands: refs.iter().map(delete).collect(),
            atomic: false,
            options: Vec::new(),
            pack: None,
        };
        let request = RequestId::random(&*self.cache.runtime.random);
        self.propose(request, &proposal, None, version).await?;
        Ok(())
    }

    /// Takes the lost packs off the list, unless the repository has changed since the survey.
    async fn drop_lost(&self, survey: &Survey) -> Result<(), RepairError> {
        let lost = survey.lost.iter().take(MAX_REPLACED_PACKS);
        let replace = Command::ReplacePacks(Replacement {
            repository: self.entry.id,
            old: lost.map(|pack| pack.checksum).collect(),
            new: Vec::new(),
            seen: survey.version,
            drops: true,
        });
        self.pusher
            .commits
            .commit(self.entry.id.slot(), replace)
            .await?;
        tracing::info!(repo.id = %self.entry.id, "a push has replaced lost packs");
        Ok(())
    }
}

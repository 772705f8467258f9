//! One sync of a mirror: its refs, its LFS objects and its wiki.

use domain::quotas::QuotaKind;
use domain::{Failure, Repository};
use frontend_core::error::{ToFailure, public_message};
use git_client::{ClientError, FetchOptions, Fetched, LfsReport, Pushed, Remote};
use git_store::View;

use crate::credentials::Credentials;
use crate::held::{Held, name_some};
use crate::mirror::{Direction, Mirror};
use crate::{MirrorError, MirrorsModule};

/// The result of a successful sync.
#[derive(Default)]
pub(crate) struct Synced {
    /// Sentences about what was left out.
    pub(crate) warnings: Vec<String>,
    pub(crate) is_lfs_complete: bool,
}

pub(crate) struct SyncError {
    pub(crate) message: String,
    pub(crate) is_transient: bool,
    /// The updates that stopped a push.
    pub(crate) held: Option<Held>,
}

impl SyncError {
    fn remote(error: ClientError) -> Self {
        Self {
            message: error.to_string(),
            is_transient: error.is_transient(),
            held: None,
        }
    }

    fn in_wiki(self) -> Self {
        let message = format!("wiki: {}", self.message);
        Self { message, ..self }
    }
}

impl<E: ToFailure> From<E> for SyncError {
    fn from(error: E) -> Self {
        Self {
            message: public_message(&error),
            is_transient: matches!(
                error.failure(),
                Failure::Overloaded | Failure::Unavailable | Failure::Uncertain
            ),
            held: None,
        }
    }
}

impl Synced {
    fn note_missing(&mut self, report: &LfsReport) {
        if let Some(first) = report.oversized.first() {
            self.warnings.push(format!(
                "{} of the LFS objects are above this forge's size limit, such as {first}.",
                report.oversized.len()
            ));
        }
        if let Some(first) = report.missing.first() {
            self.warnings.push(format!(
                "Neither side has {} of the LFS objects, such as {first}.",
                report.missing.len()
            ));
        }
    }
}

impl MirrorsModule {
    pub(crate) async fn sync(
        &self,
        mirror: &Mirror,
        credentials: &Credentials,
    ) -> Result<Synced, SyncError> {
        let repository = self.state.forge.repositories.by_key(mirror.repository_id);
        let repository = repository.await?.ok_or(MirrorError::NotFound)?;
        let (remote, mut synced) = (credentials.remote(mirror)?, Synced::default());
        match mirror.direction {
            Direction::Pull => {
                let pulling = self.pull(mirror, credentials, &repository, &mut synced);
                Box::pin(pulling).await?;
            }
            Direction::Push => {
                let pushed = Box::pin(self.push(mirror, &remote, &repository)).await?;
                synced.note_missing(&pushed.lfs);
            }
        }
        // The mirror may have been deleted during a long transfer, and its wiki edited since.
        if mirror.has_wiki && self.by_id(mirror.id).await?.is_some() {
            let wiki = self.sync_wiki(mirror, remote.wiki(), &repository, &mut synced);
            Box::pin(wiki).await.map_err(SyncError::in_wiki)?;
        }
        Ok(synced)
    }

    /// Pushes the code or the wiki, unless that would destroy what the mirror did not push.
    async fn push(
        &self,
        mirror: &Mirror,
        remote: &Remote,
        repository: &Repository,
    ) -> Result<Pushed, SyncError> {
        let plan = self.client.plan_push(remote, repository).await;
        let (plan, is_wiki) = (plan.map_err(SyncError::remote)?, repository.is_wiki());
        if let Some(held) = self.check_plan(mirror, is_wiki, &plan).await? {
            return Err(SyncError {
                message: held.message(),
                is_transient: false,
                held: Some(held),
            });
        }
        let lfs = mirror.has_lfs && !is_wiki;
        let pushed = self.client.push(remote, repository, plan, lfs).await;
        pushed.map_err(SyncError::remote)
    }

    /// Fetches the code or the wiki, and keeps the tips that the remote has replaced.
    async fn fetch(
        &self,
        remote: &Remote,
        repository: &Repository,
        mut options: FetchOptions,
        synced: &mut Synced,
    ) -> Result<Fetched, SyncError> {
        options.keeps_replaced = true;
        let fetched = self.client.fetch(remote, repository, &options).await;
        let fetched = fetched.map_err(SyncError::remote)?;
        let kept = self.client.settle_replaced(repository, &options).await;
        let kept = kept.map_err(SyncError::remote)?;
        if !kept.is_empty() {
            let names = name_some(kept.iter().map(|it| it.keeper.as_str()), kept.len());
            let part = if repository.is_wiki() {
                " of the wiki"
            } else {
                ""
            };
            synced.warnings.push(format!(
                "The remote has replaced or deleted history{part}, which is kept as {names}."
            ));
        }
        Ok(fetched)
    }

    async fn pull(
        &self,
        mirror: &Mirror,
        credentials: &Credentials,
        repository: &Repository,
        synced: &mut Synced,
    ) -> Result<(), SyncError> {
        let settings = repository.mirror.ok_or(MirrorError::NotFound)?;
        let remote = credentials.remote(mirror)?;
        // The push check exempts small packs of the server's from the quota.
        let quotas = &self.state.forge.quotas;
        quotas.check(&repository.owner, QuotaKind::Git, 1).await?;
        let before = View::open(&self.state.git, repository).await?.snapshot();
        let options = FetchOptions {
            prune: settings.prunes,
            follow_head: before.refs().is_empty(),
            ..FetchOptions::default()
        };
        let fetched = self.fetch(&remote, repository, options, synced).await?;
        if fetched.remote.refs.is_empty() && !before.refs().is_empty() {
            let warning = "The remote is empty, so the branches and tags here were kept.";
            synced.warnings.push(warning.to_owned());
        }
        let skipped = fetched.skipped;
        if !skipped.is_empty() {
            let names = skipped.join(", ");
            let warning = format!("Refs with invalid names were left out: {names}.");
            synced.warnings.push(warning);
        }
        if mirror.has_lfs {
            let known = Vec::from_iter(before.tips().filter(|_| mirror.is_lfs_complete));
            let endpoint = credentials.lfs_endpoint(mirror);
            let report = self
                .client
                .fetch_lfs_since(&remote, repository, endpoint.as_ref(), known);
            let report = report.await.map_err(SyncError::remote)?;
            synced.note_missing(&report);
            synced.is_lfs_complete = report.missing.is_empty() && report.oversized.is_empty();
        }
        Ok(())
    }

    /// Syncs the wiki. Hosts report a missing one in many ways, so a wiki that cannot be listed is
    /// only a warning.
    async fn sync_wiki(
        &self,
        mirror: &Mirror,
        remote: Remote,
        repository: &Repository,
        synced: &mut Synced,
    ) -> Result<(), SyncError> {
        let wiki = repository.wiki();
        let has_pages = self.has_refs(&wiki).await?;
        if !mirror.is_pull() && !has_pages {
            return Ok(());
        }
        match self.client.list_refs(&remote).await {
            Ok(listed) if listed.refs.is_empty() && !has_pages => return Ok(()),
            Ok(_) => {}
            Err(ClientError::NotFound) if !has_pages => return Ok(()),
            Err(error) => {
                let warning = format!("The wiki was left out: {error}.");
                synced.warnings.push(warning);
                return Ok(());
            }
        }
        match mirror.direction {
            Direction::Push => self.push(mirror, &remote, &wiki).await.map(drop),
            Direction::Pull => {
                self.state
                    .forge
                    .repositories
                    .ensure_wiki(repository)
                    .await?;
                let options = FetchOptions {
                    prune: repository.mirror.is_some_and(|it| it.prunes),
                    ..FetchOptions::default()
                };
                self.fetch(&remote, &wiki, options, synced).await.map(drop)
            }
        }
    }
}

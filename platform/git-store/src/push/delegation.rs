//! Pushes by a reader of a repository, to single branches that one of its writers has opened to them.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{Action, DbError, Repository, Unit, Viewer};
use git_serve::RefCommand;
use storage_node_api::ReadPoint;

use super::{Authorization, CheckError, IncomingPush, PushCheck, Verdict};
use crate::{GitStore, StorageRepository};

/// Decides which branches are open to viewers without write access.
#[async_trait]
pub trait BranchDelegation: Debug + Send + Sync {
    /// Returns the short names of the branches that the viewer may move.
    async fn branches(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Vec<String>, DbError>;
}

impl GitStore {
    /// Installs the source of delegated branches. Only the first call has an effect.
    pub fn set_delegation(&self, delegation: Arc<dyn BranchDelegation>) {
        self.delegation.get_or_init(|| delegation);
    }

    /// Returns whether the viewer may move any branch by delegation. The repository must have been
    /// loaded for the viewer.
    #[boxed::future]
    pub async fn has_delegated_branch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<bool, DbError> {
        let delegation = self.delegation.get();
        Ok(!branches(delegation, viewer, repository).await?.is_empty())
    }

    /// Opens a repository for a push that can only move delegated branches. `authorization` is the
    /// permission to read it.
    pub fn open_for_delegated_push(
        &self,
        repository: &Repository,
        authorization: Authorization,
    ) -> StorageRepository {
        let delegated = Arc::new(DelegatedPush {
            delegation: self.delegation.get().cloned(),
            authorization: authorization.clone(),
        });
        let mut opened = self.open_for_push(repository, authorization);
        if let Some(pusher) = &mut opened.pusher {
            let first: Arc<dyn PushCheck> = delegated.clone();
            let others = pusher.checks.iter().cloned();
            pusher.checks = std::iter::once(first).chain(others).collect();
            pusher.delegated = Some(delegated);
        }
        opened
    }
}

/// A push advertises every ref and can build on every object, so it needs read access too.
async fn branches(
    delegation: Option<&Arc<dyn BranchDelegation>>,
    viewer: &Viewer,
    repository: &Repository,
) -> Result<Vec<String>, DbError> {
    let is_open = !repository.is_wiki()
        && repository.archived.is_none()
        && repository.allows(viewer, Action::Read, Unit::Code);
    match delegation.filter(|_| is_open) {
        Some(delegation) => delegation.branches(viewer, repository).await,
        None => Ok(Vec::new()),
    }
}

/// Confines one push to the delegated branches.
#[derive(Debug)]
pub(crate) struct DelegatedPush {
    delegation: Option<Arc<dyn BranchDelegation>>,
    authorization: Authorization,
}

impl DelegatedPush {
    /// Judges each update by the current permissions.
    async fn verdicts(&self, updates: &[RefCommand]) -> Result<Vec<Verdict>, DbError> {
        let Authorization { forge, viewer, .. } = &self.authorization;
        let current = forge.refresh(
            viewer,
            self.authorization.repository,
            ReadPoint::Linearizable,
        );
        let open = match current.await? {
            (viewer, Some(found)) => branches(self.delegation.as_ref(), &viewer, &found).await?,
            (_, None) => Vec::new(),
        };
        let verdict = |update: &RefCommand| {
            let refusal = if !open
                .iter()
                .any(|it| Some(it.as_str()) == update.name.as_branch())
            {
                "here you may push only to the branch of an open pull request that allows edits by maintainers"
            } else if update.old.is_null() || update.new.is_null() {
                "as a maintainer of its pull request you may push to this branch, but not create or delete it"
            } else {
                return Verdict::Allow;
            };
            Verdict::Deny(refusal.to_owned())
        };
        Ok(updates.iter().map(verdict).collect())
    }

    /// Returns whether all updates are still allowed.
    pub(super) async fn allows(&self, updates: &[RefCommand]) -> Result<bool, DbError> {
        let verdicts = self.verdicts(updates).await?;
        Ok(verdicts.iter().all(|verdict| *verdict == Verdict::Allow))
    }
}

#[async_trait]
impl PushCheck for DelegatedPush {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        Ok(self.verdicts(push.updates).await?)
    }
}

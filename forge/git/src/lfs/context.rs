//! Authentication and authorization of LFS requests.

use domain::audit::Actor;
use domain::lfs::{LfsObject, ResumableTransfer, UploadKey};
use domain::{Access, Action, Repository, Viewer, authorize};
use frontend_ssh::Operation;
use git_serve::Service;
use http::request::Parts;

use super::LfsError;
use super::no_object;
use super::token::Grant;
use crate::GitState;
use crate::smart_http::{GitError, GitRequestContext, Needs, Target, resolve};
use frontend_core::admission::Tenant;
use frontend_core::request::Peer;

/// An authorized client and the repository of its request.
pub(super) struct LfsContext {
    pub(super) viewer: Viewer,
    pub(super) tenant: Tenant,
    pub(super) repository: Box<Repository>,
    /// Whether the viewer may upload only as a maintainer of a pull request, and so not change locks.
    pub(super) is_delegated: bool,
}

impl LfsContext {
    /// Authorizes a download like a fetch and an upload like a push. An upload also creates a
    /// repository that a push would create, since git-lfs uploads before git pushes.
    pub(super) async fn authorize(
        state: &GitState,
        head: &Parts,
        path: (&str, &str),
        operation: Operation,
    ) -> Result<Self, LfsError> {
        Self::open(state, head, path, operation, true).await
    }

    /// Authorizes like an upload, but creates no repository. git-lfs verifies locks before every
    /// push, even one without large files that is then refused.
    pub(super) async fn authorize_verification(
        state: &GitState,
        head: &Parts,
        path: (&str, &str),
    ) -> Result<Self, LfsError> {
        Self::open(state, head, path, Operation::Upload, false).await
    }

    async fn open(
        state: &GitState,
        head: &Parts,
        path: (&str, &str),
        operation: Operation,
        may_create: bool,
    ) -> Result<Self, LfsError> {
        let peer = Peer::of(&head.extensions);
        let service = match operation {
            Operation::Download => Service::UploadPack,
            Operation::Upload => Service::ReceivePack,
        };
        let request = match Grant::is_in(&head.headers) {
            true => authenticate_grant(state, head, path, operation).await?,
            false => {
                let wanted = (service, Needs::Nothing);
                GitRequestContext::read(state, &head.headers, peer, path, wanted).await?
            }
        };
        let target = resolve(state, &request.viewer, service, path, request.found).await?;
        target.require_lfs()?;
        let is_delegated = matches!(target, Target::Delegated(_));
        let repository = match may_create {
            true => {
                let actor = Actor::new(&request.viewer, Some(peer.0));
                actor.scope(target.made(state, &request.viewer)).await?
            }
            false => target.preview(state).await?,
        };
        Ok(Self {
            tenant: Tenant::of(&request.viewer, peer)
                .fetching()
                .named(&head.headers),
            viewer: request.viewer,
            repository,
            is_delegated,
        })
    }

    /// Identifies this viewer's upload of an object.
    pub(super) fn upload_key(
        &self,
        object: LfsObject,
        transfer: ResumableTransfer,
    ) -> Result<UploadKey, LfsError> {
        Ok(UploadKey {
            repository: self.repository.key,
            account: self.viewer.account().ok_or_else(no_object)?,
            object,
            transfer,
        })
    }

    /// Returns whether the viewer may change the repository's settings.
    pub(super) fn is_administrator(&self) -> bool {
        authorize(&self.viewer, Action::Administer, Some(&*self.repository)) == Access::Granted
    }
}

/// Authenticates by a grant. A grant for another repository or operation counts as none.
async fn authenticate_grant(
    state: &GitState,
    head: &Parts,
    path: (&str, &str),
    operation: Operation,
) -> Result<GitRequestContext, LfsError> {
    let Some(grant) = Grant::of(&head.headers, state).await? else {
        return Err(GitError::sign_in().into());
    };
    let viewer = async { Ok(grant.viewer(state, Peer::of(&head.extensions)).await?) };
    let mut request =
        GitRequestContext::with(state, viewer, grant.subject(), path, Needs::Nothing).await?;
    let is_covered = |found: &Repository| grant.covers(found.key, operation);
    if !request.found.as_ref().is_some_and(is_covered) {
        request.viewer = Viewer::Anonymous;
    }
    Ok(request)
}

use chunking::BlobId;
use domain::lfs::{Begun, Sending};
use domain::{Access, Action, Repository, Viewer, authorize};
use frontend_ssh::Operation;
use git_serve::Service;
use http::request::Parts;

use super::LfsError;
use super::content::no_object;
use super::token::Grant;
use crate::GitState;
use crate::smart_http::{GitError, GitRequestContext, Needs, resolve};
use frontend_core::admission::Tenant;
use frontend_core::request::Peer;

/// Someone who may do what they ask for, and the repository.
pub(super) struct Entered {
    pub(super) viewer: Viewer,
    pub(super) tenant: Tenant,
    pub(super) repository: Box<Repository>,
}

/// The service of git that an operation of LFS is as good as.
fn service(operation: Operation) -> Service {
    match operation {
        Operation::Download => Service::UploadPack,
        Operation::Upload => Service::ReceivePack,
    }
}

/// Finds out who asks and what for. An upload to a repository that a push would make makes it:
/// git-lfs sends its objects before git pushes.
pub(super) async fn enter(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
    operation: Operation,
) -> Result<Entered, LfsError> {
    let peer = Peer::of(&parts.extensions);
    let service = service(operation);
    let asked = match Grant::is_in(&parts.headers) {
        true => granted(state, parts, path, operation).await?,
        false => {
            let wanted = (service, Needs::Nothing);
            GitRequestContext::read(state, &parts.headers, peer, path, wanted).await?
        }
    };
    let target = resolve(state, &asked.viewer, service, path, asked.found)?;
    let repository = target.made(state, &asked.viewer).await?;
    Ok(Entered {
        tenant: Tenant::of(&asked.viewer, peer).named(&parts.headers),
        viewer: asked.viewer,
        repository,
    })
}

/// Who shows a grant. One that is for something else is as good as none.
async fn granted(
    state: &GitState,
    parts: &Parts,
    path: (&str, &str),
    operation: Operation,
) -> Result<GitRequestContext, LfsError> {
    let Some(grant) = Grant::of(&parts.headers, state).await? else {
        return Err(GitError::sign_in().into());
    };
    let viewer = async { Ok(grant.viewer(state).await?) };
    let mut asked = GitRequestContext::with(state, viewer, path, Needs::Nothing).await?;
    let covered = |found: &Repository| grant.covers(found.key, operation);
    if !asked.found.as_ref().is_some_and(covered) {
        asked.viewer = Viewer::Anonymous;
    }
    Ok(asked)
}

impl Entered {
    /// What the viewer does who sends this object.
    pub(super) fn sending(&self, object: BlobId) -> Result<Sending, LfsError> {
        Ok(Sending {
            repository: self.repository.key,
            account: self.viewer.account().ok_or_else(no_object)?,
            object,
        })
    }

    /// What came before of objects that the viewer sends.
    pub(super) async fn begun(&self, state: &GitState, ids: &[BlobId]) -> Result<Begun, LfsError> {
        let account = self.viewer.account().ok_or_else(no_object)?;
        let lfs = &state.forge.lfs;
        Ok(lfs.begun(self.repository.key, account, ids).await?)
    }

    /// Whether the viewer may change the repository's settings.
    pub(super) fn administers(&self) -> bool {
        let access = authorize(&self.viewer, Action::Administer, Some(&*self.repository));
        access == Access::Granted
    }
}

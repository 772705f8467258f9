use std::time::Duration;

use domain::{Access, Action, Forge, Repository, Viewer, authorize};
use git_serve::{ProtocolVersion, Service};
use http::{HeaderMap, header};
use storage_node_api::ReadPoint;

use crate::GitState;
use crate::smart_http::GitError;
use frontend_core::StaleReads;
use frontend_core::auth::{authenticate, holder};
use frontend_core::request::Peer;
use git_store::{CachedName, Confirmation, RefsPrefetch};

/// Who asks, and what the path names: read at once, since each answer may come
/// from another region. Nothing of it may be shown before
/// [`resolve`](super::resolve::resolve) has said so.
pub(crate) struct GitRequestContext {
    pub(crate) viewer: Viewer,
    /// Whatever the path names, whether the viewer may know of it or not.
    pub(crate) found: Option<Repository>,
    /// Its refs on their way, if it was known what the path would name.
    pub(crate) refs: Option<RefsPrefetch>,
    /// When the reading began.
    pub(crate) at: Duration,
    /// That reading, if all of this is only the nearest replica's word.
    pub(crate) confirmation: Option<Confirmation>,
}

/// What a request needs beside the viewer and the repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    /// Nothing: it is answered without a look into the repository.
    Nothing,
    /// Its refs.
    Refs,
}

impl Needs {
    /// What the advertisement needs: protocol v2 advertises no refs, and there
    /// are no pushes in it.
    pub(super) fn of_advertisement(service: Service, version: ProtocolVersion) -> Self {
        match (service, version) {
            (Service::UploadPack, ProtocolVersion::V2) => Self::Nothing,
            _ => Self::Refs,
        }
    }
}

impl GitRequestContext {
    /// Reads all of it for a request over HTTP.
    pub(crate) async fn read(
        state: &GitState,
        headers: &HeaderMap,
        peer: Peer,
        path: (&str, &str),
        (service, needs): (Service, Needs),
    ) -> Result<Self, GitError> {
        // Nobody in particular pushes, whatever the path names. Git asks so first.
        if service == Service::ReceivePack && !headers.contains_key(header::AUTHORIZATION) {
            return Err(GitError::sign_in());
        }
        if service == Service::UploadPack
            && let Some(behind) = &state.stale_fetches
            && let Some(asked) = Self::behind(state, behind, headers, path, needs).await
        {
            return Ok(asked);
        }
        let viewer = async { Ok(authenticate(state, headers, peer).await?) };
        Self::with(state, viewer, path, needs).await
    }

    /// Reads what the path names while it is found out who asks.
    pub(crate) async fn with(
        state: &GitState,
        viewer: impl Future<Output = Result<Viewer, GitError>>,
        (owner, name): (&str, &str),
        needs: Needs,
    ) -> Result<Self, GitError> {
        let name = name.strip_suffix(".git").unwrap_or(name);
        let at = state.runtime.clock.monotonic();
        let known = state.git.names.get(owner, name);
        let known = known.filter(|_| needs == Needs::Refs);
        let newest = ReadPoint::Linearizable;
        let refs = known.map(|known| RefsPrefetch::begin(&state.git.cache, known, newest));
        let found = async { Ok(state.forge.repositories.find(owner, name).await?) };
        let (viewer, found) = tokio::try_join!(viewer, found)?;
        state.git.names.learn(owner, name, found.as_ref());
        Ok(Self {
            viewer,
            found,
            refs,
            at,
            confirmation: None,
        })
    }

    /// What may be behind says of a fetch, if that lets it in: who is refused may have got the right
    /// since.
    async fn behind(
        state: &GitState,
        behind: &StaleReads,
        headers: &HeaderMap,
        path: (&str, &str),
        needs: Needs,
    ) -> Option<Self> {
        let at = state.runtime.clock.monotonic();
        let (viewer, found) = granted(&behind.forge, headers, path, Action::Read).await?;
        let known = CachedName {
            id: found.storage,
            hash: found.hash,
        };
        let refs = (needs == Needs::Refs)
            .then(|| RefsPrefetch::begin(&state.git.cache, known, behind.point));
        Some(Self {
            viewer,
            refs,
            found: Some(found),
            at,
            confirmation: None,
        })
    }

    /// What the nearest replica says of a push, if that lets it in: its pack can arrive while all of it
    /// is read as new as can be, for which it waits before it takes effect.
    pub(super) async fn nearby(
        state: &GitState,
        headers: &HeaderMap,
        (owner, name): (&str, &str),
    ) -> Option<Self> {
        let name = name.strip_suffix(".git").unwrap_or(name);
        let at = state.runtime.clock.monotonic();
        let path = (owner, name);
        let (viewer, found) = granted(&state.stale_forge, headers, path, Action::Write).await?;
        let (runtime, forge) = (&state.runtime, &state.forge);
        let confirmation = Confirmation::begin(runtime, forge, &viewer, &found, (owner, name));
        // What is at hand mostly does; see `git_serve::Repository::at_hand`.
        let refs = (!state.git.is_open(&found)).then(|| {
            let known = CachedName {
                id: found.storage,
                hash: found.hash,
            };
            RefsPrefetch::begin(&state.git.cache, known, ReadPoint::Linearizable)
        });
        Some(Self {
            viewer,
            refs,
            found: Some(found),
            at,
            confirmation: Some(confirmation),
        })
    }
}

/// Who asks, and what the path names, if `forge`, which may be behind, grants them the action. Passwords are
/// not checked twice.
async fn granted(
    forge: &Forge,
    headers: &HeaderMap,
    (owner, name): (&str, &str),
    action: Action,
) -> Option<(Viewer, Repository)> {
    let name = name.strip_suffix(".git").unwrap_or(name);
    let viewer = async {
        match headers.contains_key(header::AUTHORIZATION) {
            true => holder(forge, headers).await,
            false => Some(Viewer::Anonymous),
        }
    };
    let found = async { forge.repositories.find(owner, name).await.ok()? };
    let (viewer, found) = tokio::join!(viewer, found);
    let (viewer, found) = (viewer?, found?);
    let access = authorize(&viewer, action, Some(&found));
    (access == Access::Granted).then_some((viewer, found))
}

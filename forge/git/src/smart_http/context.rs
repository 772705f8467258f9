use std::time::Duration;

use domain::permissions::Subject;
use domain::repositories::split_wiki_name;
use domain::{Access, Action, Forge, Repository, Viewer, authorize};
use frontend_core::StaleReads;
use frontend_core::auth::{authenticate, holder, presented_token};
use frontend_core::request::Peer;
use git_serve::{ProtocolVersion, Service};
use git_store::{CachedName, Confirmation, RefsPrefetch};
use http::{HeaderMap, header};
use storage_node_api::{ReadPoint, scope};

use crate::GitState;
use crate::smart_http::GitError;

/// The viewer and the repository of a git request. They are read concurrently, because each read
/// may go to another region. Nothing in it may be revealed before
/// [`resolve`](super::resolve::resolve) has granted access.
pub(crate) struct GitRequestContext {
    pub(crate) viewer: Viewer,
    /// The repository at the path, whether or not the viewer may see it.
    pub(crate) found: Option<Repository>,
    /// A prefetch of its refs, if the repository's id was known early enough.
    pub(crate) refs: Option<RefsPrefetch>,
    /// The monotonic time at which the reads started.
    pub(crate) read_at: Duration,
    /// The pending linearizable check, if the other fields come from a stale read.
    pub(crate) confirmation: Option<Confirmation>,
}

/// The data to prefetch in addition to the viewer and the repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Needs {
    /// The request does not read the refs.
    Nothing,
    /// The request reads the refs.
    Refs,
}

impl Needs {
    /// Returns what an advertisement needs. Protocol v2 advertises no refs, but covers only
    /// fetches.
    pub(super) fn for_advertisement(service: Service, version: ProtocolVersion) -> Self {
        match (service, version) {
            (Service::UploadPack, ProtocolVersion::V2) => Self::Nothing,
            _ => Self::Refs,
        }
    }
}

impl GitRequestContext {
    /// Authenticates an HTTP request and looks up its repository.
    pub(crate) async fn read(
        state: &GitState,
        headers: &HeaderMap,
        peer: Peer,
        path: (&str, &str),
        (service, needs): (Service, Needs),
    ) -> Result<Self, GitError> {
        // An anonymous push is never allowed, so skip the lookup. Git always tries one first.
        if service == Service::ReceivePack && !headers.contains_key(header::AUTHORIZATION) {
            return Err(GitError::sign_in());
        }
        if service == Service::UploadPack
            && !scope::is_stale()
            && let Some(stale) = &state.stale_fetches
            && let Some(context) =
                Self::try_stale_fetch(state, stale, headers, peer, path, needs).await
        {
            return Ok(context);
        }
        let viewer = async { Ok(authenticate(state, headers, peer).await?) };
        let token = presented_token(headers);
        let subject = token.as_ref().map_or(Subject::Nobody, Subject::Token);
        Self::with(state, viewer, subject, path, needs).await
    }

    /// Looks up the repository while `viewer` authenticates the client. `subject` is the account that
    /// the client claims to have. If it is unknown or wrong, the grant needs a second query.
    pub(crate) async fn with(
        state: &GitState,
        viewer: impl Future<Output = Result<Viewer, GitError>>,
        subject: Subject<'_>,
        (owner, name): (&str, &str),
        needs: Needs,
    ) -> Result<Self, GitError> {
        let name = name.strip_suffix(".git").unwrap_or(name);
        let (name, is_wiki) = split_wiki_name(name);
        let read_at = state.runtime.clock.monotonic();
        let cached = state.git.names.get(owner, name);
        let cached = cached.filter(|_| needs == Needs::Refs && !is_wiki);
        let point = ReadPoint::Linearizable;
        let refs = cached.map(|cached| RefsPrefetch::begin(&state.git.cache, cached, point));
        let repositories = &state.forge.repositories;
        let found = async { Ok(repositories.find_as(subject, owner, name).await?) };
        let (viewer, found) = tokio::try_join!(viewer, found)?;
        let found = match found {
            // The first lookup left out the repositories of disabled users.
            None if viewer.user().is_some_and(|user| user.is_admin) => {
                repositories.find_as(&viewer, owner, name).await?
            }
            found => repositories.with_grant(&viewer, found).await?,
        };
        state.git.names.update(owner, name, found.as_ref());
        Ok(Self {
            viewer,
            found: found.map(|found| if is_wiki { found.wiki() } else { found }),
            refs,
            read_at,
            confirmation: None,
        })
    }

    /// Authorizes a fetch from bounded-stale reads. Returns `None` instead of denying, because the
    /// permission may have been granted since.
    async fn try_stale_fetch(
        state: &GitState,
        stale: &StaleReads,
        headers: &HeaderMap,
        peer: Peer,
        path: (&str, &str),
        needs: Needs,
    ) -> Option<Self> {
        let read_at = state.runtime.clock.monotonic();
        let (viewer, found) =
            try_authorize(&stale.forge, headers, peer, path, Action::Read).await?;
        let cached = CachedName {
            id: found.storage,
            hash: found.hash,
        };
        let refs = (needs == Needs::Refs)
            .then(|| RefsPrefetch::begin(&state.git.cache, cached, stale.point));
        Some(Self {
            viewer,
            refs,
            found: Some(found),
            read_at,
            confirmation: None,
        })
    }

    /// Authorizes a push from the nearest replica, so that its pack can be received during the
    /// linearizable check. The commit waits for that check.
    pub(super) async fn try_stale_push(
        state: &GitState,
        headers: &HeaderMap,
        peer: Peer,
        (owner, name): (&str, &str),
    ) -> Option<Self> {
        let name = name.strip_suffix(".git").unwrap_or(name);
        let read_at = state.runtime.clock.monotonic();
        let path = (owner, name);
        let (viewer, found) =
            try_authorize(&state.stale_forge, headers, peer, path, Action::Write).await?;
        let (runtime, forge) = (&state.runtime, &state.forge);
        let confirmation = Confirmation::begin(runtime, forge, &viewer, &found, (owner, name));
        // Cached refs are usually enough; see `git_serve::Repository::at_hand`.
        let refs = (!state.git.is_open(&found)).then(|| {
            let cached = CachedName {
                id: found.storage,
                hash: found.hash,
            };
            RefsPrefetch::begin(&state.git.cache, cached, ReadPoint::Linearizable)
        });
        Some(Self {
            viewer,
            refs,
            found: Some(found),
            read_at,
            confirmation: Some(confirmation),
        })
    }
}

/// Returns the viewer and the repository if `forge`, which may be stale, grants the action.
/// Passwords are not checked here, to avoid hashing them twice. It finds no wikis.
async fn try_authorize(
    forge: &Forge,
    headers: &HeaderMap,
    peer: Peer,
    (owner, name): (&str, &str),
    action: Action,
) -> Option<(Viewer, Repository)> {
    let name = name.strip_suffix(".git").unwrap_or(name);
    let viewer = async {
        match headers.contains_key(header::AUTHORIZATION) {
            true => holder(forge, headers, peer).await,
            false => Some(Viewer::Anonymous),
        }
    };
    let token = presented_token(headers);
    let subject = token.as_ref().map_or(Subject::Nobody, Subject::Token);
    let found = async {
        forge
            .repositories
            .find_as(subject, owner, name)
            .await
            .ok()?
    };
    let (viewer, found) = tokio::join!(viewer, found);
    let (viewer, found) = (viewer?, found?);
    let access = authorize(&viewer, action, Some(&found));
    (access == Access::Granted).then_some((viewer, found))
}

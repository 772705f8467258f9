use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::{Namespace, Viewer};
use git_id::HashKind;
use git_pack::Objects;
use git_serve::{
    CommitError, Push, PushSession, RefOutcome, RefSnapshot, Repository, RepositoryError,
};
use git_store::{EmptyRepository, FirstPush, decline};

use crate::GitState;
use crate::smart_http::GitError;
use crate::smart_http::context::GitRequestContext;
use crate::smart_http::resolve::{create, new_repository};
use crate::smart_http::service::open_existing_for_push;

/// A repository that is created once a push to it has passed every check. The push chooses its
/// hash function.
pub(crate) struct PushToCreate {
    pub(crate) request: CreateRequest,
    /// Stands in for the repository until it exists.
    pub(crate) placeholder: EmptyRepository,
}

/// An authorized request to create a repository.
#[derive(Clone)]
pub(crate) struct CreateRequest {
    pub(crate) state: Arc<GitState>,
    pub(crate) viewer: Viewer,
    /// The monotonic time at which the viewer's permission was read.
    pub(crate) read_at: Duration,
    pub(crate) owner: Box<Namespace>,
    pub(crate) name: String,
}

#[async_trait]
impl Repository for PushToCreate {
    fn hash(&self) -> HashKind {
        self.placeholder.hash()
    }

    fn open_hash(&self) -> Option<&OnceLock<HashKind>> {
        self.placeholder.open_hash()
    }

    async fn refs(&self) -> Result<Arc<RefSnapshot>, RepositoryError> {
        self.placeholder.refs().await
    }

    async fn objects(&self) -> Result<Objects, RepositoryError> {
        self.placeholder.objects().await
    }

    async fn begin_push(&self) -> Result<Box<dyn PushSession>, RepositoryError> {
        Ok(Box::new(CreatingSession {
            first: FirstPush::begin(&self.request.state.git).await?,
            request: self.request.clone(),
            hash: self.hash(),
        }))
    }
}

/// A push that creates its repository just before the commit.
struct CreatingSession {
    first: FirstPush,
    request: CreateRequest,
    hash: HashKind,
}

#[async_trait]
impl PushSession for CreatingSession {
    fn quarantine(&self) -> &Path {
        self.first.quarantine()
    }

    async fn commit(self: Box<Self>, push: Push) -> Result<Vec<RefOutcome>, CommitError> {
        let CreateRequest {
            state,
            viewer,
            owner,
            name,
            read_at,
        } = &self.request;
        let not_created = |push: &Push, error: GitError| {
            decline(
                push,
                &format!("cannot create the repository: {}", error.message()),
            )
        };
        let new = new_repository(state, name, self.hash);
        let preview = match state
            .forge
            .repositories
            .preview((**owner).clone(), new)
            .await
        {
            Ok(preview) => preview,
            Err(error) => return Ok(not_created(&push, error.into())),
        };
        if let Some(outcomes) = self.first.refusal(viewer, &preview, &push).await? {
            return Ok(outcomes);
        }
        let repository = match create(state, viewer, owner, name, self.hash).await {
            Ok(repository) => repository,
            Err(error) => return Ok(not_created(&push, error)),
        };
        if repository.hash != self.hash {
            let message = format!(
                "the repository was created meanwhile, with {}",
                repository.hash
            );
            return Ok(decline(&push, &message));
        }
        let context = GitRequestContext {
            viewer: viewer.clone(),
            found: None,
            refs: None,
            confirmation: None,
            read_at: *read_at,
        };
        let repository = open_existing_for_push(state, context, &repository);
        let session = repository.begin_push().await;
        let session = session.map_err(|error| CommitError::NotStored {
            source: error.into(),
        })?;
        session.commit(push).await
    }
}

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::{User, Viewer};
use git_id::HashKind;
use git_pack::Objects;
use git_serve::{PushSession, RefSnapshot, Repository, RepositoryError};
use git_store::EmptyRepository;

use crate::GitState;
use crate::smart_http::context::GitRequestContext;
use crate::smart_http::resolve::create;
use crate::smart_http::service::open_existing_for_push;

/// A repository that is created when a push to it begins, rather than by the advertisement. The
/// push chooses its hash function.
pub(crate) struct PushToCreate<'a> {
    pub(crate) state: &'a GitState,
    pub(crate) viewer: Viewer,
    /// The monotonic time at which the viewer's permission was read.
    pub(crate) read_at: Duration,
    pub(crate) owner: Box<User>,
    pub(crate) name: String,
    /// Stands in for the repository until it exists.
    pub(crate) placeholder: EmptyRepository,
}

/// An error while creating the repository.
#[derive(Debug, thiserror::Error)]
enum CreateError {
    #[error("make the repository: {0}")]
    Refused(String),
    #[error("another push made the repository meanwhile, with objects that are named by {0}")]
    OtherHash(HashKind),
}

impl fmt::Debug for PushToCreate<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PushToCreate")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

#[async_trait]
impl Repository for PushToCreate<'_> {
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
        let unavailable = |source: CreateError| RepositoryError::Unavailable {
            action: "make the repository",
            source: source.into(),
        };
        let hash = self.hash();
        let created = create(self.state, &self.viewer, &self.owner, &self.name, hash).await;
        let repository = created
            .map_err(|error| unavailable(CreateError::Refused(error.message().to_owned())))?;
        if repository.hash != hash {
            return Err(unavailable(CreateError::OtherHash(repository.hash)));
        }
        let context = GitRequestContext {
            viewer: self.viewer.clone(),
            found: None,
            refs: None,
            confirmation: None,
            read_at: self.read_at,
        };
        open_existing_for_push(self.state, context, &repository)
            .begin_push()
            .await
    }
}

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::{User, Viewer};
use git_id::HashKind;
use git_pack::Objects;
use git_serve::{PushSession, RefSnapshot, Repository, RepositoryError};

use crate::GitState;
use crate::smart_http::context::GitRequestContext;
use crate::smart_http::resolve::create;
use crate::smart_http::service::for_push;
use git_store::EmptyRepository;

/// A repository that is made once something is pushed to it, not by looking. The push says by
/// which hash function its objects are named.
pub(crate) struct PushToCreate<'a> {
    pub(crate) state: &'a GitState,
    pub(crate) viewer: Viewer,
    /// When the viewer's right was read.
    pub(crate) asked_at: Duration,
    pub(crate) owner: Box<User>,
    pub(crate) name: String,
    /// What it looks like until then.
    pub(crate) absent: EmptyRepository,
}

/// It could not be made.
#[derive(Debug, thiserror::Error)]
enum NotMade {
    #[error("make the repository: {0}")]
    Refused(String),
    #[error("another push made the repository meanwhile, with objects that are named by {0}")]
    OtherHash(HashKind),
}

impl fmt::Debug for PushToCreate<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Unmade")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

#[async_trait]
impl Repository for PushToCreate<'_> {
    fn hash(&self) -> HashKind {
        self.absent.hash()
    }

    fn open_hash(&self) -> Option<&OnceLock<HashKind>> {
        self.absent.open_hash()
    }

    async fn refs(&self) -> Result<Arc<RefSnapshot>, RepositoryError> {
        self.absent.refs().await
    }

    async fn objects(&self) -> Result<Objects, RepositoryError> {
        self.absent.objects().await
    }

    async fn begin_push(&self) -> Result<Box<dyn PushSession>, RepositoryError> {
        let not_made = |source: NotMade| RepositoryError::Unavailable {
            action: "make the repository",
            source: source.into(),
        };
        let hash = self.hash();
        let made = create(self.state, &self.viewer, &self.owner, &self.name, hash).await;
        let row = made.map_err(|error| not_made(NotMade::Refused(error.message().to_owned())))?;
        if row.hash != hash {
            return Err(not_made(NotMade::OtherHash(row.hash)));
        }
        let asked = GitRequestContext {
            viewer: self.viewer.clone(),
            found: None,
            refs: None,
            confirmation: None,
            at: self.asked_at,
        };
        for_push(self.state, asked, &row).begin_push().await
    }
}

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use git_id::{HashKind, RefName};
use git_pack::Objects;
use git_serve::{Head, PushSession, RefSnapshot, Repository, RepositoryError};

/// A placeholder for a repository that an upcoming push will create. It has no refs or objects, and
/// its hash function is not chosen yet.
#[derive(Debug, Default)]
pub struct EmptyRepository(OnceLock<HashKind>);

#[derive(Debug, thiserror::Error)]
#[error("the repository does not exist yet")]
struct DoesNotExist;

#[async_trait]
impl Repository for EmptyRepository {
    fn hash(&self) -> HashKind {
        self.0.get().copied().unwrap_or_default()
    }

    fn open_hash(&self) -> Option<&OnceLock<HashKind>> {
        Some(&self.0)
    }

    async fn refs(&self) -> Result<Arc<RefSnapshot>, RepositoryError> {
        let head = RefName::branch("main").ok().map(Head::Symbolic);
        Ok(Arc::new(RefSnapshot::new(head, Vec::new())))
    }

    async fn objects(&self) -> Result<Objects, RepositoryError> {
        Ok(Objects::empty(self.hash()))
    }

    async fn begin_push(&self) -> Result<Box<dyn PushSession>, RepositoryError> {
        Err(RepositoryError::Broken {
            action: "begin a push",
            source: DoesNotExist.into(),
        })
    }
}

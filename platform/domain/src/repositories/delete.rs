use platform_db::{DbError, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::Failure;
use crate::audit::Event;
use crate::name_bindings::subjects;
use crate::permissions::fork_lock;
use crate::repositories::{Repositories, Repository, RepositoryDeleted};

/// Why a repository was not deleted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeleteRepositoryError {
    /// It is gone, or someone else is deleting it.
    #[error("the repository does not exist")]
    NotFound,
    /// The owner's policy forbids it; the message says why.
    #[error("{0}")]
    Refused(String),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl DeleteRepositoryError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Refused(_) => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Deletes a repository. Once this returns `Ok` nobody sees it any more;
    /// what a crash leaves of it the reconciler removes.
    #[boxed::future]
    pub async fn delete(&self, repository: &Repository) -> Result<(), DeleteRepositoryError> {
        let sql = "UPDATE repositories SET state = 'deleting', updated = $1 \
                   WHERE id = $2 AND state = 'active'";
        let params = [time(self.db.now()), repository.key.into()];
        let mark = Statement::new(sql, params).guarded(Guard::Rows(1));
        let event = Event::for_repository("repository.delete", repository).statement(&self.db);
        let deleted = RepositoryDeleted::new(repository, self.db.now());
        let mut statements = fork_lock::release_forks(repository.key);
        statements.extend([mark, subjects::keep_repository(repository), event]);
        let batch = self.with_event(statements, deleted)?;
        match self.db.execute_raw(batch).await {
            Ok(_) => {}
            Err(ExecuteError::Guard { .. }) => return Err(DeleteRepositoryError::NotFound),
            Err(error) => return Err(DbError::from(error).into()),
        }
        self.erase_or_defer(repository).await;
        Ok(())
    }
}

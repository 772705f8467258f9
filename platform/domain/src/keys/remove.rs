use platform_db::{DbError, Guard, Statement, sql};

use crate::automations::Automations;
use crate::guarded::try_execute;
use crate::keys::event::Change;
use crate::keys::{KeyOwner, Keys};
use crate::{Failure, KeyId, RepositoryKey};

/// Why a key was not removed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RemoveKeyError {
    /// The owner has none of that id.
    #[error("there is no such key")]
    NotFound,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl RemoveKeyError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Keys {
    /// Removes the owner's key of that id. Nothing begins with it any more, and
    /// what was begun with it changes nothing any more.
    #[boxed::future]
    pub async fn remove(&self, owner: KeyOwner, id: KeyId) -> Result<(), RemoveKeyError> {
        let key = self.get(owner, id).await?;
        let key = key.ok_or(RemoveKeyError::NotFound)?;
        let batch = vec![
            sql!("DELETE FROM keys WHERE id = $1", id).guarded(Guard::Rows(1)),
            Automations::forget(id.0),
            self.audit(&key, Change::Delete).await?,
        ];
        let was_found =
            try_execute(&self.db, self.with_event(batch, &key, "deleted").await?).await?;
        was_found.then_some(()).ok_or(RemoveKeyError::NotFound)
    }
}

/// Forgets the keys of a repository that is gone for good.
pub(crate) fn delete_of_repository(repository: RepositoryKey) -> Statement {
    Statement::new(
        "DELETE FROM keys WHERE repository_id = $1",
        [repository.into()],
    )
}

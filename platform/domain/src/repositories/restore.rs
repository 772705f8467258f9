use platform_db::{Batch, DbError, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement, Value};

use crate::Failure;
use crate::audit::Event;
use crate::permissions::fork_lock;
use crate::repositories::redirect::forget_name;
use crate::repositories::removed::KIND;
use crate::repositories::repository::MOVED_COLUMNS;
use crate::repositories::service::is_below_limit;
use crate::repositories::{
    RemovedRepository, Repositories, Repository, RepositoryName, RepositoryNameError,
};

/// Why a removed repository was not restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RestoreError {
    /// The new name breaks a rule.
    #[error(transparent)]
    Name(#[from] RepositoryNameError),
    /// The owner has another one of that name by now.
    #[error("restore the repository: its owner has a repository \"{0}\" by now; give a new name")]
    NameTaken(String),
    /// The owner may have no more repositories.
    #[error("the owner has reached its limit of repositories")]
    LimitReached,
    /// It was restored or is being purged.
    #[error("the removed repository does not exist")]
    NotFound,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl RestoreError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) => Failure::Invalid,
            Self::NameTaken(_) => Failure::Conflict,
            Self::LimitReached => Failure::Forbidden,
            Self::NotFound => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Makes a removed repository visible again, under its old name or a new
    /// one. One batch: of a restore and a purge at one time one wins.
    #[boxed::future]
    pub async fn restore(
        &self,
        removed: &RemovedRepository,
        name: Option<&str>,
    ) -> Result<Repository, RestoreError> {
        let mut restored = removed.repository.clone();
        if let Some(name) = name {
            restored.name = RepositoryName::new(name)?.to_string();
        }
        restored.updated = self.db.now();
        let key = Value::from(restored.key);
        let name_key = Value::from(restored.name.to_ascii_lowercase());
        let move_back = format!(
            "INSERT INTO repositories ({MOVED_COLUMNS}, name, name_key, state, updated) \
             SELECT {MOVED_COLUMNS}, $2, $3, 'active', $4 FROM removed_repositories WHERE id = $1"
        );
        let statements = vec![
            Statement::new(
                "DELETE FROM removals WHERE kind = $1 AND thing = $2 AND state = 'removed'",
                [KIND.into(), key.clone()],
            )
            .guarded(Guard::Rows(1)),
            is_below_limit(restored.owner.id, restored.key),
            Statement::new(
                "SELECT id FROM repositories WHERE owner_id = $1 AND name_key = $2",
                [restored.owner.id.into(), name_key.clone()],
            )
            .guarded(Guard::Rows(0)),
            Statement::new(
                move_back,
                [
                    key.clone(),
                    restored.name.clone().into(),
                    name_key,
                    time(restored.updated),
                ],
            )
            .guarded(Guard::Rows(1)),
            Statement::new("DELETE FROM removed_repositories WHERE id = $1", [key]),
            forget_name(restored.owner.id, &restored.name),
            Event::for_repository("repository.restore", &restored).statement(&self.db),
        ];
        let mut batch = Batch::from(statements);
        restored.visibility = self
            .policies
            .narrow(&restored.owner, restored.visibility)
            .await?;
        if restored.visibility != removed.repository.visibility {
            batch.push(platform_db::sql!(
                "UPDATE repositories SET is_private = 1, is_internal = 0 WHERE id = $1",
                restored.key
            ));
        }
        batch.push(fork_lock::bind(restored.key));
        batch.append(self.prepare_adoption(&restored).await?);
        match self.db.execute_raw(batch).await {
            Ok(_) => Ok(restored),
            Err(ExecuteError::Guard { statement: 0, .. }) => Err(RestoreError::NotFound),
            Err(ExecuteError::Guard { statement: 1, .. }) => Err(RestoreError::LimitReached),
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                Err(RestoreError::NameTaken(restored.name))
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }
}

use platform_db::{DbError, sql};
use storage_node_api::RepositoryId;
use storage_node_api::metadata::{ExecuteError, Guard};
use storage_node_api::order::{Command, Refusal};

use crate::CommitError;
use crate::accounts::Visibility;
use crate::permissions::{Destination, fork_lock};
use crate::policy::PolicyError;
use crate::repositories::content::ContentError;
use crate::repositories::repository::{Row, State};
use crate::repositories::service::{IS_BELOW_LIMIT, MAY_CREATE, NAME_IS_FREE, creator_in, insert};
use crate::repositories::visibility::narrower_origin;
use crate::repositories::{
    Repositories, Repository, RepositoryName, RepositoryNameError, RepositoryVisibility,
};
use crate::{Failure, Namespace, RepositoryKey, social};

/// Why a repository was not forked.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ForkRepositoryError {
    /// The name breaks a rule.
    #[error(transparent)]
    Name(#[from] RepositoryNameError),
    /// The owner has one of that name, in whatever case.
    #[error("repository \"{0}\" already exists")]
    NameTaken(String),
    /// The owner was deleted, or the caller lost the permission meanwhile.
    #[error("you may no longer create repositories for this owner")]
    NotPermitted,
    /// The owner of the original has blocked the caller.
    #[error("the owner of this repository has blocked you")]
    Blocked,
    /// The owner has as many repositories as an administrator allows.
    #[error("the owner has reached its limit of repositories")]
    LimitReached,
    /// The original is gone.
    #[error("the repository to fork does not exist")]
    NotFound,
    /// The original could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// Its group could not be written.
    #[error(transparent)]
    Commit(CommitError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A policy forbids it.
    #[error(transparent)]
    Policy(#[from] PolicyError),
}

impl ForkRepositoryError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) => Failure::Invalid,
            Self::NameTaken(_) => Failure::Conflict,
            Self::NotPermitted | Self::Blocked | Self::LimitReached => Failure::Forbidden,
            Self::NotFound => Failure::NotFound,
            Self::Content(error) => error.failure(),
            Self::Commit(error) => error.failure(),
            Self::Policy(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    async fn check_fork_policies(
        &self,
        from: &Repository,
        to: &crate::accounts::Owner,
    ) -> Result<(), ForkRepositoryError> {
        self.check_copy(from, Destination::Fork).await?;
        if self.crosses_confinement(from, to).await? {
            return Err(PolicyError::Residency.into());
        }
        Ok(())
    }

    /// Makes a repository of another's refs and packs, in constant time: all
    /// bytes are shared. The fork has its origin's visibility, or is private if the origin's owner
    /// is not public.
    #[boxed::future]
    pub async fn fork(
        &self,
        from: &Repository,
        namespace: Namespace,
        name: Option<&str>,
    ) -> Result<Repository, ForkRepositoryError> {
        let name = RepositoryName::new(name.unwrap_or(&from.name))?;
        if social::blocks_caller(&self.db, from.owner.id).await? {
            return Err(ForkRepositoryError::Blocked);
        }
        self.check_fork_policies(from, &namespace.owner).await?;
        crate::read_only::note_owner(namespace.owner.id.0);
        let random = &*self.db.runtime().random;
        let key = RepositoryKey::random(random);
        // A whole network of forks lives in one slot.
        let storage = RepositoryId::in_slot(from.slot(), random);
        let ((creator, grant), policies) = (creator_in(&namespace), &self.policies);
        let visibility = match from.owner.visibility {
            Visibility::Public => policies.narrow(&namespace.owner, from.visibility).await?,
            _ => RepositoryVisibility::Private,
        };
        let fork = Repository {
            hash: from.hash,
            visibility,
            description: from.description.clone(),
            fork_of: Some(from.key),
            watcher_count: social::initial_watchers(),
            grant,
            ..Repository::new(
                key,
                namespace.owner,
                name.to_string(),
                storage,
                self.db.now(),
            )
        };
        let row = Row {
            repository: fork,
            state: State::Creating,
            initial_head: self.record(from).await?.head,
        };
        let exists = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";
        let mut statements = insert(&self.db, &row, creator);
        statements.extend([
            sql!(exists, from.key).guarded(Guard::Rows(1)),
            sql!(narrower_origin("$1", "$2"), from.key, visibility.rank()).guarded(Guard::Rows(0)),
            fork_lock::bind(key),
        ]);
        match self.db.execute_raw(statements).await {
            Ok(_) => {}
            Err(ExecuteError::Guard { statement, .. }) if statement != NAME_IS_FREE => {
                return Err(match statement {
                    MAY_CREATE => ForkRepositoryError::NotPermitted,
                    IS_BELOW_LIMIT => ForkRepositoryError::LimitReached,
                    _ => ForkRepositoryError::NotFound,
                });
            }
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                return Err(ForkRepositoryError::NameTaken(row.repository.name));
            }
            Err(error) => return Err(DbError::from(error).into()),
        }
        if !self
            .finish_fork(&row, from.storage)
            .await
            .map_err(ForkRepositoryError::Commit)?
        {
            self.undo_create(row.repository.key).await?;
            return Err(ForkRepositoryError::NotFound);
        }
        match self.activate(row.repository.key).await? {
            true => Ok(row.repository),
            false => Err(ForkRepositoryError::NotFound),
        }
    }

    /// Makes the record in the group; false if the original is gone for good.
    /// No effect if the record is there.
    pub(crate) async fn finish_fork(
        &self,
        row: &Row,
        from: RepositoryId,
    ) -> Result<bool, CommitError> {
        let id = row.repository.storage;
        let command = Command::ForkRepository { id, from };
        match self.commits.commit(id.slot(), command).await {
            Ok(_) => Ok(true),
            Err(CommitError::Refused(Refusal::RepositoryExists(taken))) if taken == id => Ok(true),
            Err(CommitError::Refused(Refusal::NoRepository(_) | Refusal::RepositorySealed(_))) => {
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}

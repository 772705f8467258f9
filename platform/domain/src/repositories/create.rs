use git_id::{HashKind, RefName, RefNameError};
use platform_db::residency::Confined;
use platform_db::{DbError, sql};
use storage_node_api::RepositoryId;
use storage_node_api::metadata::{ExecuteError, Guard};
use storage_node_api::order::{Command, ReadError};

use crate::guarded::try_execute;
use crate::limits::DESCRIPTION;
use crate::permissions::{Unit, Units, table};
use crate::policy::PolicyError;
use crate::repositories::initialize::hide;
use crate::repositories::repository::{Row, State};
use crate::repositories::service::{IS_BELOW_LIMIT, MAY_CREATE, NAME_IS_FREE, creator_in, insert};
use crate::repositories::{
    Repositories, Repository, RepositoryCreated, RepositoryName, RepositoryNameError,
    RepositoryVisibility,
};
use crate::{AccountId, CommitError, Failure, Namespace, RepositoryKey, social};

/// The branch that HEAD of a new repository names unless told otherwise.
pub(crate) const DEFAULT_BRANCH: &str = "main";

/// What a new repository is to be.
#[derive(Clone, Debug, Default)]
pub struct NewRepository<'a> {
    /// Its name.
    pub name: &'a str,
    /// What it is about; may be empty.
    pub description: &'a str,
    /// Its audience; private by default.
    pub visibility: RepositoryVisibility,
    /// Whether it is a template.
    pub is_template: bool,
    /// The units to turn off. The code unit stays on.
    pub disabled_units: Units,
    /// The branch that HEAD names; `main` if `None`.
    pub default_branch: Option<&'a str>,
    /// The hash that names its objects.
    pub hash: HashKind,
}

/// Why a repository was not made.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateRepositoryError {
    /// The name breaks a rule.
    #[error(transparent)]
    Name(#[from] RepositoryNameError),
    /// Over [`DESCRIPTION`].
    #[error(
        "a description has at most {DESCRIPTION} bytes and no control characters but line ends"
    )]
    Description,
    /// The default branch is no branch name.
    #[error("the default branch \"{name}\" is no branch name: {source}")]
    Branch {
        /// What was given.
        name: String,
        /// Which rule it breaks.
        source: RefNameError,
    },
    /// The owner has one of that name, in whatever case.
    #[error("repository \"{0}\" already exists")]
    NameTaken(String),
    /// The owner was deleted, or the caller lost the permission meanwhile.
    #[error("you may no longer create repositories for this owner")]
    NotPermitted,
    /// The owner has as many repositories as an administrator allows.
    #[error("the owner has reached its limit of repositories")]
    LimitReached,
    /// Its group could not be written. A try again finishes what was begun.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// No node told where it belongs.
    #[error(transparent)]
    Map(#[from] ReadError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A policy forbids it.
    #[error(transparent)]
    Policy(#[from] PolicyError),
    /// The owner's content is confined to other regions.
    #[error(transparent)]
    Confined(#[from] Confined),
}

impl CreateRepositoryError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) | Self::Description | Self::Branch { .. } => Failure::Invalid,
            Self::NameTaken(_) => Failure::Conflict,
            Self::NotPermitted | Self::LimitReached => Failure::Forbidden,
            Self::Commit(error) => error.failure(),
            Self::Map(_) => Failure::Unavailable,
            Self::Confined(_) => Failure::Forbidden,
            Self::Policy(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Returns the repository that [`Self::create`] would create, with other ids. Stores nothing.
    #[boxed::future]
    pub async fn preview(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
    ) -> Result<Repository, CreateRepositoryError> {
        Ok(self.new_row(namespace, new).await?.repository)
    }

    pub(super) async fn new_row(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
    ) -> Result<Row, CreateRepositoryError> {
        let name = RepositoryName::new(new.name)?;
        check_description(new.description)?;
        self.policies
            .check_visibility(&namespace.owner, new.visibility)
            .await?;
        self.storage
            .residency()
            .require(self.domain_of(&namespace.owner.name))
            .await?;
        let branch = new.default_branch.unwrap_or(DEFAULT_BRANCH);
        let initial_head =
            RefName::branch(branch).map_err(|source| CreateRepositoryError::Branch {
                name: branch.to_owned(),
                source,
            })?;
        let slot = self
            .commits
            .slot_for(self.domain_of(&namespace.owner.name))
            .await?;
        let random = &*self.db.runtime().random;
        let (key, storage) = (
            RepositoryKey::random(random),
            RepositoryId::in_slot(slot, random),
        );
        let repository = Repository {
            hash: new.hash,
            visibility: new.visibility,
            is_template: new.is_template,
            disabled_units: Units(new.disabled_units.0 & !Unit::Code.bit()),
            description: new.description.to_owned(),
            watcher_count: social::initial_watchers(),
            grant: creator_in(&namespace).1,
            ..Repository::new(
                key,
                namespace.owner,
                name.to_string(),
                storage,
                self.db.now(),
            )
        };
        Ok(Row {
            repository,
            state: State::Creating,
            initial_head,
        })
    }

    /// Creates an empty repository. A crash leaves nothing visible, and a retry or
    /// [`reconcile`](Self::reconcile) completes the interrupted work.
    ///
    /// A member who creates one in an organisation without owning it becomes its administrator.
    #[boxed::future]
    pub async fn create(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
    ) -> Result<Repository, CreateRepositoryError> {
        let row = self.reserve(namespace, new, false).await?;
        self.finish_create(&row).await?;
        self.activate_as(&row.repository).await?;
        Ok(row.repository)
    }

    /// Stores the row of a new repository, in place of what an interrupted creation has left.
    #[boxed::future]
    pub(super) async fn reserve(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
        is_initializing: bool,
    ) -> Result<Row, CreateRepositoryError> {
        crate::read_only::note_owner(namespace.owner.id.0);
        let (creator, _) = creator_in(&namespace);
        let row = self.new_row(namespace, new).await?;
        let mut statements = insert(&self.db, &row, creator);
        statements.extend(is_initializing.then(|| hide(row.repository.key)));
        let mut result = self.db.execute_raw(statements.clone()).await;
        if matches!(
            result,
            Err(ExecuteError::Guard {
                statement: NAME_IS_FREE,
                ..
            })
        ) && self.discard_namesake(&row.repository).await?
        {
            result = self.db.execute_raw(statements).await;
        }
        let row = match result {
            Ok(_) => row,
            Err(ExecuteError::Guard {
                statement: MAY_CREATE,
                ..
            }) => {
                return Err(CreateRepositoryError::NotPermitted);
            }
            Err(ExecuteError::Guard {
                statement: IS_BELOW_LIMIT,
                ..
            }) => return Err(CreateRepositoryError::LimitReached),
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                let row = self.take_up(row, creator).await?;
                if is_initializing && !try_execute(&self.db, hide(row.repository.key)).await? {
                    return Err(CreateRepositoryError::NameTaken(row.repository.name));
                }
                row
            }
            Err(error) => return Err(DbError::from(error).into()),
        };
        Ok(row)
    }

    /// Makes a row visible if it has the settings that were asked for: of two
    /// requests for one name at one time, only the one whose settings it has
    /// is told that it made the repository.
    pub(super) async fn activate_as(
        &self,
        asked: &Repository,
    ) -> Result<(), CreateRepositoryError> {
        let update = sql!(
            "UPDATE repositories SET state = 'active', updated = $1 WHERE id = $2 \
             AND state IN ('creating', 'active') \
             AND is_private = $3 AND is_internal = $4 AND description = $5",
            self.db.now(),
            asked.key,
            asked.visibility.is_private(),
            asked.visibility.is_internal(),
            asked.description,
        )
        .guarded(Guard::Rows(1));
        let event = RepositoryCreated::new(asked.key);
        let batch = self.with_event(vec![update], event)?;
        match self.db.execute_raw(batch).await {
            Ok(_) => Ok(()),
            Err(ExecuteError::Guard { .. }) => {
                Err(CreateRepositoryError::NameTaken(asked.name.clone()))
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    /// The row that an earlier try of the same owner left unfinished, with the
    /// settings of this one.
    async fn take_up(
        &self,
        new: Row,
        creator: Option<AccountId>,
    ) -> Result<Row, CreateRepositoryError> {
        let found = self
            .row(new.repository.owner.id, &new.repository.name)
            .await?;
        let unfinished = found.filter(|row| {
            row.state == State::Creating
                && row.repository.fork_of.is_none()
                && row.repository.hash == new.repository.hash
        });
        let Some(mut row) = unfinished else {
            return Err(CreateRepositoryError::NameTaken(new.repository.name));
        };
        let key = row.repository.key;
        row.repository.visibility = new.repository.visibility;
        row.repository.is_template = new.repository.is_template;
        row.repository.disabled_units = new.repository.disabled_units;
        row.repository.description = new.repository.description;
        row.repository.grant = new.repository.grant;
        let update = sql!(
            "UPDATE repositories SET is_private = $1, is_internal = $2, is_template = $3, \
             description = $4, updated = $5, disabled_units = $7 \
             WHERE id = $6 AND state = 'creating'",
            row.repository.visibility.is_private(),
            row.repository.visibility.is_internal(),
            row.repository.is_template,
            row.repository.description,
            self.db.now(),
            key,
            row.repository.disabled_units,
        );
        let mut statements = vec![update.guarded(Guard::Rows(1))];
        // Two people who ask for one name must not end up sharing the repository.
        let began_it =
            "SELECT level FROM collaborators WHERE repository_id = $1 AND account_id = $2";
        match creator {
            Some(creator) => statements.push(sql!(began_it, key, creator).guarded(Guard::Rows(1))),
            None => statements.extend(table::remove_collaborators(key, None)),
        }
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(row),
            // Whose it is has finished it meanwhile.
            Err(ExecuteError::Guard { .. }) => {
                Err(CreateRepositoryError::NameTaken(row.repository.name))
            }
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    /// Makes the record in the group. No effect if it is there.
    pub(crate) async fn finish_create(&self, row: &Row) -> Result<(), CommitError> {
        let command = Command::CreateRepository {
            id: row.repository.storage,
            hash: row.repository.hash,
            head: row.initial_head.clone(),
            domain: self.domain_of(&row.repository.owner.name),
        };
        self.commits.commit(row.repository.slot(), command).await?;
        Ok(())
    }
}

pub(crate) fn check_description(description: &str) -> Result<(), CreateRepositoryError> {
    let forbidden = |c: char| c.is_control() && !matches!(c, '\n' | '\r' | '\t');
    if description.len() > DESCRIPTION || description.chars().any(forbidden) {
        return Err(CreateRepositoryError::Description);
    }
    Ok(())
}

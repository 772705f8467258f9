use git_id::{RefName, RefNameError};
use platform_db::{DbError, time};
use storage_node_api::metadata::{ExecuteError, Guard, Statement};
use storage_node_api::order::Command;

use crate::CommitError;
use crate::Failure;
use crate::limits::DESCRIPTION;
use crate::repositories::content::ContentError;
use crate::repositories::create::check_description;
use crate::repositories::{Repositories, Repository, RepositoryName, RepositoryNameError};

/// Which settings are to change; `None` leaves one as it is.
#[derive(Clone, Debug, Default)]
pub struct Edit<'a> {
    /// Its name.
    pub name: Option<&'a str>,
    /// What it is about.
    pub description: Option<&'a str>,
    /// Hidden from strangers.
    pub is_private: Option<bool>,
    /// The branch that HEAD names.
    pub default_branch: Option<&'a str>,
}

/// Why settings were not changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EditRepositoryError {
    /// The name breaks a rule.
    #[error(transparent)]
    Name(#[from] RepositoryNameError),
    /// Over [`DESCRIPTION`].
    #[error(
        "a description has at most {DESCRIPTION} bytes and no control characters but line ends"
    )]
    Description,
    /// The default branch is no branch name.
    #[error("\"{name}\" is no branch name: {source}")]
    Branch {
        /// What was given.
        name: String,
        /// Which rule it breaks.
        source: RefNameError,
    },
    /// The repository has branches, but not this one.
    #[error("branch \"{0}\" does not exist")]
    NoBranch(String),
    /// The owner has another one of that name.
    #[error("repository \"{0}\" already exists")]
    NameTaken(String),
    /// It was deleted meanwhile.
    #[error("the repository does not exist")]
    NotFound,
    /// Its branches could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// Its group could not be written.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl EditRepositoryError {
    /// What kind of failure this is. A taken name counts as invalid, as Gitea
    /// has it.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Name(_) | Self::Description | Self::Branch { .. } => Failure::Invalid,
            Self::NoBranch(_) | Self::NameTaken(_) => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Content(error) => error.failure(),
            Self::Commit(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Changes settings. Everything is checked before anything changes; HEAD
    /// moves first, all else together afterwards. What is not named stays as it is
    /// then, whatever somebody else has made of it meanwhile.
    pub async fn edit(
        &self,
        repository: &Repository,
        edit: Edit<'_>,
    ) -> Result<Repository, EditRepositoryError> {
        let name = edit.name.map(RepositoryName::new).transpose()?;
        if let Some(description) = edit.description {
            check_description(description).map_err(|_| EditRepositoryError::Description)?;
        }
        if let Some(branch) = edit.default_branch {
            self.set_head(repository, branch).await?;
        }
        if name.is_some() || edit.description.is_some() || edit.is_private.is_some() {
            let name = name.map(|name| name.to_string());
            self.write_settings(repository, name, &edit).await?;
        }
        let edited = self.by_key(repository.key).await?;
        edited.ok_or(EditRepositoryError::NotFound)
    }

    async fn set_head(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<(), EditRepositoryError> {
        let head = RefName::branch(branch).map_err(|source| EditRepositoryError::Branch {
            name: branch.to_owned(),
            source,
        })?;
        let refs = self.refs(repository).await?;
        if refs.head == head {
            return Ok(());
        }
        let branches = || {
            let all = refs.refs.iter();
            all.filter(|entry| entry.name.as_branch().is_some())
        };
        if branches().next().is_some() && !branches().any(|branch| branch.name == head) {
            return Err(EditRepositoryError::NoBranch(branch.to_owned()));
        }
        let command = Command::SetHead {
            repository: repository.storage,
            head,
        };
        self.commits.commit(repository.slot(), command).await?;
        Ok(())
    }

    async fn write_settings(
        &self,
        repository: &Repository,
        name: Option<String>,
        edit: &Edit<'_>,
    ) -> Result<(), EditRepositoryError> {
        let name_key = name.as_ref().map(|name| name.to_ascii_lowercase());
        let mut statements = Vec::new();
        if let Some(name_key) = &name_key {
            let is_free = Statement::new(
                "SELECT id FROM repositories WHERE owner_id = $1 AND name_key = $2 AND id <> $3",
                [
                    repository.owner.id.into(),
                    name_key.as_str().into(),
                    repository.key.into(),
                ],
            );
            statements.push(is_free.guarded(Guard::Rows(0)));
        }
        let update = Statement::new(
            "UPDATE repositories SET name = COALESCE($1, name), \
             name_key = COALESCE($2, name_key), description = COALESCE($3, description), \
             is_private = COALESCE($4, is_private), updated = $5 \
             WHERE id = $6 AND state = 'active'",
            [
                name.clone().into(),
                name_key.into(),
                edit.description.into(),
                edit.is_private.into(),
                time(self.db.now()),
                repository.key.into(),
            ],
        );
        statements.push(update.guarded(Guard::Rows(1)));
        let last = statements.len() - 1;
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(()),
            Err(ExecuteError::Guard { statement, .. }) if statement == last => {
                Err(EditRepositoryError::NotFound)
            }
            Err(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => Err(
                EditRepositoryError::NameTaken(name.unwrap_or_else(|| repository.name.clone())),
            ),
            Err(error) => Err(DbError::from(error).into()),
        }
    }
}

//! Repositories that an import is filling.
//!
//! Such a row has the state `importing`. It holds its name and counts towards limits and quotas, but
//! no lookup or listing returns it until [`Repositories::publish_import`] makes it active.

use platform_db::{Batch, DbError, Guard, Statement, sql};
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::permissions::Subject;
use crate::repositories::repository::{Row, select_rows};
use crate::repositories::service::{IS_BELOW_LIMIT, MAY_CREATE, NAME_IS_FREE, creator_in, insert};
use crate::repositories::{CreateRepositoryError, NewRepository, Repositories, Repository};
use crate::{Namespace, RepositoryKey};

impl Repositories {
    /// Stores a hidden repository, in one batch with the statements that `import` returns for it.
    /// Call [`Self::prepare_import`] before writing its content.
    pub async fn begin_import(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
        import: impl FnOnce(&Repository) -> Batch + Send,
    ) -> Result<Repository, CreateRepositoryError> {
        let (creator, _) = creator_in(&namespace);
        let row = self.new_row(namespace, new).await?;
        let mut batch = Batch::from(insert(&self.db, &row, creator));
        let hide = "UPDATE repositories SET state = 'importing' WHERE id = $1";
        batch.push(sql!(hide, row.repository.key));
        batch.append(import(&row.repository));
        let Err(error) = self.db.execute(batch).await else {
            return Ok(row.repository);
        };
        Err(match error.failed_guard() {
            Some(NAME_IS_FREE) => CreateRepositoryError::NameTaken(row.repository.name),
            Some(MAY_CREATE) => CreateRepositoryError::NotPermitted,
            Some(IS_BELOW_LIMIT) => CreateRepositoryError::LimitReached,
            _ => error.into(),
        })
    }

    /// Finds a repository that is being imported.
    #[boxed::future]
    pub async fn importing(&self, key: RepositoryKey) -> Result<Option<Repository>, DbError> {
        Ok(self.importing_row(key).await?.map(|row| row.repository))
    }

    /// Creates the storage record of a repository that is being imported, unless it exists.
    #[boxed::future]
    pub async fn prepare_import(&self, key: RepositoryKey) -> Result<(), CreateRepositoryError> {
        if let Some(row) = self.importing_row(key).await? {
            self.finish_create(&row).await?;
        }
        Ok(())
    }

    /// Returns the statement that makes an imported repository visible. It publishes no event. Its
    /// guard fails if the import was abandoned or the owner was deleted.
    pub fn publish_import(&self, key: RepositoryKey) -> Statement {
        let update = "UPDATE repositories SET state = 'active', updated = $2 \
                      WHERE id = $1 AND state = 'importing'";
        sql!(update, key, self.db.now()).guarded(Guard::Rows(1))
    }

    /// Returns the statement that records an import's source, and when it pushed refs, if any.
    pub fn record_import(key: RepositoryKey, url: &str, pushed: Option<Timestamp>) -> Statement {
        let update = "UPDATE repositories SET pushed = $2, original_url = $3 WHERE id = $1";
        sql!(update, key, pushed, url)
    }

    /// Returns the statement that makes an imported repository read-only, as its source is.
    pub fn archive_import(&self, key: RepositoryKey) -> Statement {
        let update = "UPDATE repositories SET archived = $2 WHERE id = $1";
        sql!(update, key, self.db.now())
    }

    /// Erases a repository that is being imported, and commits `batch` with that. A guard fails if
    /// it was published or abandoned meanwhile.
    #[boxed::future]
    pub async fn abandon_import(
        &self,
        repository: &Repository,
        mut batch: Batch,
    ) -> Result<(), DbError> {
        let update = "UPDATE repositories SET state = 'deleting', updated = $2 \
                      WHERE id = $1 AND state = 'importing'";
        batch.push(sql!(update, repository.key, self.db.now()).guarded(Guard::Rows(1)));
        batch.push(Event::for_repository("repository.delete", repository).statement(&self.db));
        self.db.execute(batch).await?;
        self.erase_or_defer(repository).await;
        Ok(())
    }

    async fn importing_row(&self, key: RepositoryKey) -> Result<Option<Row>, DbError> {
        let query = select_rows(Subject::Nobody)
            .push(sql!("WHERE r.id = $1 AND r.state = 'importing'", key))
            .build();
        Ok(self.rows(query).await?.pop())
    }
}

//! Repositories that stay hidden until they have their first commit.
//!
//! Such a row has the state `importing` and `is_initializing`.
//! Nobody has seen it, so the next creation under its name erases it, and so does the reconciler.

use platform_db::{DbError, Guard, SqlBuilder, Statement, sql};
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::guarded::try_execute;
use crate::limits::{INITIALIZE_TIMEOUT, RECONCILED};
use crate::permissions::Subject;
use crate::repositories::repository::select_rows;
use crate::repositories::{CreateRepositoryError, NewRepository, RepositoryCreated};
use crate::{Namespace, Repositories, Repository, RepositoryKey};

/// Returns the statement that takes a row from `creating` to this state.
pub(super) fn hide(key: RepositoryKey) -> Statement {
    let update = "UPDATE repositories SET state = 'importing', is_initializing = 1 \
         WHERE id = $1 AND state = 'creating'";
    sql!(update, key).guarded(Guard::Rows(1))
}

fn select_initializing() -> SqlBuilder {
    let mut query = select_rows(Subject::Nobody);
    query.push(sql!(
        "WHERE r.state = 'importing' AND r.is_initializing = 1"
    ));
    query
}

impl Repositories {
    /// Like [`Self::create`], but the repository stays hidden while the caller writes its content. Then
    /// call [`Self::finish_initializing`] or [`Self::abandon_initializing`].
    #[boxed::future]
    pub async fn begin_initializing(
        &self,
        namespace: Namespace,
        new: NewRepository<'_>,
    ) -> Result<Repository, CreateRepositoryError> {
        let row = self.reserve(namespace, new, true).await?;
        self.finish_create(&row).await?;
        Ok(row.repository)
    }

    /// Makes the repository visible. Fails if another creation has taken its name.
    #[boxed::future]
    pub async fn finish_initializing(
        &self,
        repository: &Repository,
    ) -> Result<(), CreateRepositoryError> {
        let update = self.leave_initializing(repository.key, "active");
        let batch = self.with_event(vec![update], RepositoryCreated::new(repository.key))?;
        match try_execute(&self.db, batch).await? {
            true => Ok(()),
            false => Err(self.clean_up_replaced(repository).await),
        }
    }

    /// Erases the repository. Fails if another creation has taken its name.
    #[boxed::future]
    pub async fn abandon_initializing(
        &self,
        repository: &Repository,
    ) -> Result<(), CreateRepositoryError> {
        match self.discard(repository).await? {
            true => Ok(()),
            false => Err(self.clean_up_replaced(repository).await),
        }
    }

    /// Erases the hidden repository that has the name of `new`. Returns whether there was one.
    #[boxed::future]
    pub(super) async fn discard_namesake(&self, new: &Repository) -> Result<bool, DbError> {
        let name = new.name.to_ascii_lowercase();
        let named = sql!(
            "AND r.owner_id = $1 AND r.name_key = $2",
            new.owner.id,
            name
        );
        match self
            .rows(select_initializing().push(named).build())
            .await?
            .pop()
        {
            Some(row) => self.discard(&row.repository).await,
            None => Ok(false),
        }
    }

    /// Erases the hidden repositories that a crash has left, and returns their number.
    pub(super) async fn discard_interrupted(&self) -> Result<u32, DbError> {
        let before = self
            .db
            .now()
            .millis()
            .saturating_sub(INITIALIZE_TIMEOUT.as_secs() * 1000);
        let is_old = sql!(
            "AND r.updated <= $1 ORDER BY r.updated, r.id LIMIT $2",
            Timestamp(before),
            RECONCILED
        );
        let mut count = 0;
        for row in self
            .rows(select_initializing().push(is_old).build())
            .await?
        {
            count += u32::from(self.discard(&row.repository).await?);
        }
        Ok(count)
    }

    #[boxed::future]
    async fn discard(&self, repository: &Repository) -> Result<bool, DbError> {
        let statements = vec![
            self.leave_initializing(repository.key, "deleting"),
            Event::for_repository("repository.delete", repository).statement(&self.db),
        ];
        let is_marked = try_execute(&self.db, statements).await?;
        if is_marked {
            self.erase_or_defer(repository).await;
        }
        Ok(is_marked)
    }

    fn leave_initializing(&self, key: RepositoryKey, state: &str) -> Statement {
        let update = "UPDATE repositories SET state = $2, is_initializing = 0, updated = $3 \
             WHERE id = $1 AND state = 'importing' AND is_initializing = 1";
        sql!(update, key, state, self.db.now()).guarded(Guard::Rows(1))
    }

    /// Deletes the storage record, which may have been created after the row was erased.
    async fn clean_up_replaced(&self, repository: &Repository) -> CreateRepositoryError {
        if let Err(error) = self.remove_unnamed(&[repository.storage]).await {
            tracing::warn!(repo.id = %repository.storage, %error, "cannot delete an incomplete repository");
        }
        CreateRepositoryError::NameTaken(repository.name.clone())
    }
}

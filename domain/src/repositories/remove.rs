use std::time::Duration;

use platform_db::{DbError, time};
use storage_node_api::Timestamp;
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::audit::Event;
use crate::repositories::removed::KIND;
use crate::repositories::repository::MOVED_COLUMNS;
use crate::repositories::{DeleteRepositoryError, Repositories, Repository, RepositoryDeleted};

impl Repositories {
    /// Removes a repository so that it can be had back for this long: nobody
    /// sees it any more, and its name is free. One batch; a window of nothing
    /// is [`Self::delete`].
    pub async fn remove(
        &self,
        repository: &Repository,
        window: Duration,
    ) -> Result<(), DeleteRepositoryError> {
        if window.is_zero() {
            return self.delete(repository).await;
        }
        let now = self.db.now();
        let window = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
        let until = Timestamp(now.millis().saturating_add(window));
        let key = repository.key;
        let copy = format!(
            "INSERT INTO removed_repositories ({MOVED_COLUMNS}, name, updated) \
             SELECT {MOVED_COLUMNS}, name, updated FROM repositories \
             WHERE id = $1 AND state = 'active'"
        );
        let cancel_transfer = "DELETE FROM repository_transfers WHERE repository_id = $1";
        let statements = vec![
            Statement::new(copy, [key.into()]).guarded(Guard::Rows(1)),
            Statement::new(
                "DELETE FROM repositories WHERE id = $1 AND state = 'active'",
                [key.into()],
            )
            .guarded(Guard::Rows(1)),
            Statement::new(
                "INSERT INTO removals (kind, thing, state, removed, until) \
                 VALUES ($1, $2, 'removed', $3, $4)",
                [KIND.into(), key.into(), time(now), time(until)],
            ),
            Statement::new(cancel_transfer, [key.into()]),
            Event::for_repository("repository.delete", repository).statement(&self.db),
        ];
        let deleted = RepositoryDeleted::new(repository, now);
        let batch = self.with_event(statements, deleted).await?;
        match self.db.execute_raw(batch).await {
            Ok(_) => Ok(()),
            Err(ExecuteError::Guard { .. }) => Err(DeleteRepositoryError::NotFound),
            Err(error) => Err(DbError::from(error).into()),
        }
    }
}

use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use platform_db::{DbError, time};
use storage_node_api::Timestamp;
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::audit::Event;
use crate::name_bindings::subjects;
use crate::permissions::fork_lock;
use crate::repositories::removed::KIND;
use crate::repositories::repository::MOVED_COLUMNS;
use crate::repositories::{DeleteRepositoryError, Repositories, Repository, RepositoryDeleted};

/// The rules for deleting repositories. The forge owns its policy, so that must not hold the forge.
#[async_trait]
pub trait DeletionPolicy: Debug + Send + Sync {
    /// Returns the least time for which the repository must be restorable, or
    /// [`DeleteRepositoryError::Refused`].
    async fn check(&self, repository: &Repository) -> Result<Duration, DeleteRepositoryError>;
}

impl Repositories {
    /// Sets the deletion policy for all clones of this service. Only the first call has an effect.
    pub fn set_deletion_policy(&self, policy: impl DeletionPolicy + 'static) {
        self.deletion_policy.get_or_init(|| Box::new(policy));
    }

    /// Like [`Self::remove`], if the deletion policy allows it. Returns the window, which the policy
    /// may lengthen.
    #[boxed::future]
    pub async fn remove_by_policy(
        &self,
        repository: &Repository,
        window: Duration,
    ) -> Result<Duration, DeleteRepositoryError> {
        let window = match self.deletion_policy.get() {
            Some(policy) => window.max(policy.check(repository).await?),
            None => window,
        };
        self.remove(repository, window).await?;
        Ok(window)
    }

    /// Removes a repository so that it can be had back for this long: nobody
    /// sees it any more, and its name is free. One batch; a window of nothing
    /// is [`Self::delete`].
    #[boxed::future]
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
        let mut statements = fork_lock::release_forks(key);
        statements.extend([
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
            subjects::keep_repository(repository),
            Event::for_repository("repository.delete", repository).statement(&self.db),
        ]);
        let deleted = RepositoryDeleted::new(repository, now);
        let batch = self.with_event(statements, deleted)?;
        match self.db.execute_raw(batch).await {
            Ok(_) => Ok(()),
            Err(ExecuteError::Guard { .. }) => Err(DeleteRepositoryError::NotFound),
            Err(error) => Err(DbError::from(error).into()),
        }
    }
}

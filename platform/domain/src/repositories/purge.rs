use platform_db::read_only::writable_condition;
use platform_db::{DbError, sql};
use storage_node_api::metadata::{ExecuteError, Guard, Statement};

use crate::Failure;
use crate::audit::Event;
use crate::limits::RECONCILED;
use crate::permissions::Subject;
use crate::repositories::removed::KIND;
use crate::repositories::{Reconciled, RemovedRepository, Repositories};

/// Why a removed repository was not purged.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PurgeError {
    /// It was restored, or purged already.
    #[error("the removed repository does not exist")]
    NotFound,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl PurgeError {
    /// What kind of failure this is.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound => Failure::NotFound,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Repositories {
    /// Purges a removed repository at once, whatever is left of its window.
    /// Once this returns `Ok` it cannot be had back; what a crash leaves of it
    /// the reconciler removes.
    #[boxed::future]
    pub async fn purge(&self, removed: &RemovedRepository) -> Result<(), PurgeError> {
        self.begin_purge(removed).await?;
        self.erase_or_defer(&removed.repository).await;
        Ok(())
    }

    /// Returns the last measured size of the deleted repositories, and the end of the last window to restore one.
    #[boxed::future]
    pub async fn removed_size(&self) -> Result<(u64, Option<runtime::Timestamp>), DbError> {
        let select = "SELECT CAST(coalesce(sum(s.total_bytes), 0) AS BIGINT) AS bytes, max(m.until) AS latest \
             FROM removals m LEFT JOIN repository_sizes s ON s.repository_id = m.thing WHERE m.kind = $1";
        self.db.fetch_one(sql!(select, KIND)).await
    }

    /// Ends the window to restore every deleted repository, and starts purging them. The reconciler finishes.
    #[boxed::future]
    pub async fn purge_all_removed(&self) -> Result<(), DbError> {
        let expire =
            "UPDATE removals SET until = $2 WHERE kind = $1 AND state = 'removed' AND until > $2";
        self.db.execute(sql!(expire, KIND, self.db.now())).await?;
        self.purge_due(&mut Reconciled::default()).await
    }

    /// The write from which there is no return: of a purge and a restore one wins.
    async fn begin_purge(&self, removed: &RemovedRepository) -> Result<(), PurgeError> {
        let mark = Statement::new(
            "UPDATE removals SET state = 'purging' \
             WHERE kind = $1 AND thing = $2 AND state = 'removed'",
            [KIND.into(), removed.repository.key.into()],
        );
        let event = Event::for_repository("repository.purge", &removed.repository);
        let statements = vec![mark.guarded(Guard::Rows(1)), event.statement(&self.db)];
        match self.db.execute_raw(statements).await {
            Ok(_) => Ok(()),
            Err(ExecuteError::Guard { .. }) => Err(PurgeError::NotFound),
            Err(error) => Err(DbError::from(error).into()),
        }
    }

    /// Purges those whose window is over, and finishes what was begun; at most
    /// [`RECONCILED`] of each in one run.
    pub(super) async fn purge_due(&self, reconciled: &mut Reconciled) -> Result<(), DbError> {
        let due = format!(
            "AND m.state = 'removed' AND m.until <= $1 AND {} ORDER BY m.until, r.id LIMIT $2",
            writable_condition("r.owner_id")
        );
        let due = sql!(due, self.db.now(), RECONCILED);
        for removed in self.fetch_removed(Subject::Nobody, due).await? {
            // If someone restored or purged it meanwhile, it is no longer due.
            if let Err(PurgeError::Db(error)) = self.begin_purge(&removed).await {
                return Err(error);
            }
        }
        let begun = "AND m.state = 'purging' ORDER BY m.until, r.id LIMIT $1";
        let begun = sql!(begun, RECONCILED);
        for removed in self.fetch_removed(Subject::Nobody, begun).await? {
            reconciled.count(self.erase_or_defer(&removed.repository).await);
        }
        Ok(())
    }
}

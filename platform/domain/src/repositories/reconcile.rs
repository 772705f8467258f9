use platform_db::{DbError, sql};
use storage_node_api::order::{Answer, Query};
use storage_node_api::{ReadPoint, Timestamp};

use crate::CommitError;
use crate::limits::{RECONCILE_AFTER, RECONCILED};
use crate::permissions::Subject;
use crate::repositories::Repositories;
use crate::repositories::content::ContentError;
use crate::repositories::erase::Erased;
use crate::repositories::repository::{Row, select_rows};
use crate::repositories::unnamed::RemoveUnnamedError;

/// What one run of the reconciler did.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reconciled {
    /// Repositories that are now created, deleted or purged, as was begun or due.
    pub finished: u32,
    /// Creations that cannot be finished, and of which nothing is left.
    pub undone: u32,
    /// Those that have to wait for the next run.
    pub failed: u32,
}

impl Reconciled {
    pub(super) fn count(&mut self, erased: Erased) {
        match erased {
            Erased::Completely => self.finished += 1,
            Erased::Partly => {}
            Erased::Failed => self.failed += 1,
        }
    }
}

/// An error while finishing one creation.
#[derive(Debug, thiserror::Error)]
enum ReconcileError {
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Commit(#[from] CommitError),
    #[error(transparent)]
    Unnamed(#[from] RemoveUnnamedError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl Repositories {
    /// Finishes or undoes the creations, deletions and purges that a crash interrupted, and purges
    /// removed repositories whose window has ended. One run handles at most [`RECONCILED`] of each,
    /// and leaves large repositories to the purge job. Several processes may run it at once.
    #[boxed::future]
    pub async fn reconcile(&self) -> Result<Reconciled, DbError> {
        let mut reconciled = self.reconcile_creations().await?;
        reconciled.undone += self.discard_interrupted().await?;
        for row in self.unfinished("deleting").await? {
            reconciled.count(self.erase_or_defer(&row.repository).await);
        }
        self.purge_due(&mut reconciled).await?;
        Ok(reconciled)
    }

    /// Finishes or undoes interrupted creations only. This is the part of [`Self::reconcile`] that is
    /// safe in a process that has not registered the modules' purge steps.
    #[boxed::future]
    pub async fn reconcile_creations(&self) -> Result<Reconciled, DbError> {
        let mut reconciled = Reconciled::default();
        for row in self.unfinished("creating").await? {
            match self.reconcile_creation(&row).await {
                Ok(true) => reconciled.finished += 1,
                Ok(false) => reconciled.undone += 1,
                Err(error) => {
                    reconciled.failed += 1;
                    tracing::warn!(
                        repo.id = %row.repository.storage,
                        error = &error as &dyn std::error::Error,
                        "cannot finish creating a repository, retrying in the next run"
                    );
                }
            }
        }
        Ok(reconciled)
    }

    /// Reads the rows that have been in `state` for [`RECONCILE_AFTER`]. The delay only avoids duplicate
    /// work: taking over from a request that is still running is safe.
    async fn unfinished(&self, state: &str) -> Result<Vec<Row>, DbError> {
        let delay = u64::try_from(RECONCILE_AFTER.as_millis()).unwrap_or(u64::MAX);
        let before = Timestamp(self.db.now().millis().saturating_sub(delay));
        let condition = "WHERE r.state = $1 AND r.updated <= $2 ORDER BY r.id LIMIT $3";
        let query = select_rows(Subject::Nobody)
            .push(sql!(condition, state, before, RECONCILED))
            .build();
        self.rows(query).await
    }

    async fn reconcile_creation(&self, row: &Row) -> Result<bool, ReconcileError> {
        let repository = &row.repository;
        match repository.fork_of {
            None => self.finish_create(row).await?,
            Some(origin) => {
                // An origin that is being deleted refuses the fork for good once
                // it is sealed; one whose row is gone is gone from its group.
                // A removed one that is not sealed yet can still be forked.
                let made = match self.storage_of(origin).await? {
                    _ if self.has_record(row).await? => true,
                    Some(from) => self.finish_fork(row, from).await?,
                    None => false,
                };
                if !made {
                    self.undo_create(repository.key).await?;
                    return Ok(false);
                }
            }
        }
        let is_visible = self.activate(repository.key).await?;
        if !is_visible {
            // It was deleted for good while it waited for its turn, and its record is one too many.
            self.remove_unnamed(&[repository.storage]).await?;
        }
        Ok(is_visible)
    }

    async fn has_record(&self, row: &Row) -> Result<bool, ContentError> {
        let query = Query::Repository(row.repository.storage);
        let slot = row.repository.slot();
        match self
            .storage
            .read(slot, ReadPoint::Linearizable, query)
            .await?
        {
            Answer::Repository(record) => Ok(record.is_some()),
            _ => Err(ContentError::UnexpectedAnswer),
        }
    }
}

//! The numbers of milestones.
//!
//! Imports and earlier releases store no number. Such milestones count on from the repository's
//! counter, the oldest first. Their numbers are stored before a creation or deletion could shift them.

use domain::{Action, Repository, Viewer};
use platform_db::{Counter, Guard, Statement, sql};

use crate::error::Result;
use crate::limits::ROWS_PER_QUERY;
use crate::query::concat;
use crate::{Milestone, MilestoneId, Tracker, TrackerError, authorize_any};

pub(crate) const MIGRATION: &str = "
ALTER TABLE milestones ADD COLUMN number BIGINT;
CREATE INDEX milestones_number ON milestones (repository_id, number, created, id)
";

const UNNUMBERED: &str = "FROM milestones WHERE repository_id = $1 AND number IS NULL";

pub(crate) fn counter(repository: &Repository) -> Counter {
    Counter {
        name: "milestone",
        scope: repository.key.0,
    }
}

/// Returns the statements that give a milestone the next number. They fail if it has one.
pub(crate) fn assign_number(repository: &Repository, id: MilestoneId) -> [Statement; 2] {
    let update = concat([
        sql!("UPDATE milestones SET number ="),
        counter(repository).current(),
        sql!("WHERE id = $1 AND number IS NULL", id),
    ]);
    [
        counter(repository).increment(),
        update.guarded(Guard::Rows(1)),
    ]
}

impl Tracker {
    /// Finds a milestone by its number.
    #[boxed::future]
    pub async fn milestone_by_number(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        number: u64,
    ) -> Result<Milestone> {
        authorize_any(viewer, repository, Action::Read)?;
        let select = format!(
            "SELECT id FROM milestones WHERE repository_id = $1 AND number = $2 UNION ALL \
             SELECT id FROM (SELECT id, row_number() OVER (ORDER BY created, id) AS place {UNNUMBERED}) \
             AS ranked WHERE $2 = place + coalesce("
        );
        let query = concat([
            sql!(select, repository.key, number),
            counter(repository).current(),
            sql!(", 0)"),
        ]);
        let id: Option<MilestoneId> = self.db.fetch_optional(query).await?;
        let id = id.ok_or(TrackerError::NotFound)?.to_string();
        self.milestone(viewer, repository, &id).await
    }

    /// Stores the numbers of the milestones that have none.
    pub(crate) async fn store_milestone_numbers(&self, repository: &Repository) -> Result<()> {
        let select = format!("SELECT id {UNNUMBERED} ORDER BY created, id LIMIT $2");
        let select = sql!(select, repository.key, ROWS_PER_QUERY);
        loop {
            let ids: Vec<MilestoneId> = self.db.fetch_all(select.clone()).await?;
            if ids.is_empty() {
                return Ok(());
            }
            let batch = Vec::from_iter(ids.iter().flat_map(|id| assign_number(repository, *id)));
            // A failed guard means that another request made the same progress.
            if let Err(error) = self.db.execute(batch).await
                && error.failed_guard().is_none()
            {
                return Err(error.into());
            }
        }
    }
}

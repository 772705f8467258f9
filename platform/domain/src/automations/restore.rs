//! Pausing whatever writes to other systems after a restore, and resuming it.
//!
//! A restored site is older than those systems, and may be a trial beside the original.

use platform_db::{Batch, DbError, SqlBuilder, sql};

use crate::AccountId;
use crate::automations::take_over::event;
use crate::automations::{Automation, Automations, Kind, NewAutomation, Place};

/// The most automations that one batch resumes.
const RESUMED_PER_BATCH: usize = 50;

/// Something that the site's configuration sets up, and that writes to another system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SiteTask {
    /// Scheduled backups, which also prune their destination.
    Backups,
    /// Deliveries to the services of the DevFlow platform.
    PlatformDeliveries,
    /// The copy of dependency graphs in Neo4j.
    GraphExport,
}

impl SiteTask {
    /// All tasks.
    pub const ALL: [Self; 3] = [Self::Backups, Self::PlatformDeliveries, Self::GraphExport];

    /// Returns its stored name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Backups => "Scheduled backups",
            Self::PlatformDeliveries => "Deliveries to the DevFlow platform",
            Self::GraphExport => "Export of dependency graphs to Neo4j",
        }
    }

    /// Returns the name of the cron job that exists once the task was configured.
    pub fn cron_job(self) -> &'static str {
        match self {
            Self::Backups => "backup.take",
            Self::PlatformDeliveries => "devflow.tick",
            Self::GraphExport => "neo4j.reconcile",
        }
    }
}

impl Automations {
    /// Pauses the automations that write to other systems. It adds no row, so a restore that is
    /// interrupted afterwards still finds the backup's numbers of rows.
    #[boxed::future]
    pub async fn pause_for_restore(&self) -> Result<(), DbError> {
        let kinds = Kind::ALL.into_iter().filter(|kind| kind.writes_outside());
        let update = SqlBuilder::new(sql!("UPDATE automations SET is_restored = 1"))
            .push_in("WHERE kind", kinds)
            .build();
        self.db.execute(update).await.map(drop)
    }

    /// Records a finished restore. That pauses the tasks that the site had configured, and the
    /// automations that get their row later.
    #[boxed::future]
    pub async fn record_restore(&self) -> Result<(), DbError> {
        let (db, now) = (&self.db, self.db.now());
        let insert = "INSERT INTO restores (created) VALUES ($1) ON CONFLICT DO NOTHING";
        let mut batch = Batch::from(sql!(insert, now));
        for task in SiteTask::ALL {
            let query = "SELECT id FROM jobs WHERE name = $1 LIMIT 1";
            let job: Option<i64> = db.fetch_optional(sql!(query, task.cron_job())).await?;
            if job.is_none() || self.is_task_paused(task).await? {
                continue;
            }
            let new = NewAutomation {
                id: db.new_id(),
                kind: Kind::SiteTask,
                place: Place::Site,
                name: task.name(),
                by: None,
            };
            batch.push(new.insert(now, "DO NOTHING"));
            let pause = "UPDATE automations SET is_restored = 1 WHERE id = $1";
            batch.push(sql!(pause, new.id));
        }
        db.execute(batch).await.map(drop)
    }

    /// Returns whether a restore has paused a task.
    #[boxed::future]
    pub async fn is_task_paused(&self, task: SiteTask) -> Result<bool, DbError> {
        let query = "SELECT id FROM automations WHERE kind = $1 AND name = $2 LIMIT 1";
        let query = sql!(query, Kind::SiteTask, task.name());
        Ok(self.db.fetch_optional::<i64>(query).await?.is_some())
    }

    /// Ends the pause after a restore. The responsible users stay, and so do other pauses.
    #[boxed::future]
    pub async fn resume(&self, automations: &[Automation], by: AccountId) -> Result<(), DbError> {
        let paused = Vec::from_iter(automations.iter().filter(|it| it.is_restored));
        for part in paused.chunks(RESUMED_PER_BATCH) {
            let mut batch = Batch::new();
            for automation in part {
                let update = "UPDATE automations SET is_restored = 0 WHERE id = $1";
                batch.push(match automation.kind {
                    Kind::SiteTask => Self::forget(automation.id),
                    _ => sql!(update, automation.id),
                });
                self.wake(automation, by, &mut batch)?;
                batch.push(event("automation.resume", automation).statement(&self.db));
            }
            self.db.execute(batch).await?;
        }
        Ok(())
    }
}

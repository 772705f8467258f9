//! Tells the administrators when backups stop working, and when they work again.
//!
//! `backup_alerts` holds the level that was last reported for each destination. It changes in the batch that enqueues
//! the mails, so each change is reported once, whichever frontend sees it.

use frontend_core::admin_mail::mail_administrators;
use platform_db::{Batch, Db, DbError, Failure, Guard, sql};

use crate::history::{self, Run};
use crate::module::Backups;
use crate::routes::PATH;

/// The state of the backups. The numbers are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    Working = 0,
    /// The newest backup lacks the key or lost content, or older ones were not pruned.
    Incomplete = 1,
    /// The last run made no backup, or backups are overdue.
    Failing = 2,
}

/// A level, and the sentence that explains it.
#[derive(Debug)]
pub(crate) struct Status {
    pub(crate) level: Level,
    pub(crate) text: String,
}

impl Backups {
    /// Returns the state of the present destination, or `None` before its first run has ended or is overdue.
    pub(crate) fn status(&self, runs: &[Run]) -> Option<Status> {
        let last = runs.iter().find(|it| it.finished.is_some());
        let (level, text) = match last.map(|it| (&it.backup, &it.error)) {
            Some((None, Some(error))) => {
                (Level::Failing, format!("The last backup failed: {error}."))
            }
            _ if self.is_overdue(runs) => (
                Level::Failing,
                "Backups are overdue: two scheduled times have passed without one.".to_owned(),
            ),
            Some((_, Some(error))) => (
                Level::Incomplete,
                format!("The last backup ended with an error: {error}."),
            ),
            Some(_) => (Level::Working, "The last backup succeeded.".to_owned()),
            None => return None,
        };
        Some(Status { level, text })
    }

    /// Returns the level that the administrators were last told, if any.
    async fn reported_level(&self, db: &Db) -> Result<Option<i64>, DbError> {
        let select = "SELECT level FROM backup_alerts WHERE destination = $1";
        db.fetch_optional(sql!(select, self.destination)).await
    }

    /// Calls [`alert`](Self::alert) only if reads that may be stale show a change.
    pub(crate) async fn alert_if_changed(&self, db: &Db, runs: &[Run]) -> Result<(), DbError> {
        match self.status(runs) {
            Some(it) if self.reported_level(db).await?.unwrap_or(0) != it.level as i64 => {
                self.alert().await
            }
            _ => Ok(()),
        }
    }

    /// Mails the administrators if the level differs from the one that they were last told.
    pub(crate) async fn alert(&self) -> Result<(), DbError> {
        let db = &self.state.forge.db;
        let reported = self.reported_level(db).await?;
        let Some(status) = self.status(&history::runs(db, &self.destination).await?) else {
            return Ok(());
        };
        let level = status.level as i64;
        if reported.unwrap_or(0) == level {
            return Ok(());
        }
        let insert = "INSERT INTO backup_alerts (destination, level) VALUES ($1, $2)";
        let update = "UPDATE backup_alerts SET level = $2 WHERE destination = $1 AND level = $3";
        let mut batch = Batch::from(match reported {
            None => sql!(insert, self.destination, level),
            Some(old) => sql!(update, self.destination, level, old).guarded(Guard::Rows(1)),
        });
        let subject = match status.level {
            Level::Working => "Backups work again",
            Level::Incomplete => "Backups need attention",
            Level::Failing => "Backups are failing",
        };
        let text = format!("{}\n\nDestination: {}", status.text, self.destination);
        mail_administrators(db, &mut batch, subject, &text, PATH).await?;
        match db.execute(batch).await {
            // Another frontend was first.
            Err(error) if error.failure() == Failure::Conflict => Ok(()),
            result => result.map(drop),
        }
    }
}

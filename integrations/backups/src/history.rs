//! The record of scheduled runs.

use platform_db::{Db, DbError, Schema, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

/// The runs that are kept, besides each destination's last successful and last verified one.
const KEPT_RUNS: u32 = 50;

/// The error of a run that never ended.
const INTERRUPTED: &str = "the run was interrupted";

pub(crate) const SCHEMA: Schema = Schema {
    module: "backups",
    migrations: &[
        (
            "runs",
            "CREATE TABLE backup_runs (started BIGINT NOT NULL PRIMARY KEY, finished BIGINT, backup TEXT, \
         written_bytes BIGINT NOT NULL, is_verified BIGINT NOT NULL, is_removed BIGINT NOT NULL, pruning TEXT, error TEXT)",
        ),
        (
            "destinations",
            "ALTER TABLE backup_runs ADD COLUMN destination TEXT; \
         CREATE TABLE backup_alerts (destination TEXT NOT NULL PRIMARY KEY, level BIGINT NOT NULL)",
        ),
        (
            "lost content",
            "CREATE TABLE lost_content (name TEXT NOT NULL PRIMARY KEY)",
        ),
    ],
};

#[derive(Clone, Debug, Deserialize)]
pub(crate) struct Run {
    pub(crate) started: Timestamp,
    pub(crate) finished: Option<Timestamp>,
    /// The id of its backup, once that is complete and has passed any verification that was due.
    pub(crate) backup: Option<String>,
    pub(crate) written_bytes: u64,
    pub(crate) is_verified: bool,
    pub(crate) is_removed: bool,
    /// The id of its prune, whose marker may have been left at the destination.
    pub(crate) pruning: Option<String>,
    pub(crate) error: Option<String>,
    /// It is `None` until [`assign`] has seen a run that was stored without one.
    pub(crate) destination: Option<String>,
}

/// Returns the runs of all destinations, the newest first.
pub(crate) async fn all_runs(db: &Db) -> Result<Vec<Run>, DbError> {
    let select = "SELECT started, finished, backup, written_bytes, is_verified, is_removed, pruning, error, destination \
         FROM backup_runs ORDER BY started DESC";
    db.fetch_all(sql!(select)).await
}

/// Returns the runs of one destination, the newest first.
pub(crate) async fn runs(db: &Db, destination: &str) -> Result<Vec<Run>, DbError> {
    let mut runs = all_runs(db).await?;
    runs.retain(|it| it.destination.as_deref() == Some(destination));
    Ok(runs)
}

/// Gives a destination to the runs that were stored without one, from the first whose backup is among those `present`
/// there. The earlier ones get the empty destination, which matches none.
pub(crate) async fn assign(db: &Db, destination: &str, present: &[String]) -> Result<(), DbError> {
    let mut runs = all_runs(db).await?;
    runs.retain(|it| it.destination.is_none());
    if runs.is_empty() {
        return Ok(());
    }
    let is_present = |run: &&Run| run.backup.as_ref().is_some_and(|id| present.contains(id));
    let first = runs.iter().rfind(is_present).map(|it| it.started);
    let update = "UPDATE backup_runs SET destination = CASE WHEN started >= $2 THEN $1 ELSE '' END \
         WHERE destination IS NULL AND finished IS NOT NULL";
    let first = first.unwrap_or(db.now());
    db.execute(sql!(update, destination, first)).await.map(drop)
}

/// Returns when the newest usable backup began.
pub(crate) fn last_success(runs: &[Run]) -> Option<Timestamp> {
    runs.iter()
        .find(|it| it.backup.is_some())
        .map(|it| it.started)
}

pub(crate) fn mark_removed(backup: &str) -> Statement {
    sql!(
        "UPDATE backup_runs SET is_removed = 1 WHERE backup = $1",
        backup
    )
}

impl Run {
    /// Records a new run. The job runs on one worker at a time, so any unfinished run was interrupted.
    pub(crate) async fn begin(db: &Db, destination: &str) -> Result<Self, DbError> {
        let run = Self {
            started: db.now(),
            finished: None,
            backup: None,
            written_bytes: 0,
            is_verified: false,
            is_removed: false,
            pruning: None,
            error: None,
            destination: Some(destination.to_owned()),
        };
        let trim = "DELETE FROM backup_runs WHERE started NOT IN (SELECT started FROM backup_runs ORDER BY started DESC LIMIT $1) \
             AND started NOT IN (SELECT max(started) FROM backup_runs WHERE backup IS NOT NULL GROUP BY destination, is_verified)";
        db.execute(vec![
            sql!("UPDATE backup_runs SET finished = $1, error = $2 WHERE finished IS NULL", run.started, INTERRUPTED),
            sql!("INSERT INTO backup_runs (started, written_bytes, is_verified, is_removed, destination) VALUES ($1, 0, 0, 0, $2)", run.started, destination),
            sql!(trim, KEPT_RUNS),
        ]).await?;
        Ok(run)
    }

    pub(crate) fn was_interrupted(&self) -> bool {
        self.error.as_deref() == Some(INTERRUPTED)
    }

    pub(crate) async fn save(&self, db: &Db) -> Result<(), DbError> {
        let update = "UPDATE backup_runs SET finished = $2, backup = $3, written_bytes = $4, is_verified = $5, pruning = $6, \
             error = $7 WHERE started = $1";
        db.execute(sql!(
            update,
            self.started,
            self.finished,
            self.backup,
            self.written_bytes,
            self.is_verified,
            self.pruning,
            self.error
        ))
        .await
        .map(drop)
    }
}

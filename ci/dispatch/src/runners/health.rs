//! The last contacts of runners, which are gathered in memory.

use std::sync::PoisonError;

use platform_db::{DbError, Statement, sql};
use runtime::Timestamp;
use storage_node_api::limits::MAX_STATEMENTS;

use super::{IS_BUSY, Runner, RunnerId, Runners};
use crate::limits::OFFLINE_AFTER;

/// The state of a runner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// It is in contact and has no job.
    Online,
    /// It is in contact and has a job.
    Busy,
    /// It has made no contact for [`OFFLINE_AFTER`].
    Offline,
}

impl Runner {
    /// Returns its state.
    pub fn health(&self, now: Timestamp) -> Health {
        match self.is_busy {
            _ if now.since(self.last_seen) >= OFFLINE_AFTER => Health::Offline,
            true => Health::Busy,
            false => Health::Online,
        }
    }
}

fn write_contact((id, time): (RunnerId, Timestamp)) -> Statement {
    sql!(
        "UPDATE ci_runners SET last_seen = $2 WHERE id = $1 AND last_seen < $2",
        id,
        time
    )
}

impl Runners {
    /// Notes a contact. That of an offline runner is written at once.
    pub(super) async fn note_contact(&self, runner: &Runner) -> Result<(), DbError> {
        let now = self.db.now();
        if runner.health(now) == Health::Offline {
            self.db.execute(write_contact((runner.id, now))).await?;
        } else {
            self.contacts
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .insert(runner.id, now);
        }
        Ok(())
    }

    pub(crate) async fn flush(&self) -> Result<(), DbError> {
        let contacts =
            std::mem::take(&mut *self.contacts.lock().unwrap_or_else(PoisonError::into_inner));
        for statements in
            Vec::from_iter(contacts.into_iter().map(write_contact)).chunks(MAX_STATEMENTS)
        {
            self.db.execute(statements.to_vec()).await?;
        }
        Ok(())
    }

    /// Counts the runners that are not offline, and the busy ones among them.
    pub(crate) async fn count_online(&self) -> Result<(i64, i64), DbError> {
        let since = self
            .db
            .now()
            .millis()
            .saturating_sub(OFFLINE_AFTER.as_secs() * 1000);
        let query = format!(
            "SELECT count(*), count(CASE WHEN {IS_BUSY} THEN 1 END) FROM ci_runners r WHERE r.last_seen > $1"
        );
        self.db.fetch_one(sql!(query, since)).await
    }
}

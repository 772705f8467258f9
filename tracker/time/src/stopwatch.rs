//! Starting, stopping and discarding an account's stopwatch.

use domain::{AccountId, Action, DbError};
use platform_db::{Batch, Db, Guard, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::{Change, Issue, IssueId};

use crate::error::{Result, TimeError};
use crate::times::{Entry, NOT_PERMITTED, Timekeeper};

/// A running stopwatch.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct Stopwatch {
    account_id: AccountId,
    id: i64,
    pub(crate) issue_id: IssueId,
    pub(crate) started: Timestamp,
}

impl Stopwatch {
    pub(crate) async fn of(db: &Db, account: AccountId) -> Result<Option<Self>, DbError> {
        let query =
            "SELECT account_id, id, issue_id, started FROM stopwatches WHERE account_id = $1";
        db.fetch_optional(sql!(query, account)).await
    }

    /// Returns the time since its start. Another frontend's clock may have been ahead.
    pub(crate) fn seconds(&self, now: Timestamp) -> u64 {
        now.millis().saturating_sub(self.started.millis()) / 1000
    }

    fn delete(&self) -> Statement {
        let delete = "DELETE FROM stopwatches WHERE account_id = $1 AND id = $2";
        sql!(delete, self.account_id, self.id).guarded(Guard::Rows(1))
    }
}

impl Timekeeper {
    async fn stopwatch(&self) -> Result<Option<Stopwatch>> {
        match self.is_writer {
            true => Ok(Stopwatch::of(&self.tracker.db, self.account).await?),
            false => Err(NOT_PERMITTED.into()),
        }
    }

    async fn stopwatch_here(&self) -> Result<Stopwatch> {
        let here = self
            .stopwatch()
            .await?
            .filter(|it| it.issue_id == self.issue.id);
        here.ok_or(TimeError::NotRunning)
    }

    /// Adds the statements that turn a stopwatch's time into an entry of its issue.
    fn book(&self, batch: &mut Batch, stopwatch: &Stopwatch, issue: &Issue) -> Result<()> {
        let now = self.tracker.db.now();
        let seconds = stopwatch.seconds(now);
        let entry = Entry {
            id: stopwatch.id,
            issue_id: issue.id,
            account_id: self.account,
            seconds,
            created: now,
        };
        batch.push(entry.insert(issue));
        let change = Change::StopwatchStopped { seconds };
        self.tracker.record(batch, issue, self.account, change)?;
        Ok(())
    }

    async fn writable_issue(&self, id: IssueId) -> Result<Option<Issue>> {
        let Some(issue) = self.tracker.issue_by_id(id).await? else {
            return Ok(None);
        };
        let (viewer, repositories) = (&self.viewer, &self.tracker.state.forge.repositories);
        let repository = repositories.by_key_as(viewer, issue.repository_id).await?;
        let may_write =
            repository.is_some_and(|it| issue.authorize(viewer, &it, Action::Write).is_ok());
        Ok(may_write.then_some(issue))
    }

    /// Starts the stopwatch. If it runs on another issue, it is stopped there first, and its time is
    /// discarded if the account may not write there.
    pub(crate) async fn start(&self) -> Result<()> {
        let (db, issue, mut batch) = (&self.tracker.db, &self.issue, Batch::new());
        if let Some(running) = self.stopwatch().await? {
            if running.issue_id == issue.id {
                return Err(TimeError::Running);
            }
            batch.push(running.delete());
            if let Some(other) = self.writable_issue(running.issue_id).await? {
                self.book(&mut batch, &running, &other)?;
            }
        }
        batch.push(sql!(
            "INSERT INTO stopwatches (account_id, id, repository_id, issue_id, started) \
             VALUES ($1, $2, $3, $4, $5)",
            self.account,
            db.new_id(),
            issue.repository_id,
            issue.id,
            db.now()
        ));
        self.tracker
            .record(&mut batch, issue, self.account, Change::StopwatchStarted)?;
        self.execute_with_room(self.account, batch).await
    }

    /// Stops the stopwatch and adds its time.
    pub(crate) async fn stop(&self) -> Result<()> {
        let stopwatch = self.stopwatch_here().await?;
        let mut batch = Batch::from(vec![stopwatch.delete()]);
        self.book(&mut batch, &stopwatch, &self.issue)?;
        self.tracker.db.execute(batch).await?;
        Ok(())
    }

    /// Discards the stopwatch with its time.
    pub(crate) async fn cancel(&self) -> Result<()> {
        let mut batch = Batch::from(vec![self.stopwatch_here().await?.delete()]);
        let change = Change::StopwatchCancelled;
        self.tracker
            .record(&mut batch, &self.issue, self.account, change)?;
        self.tracker.db.execute(batch).await?;
        Ok(())
    }
}

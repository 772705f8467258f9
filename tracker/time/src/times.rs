//! Entries of tracked time: adding, listing and deleting them.

use domain::permissions::Reason;
use domain::{AccountId, Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Db, Guard, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use tracker_core::query::{concat, exists, has_room};
use tracker_core::{Change, Issue, IssueId, Tracker, TrackerError, readable_condition};

use crate::error::{Result, TimeError};
use crate::limits::{ENTRIES, ENTRY_HOURS};

pub(crate) const NOT_PERMITTED: TrackerError = TrackerError::Forbidden(Reason::NotPermitted);

const SELECT: &str = "SELECT t.id, t.issue_id, t.account_id, t.seconds, t.created \
     FROM tracked_times t";

/// Time that an account spent on an issue.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(crate) struct Entry {
    pub(crate) id: i64,
    pub(crate) issue_id: IssueId,
    pub(crate) account_id: AccountId,
    pub(crate) seconds: u64,
    pub(crate) created: Timestamp,
}

impl Entry {
    pub(crate) fn insert(&self, issue: &Issue) -> Statement {
        sql!(
            "INSERT INTO tracked_times (id, repository_id, issue_id, account_id, seconds, created) \
             VALUES ($1, $2, $3, $4, $5, $6)",
            self.id,
            issue.repository_id,
            self.issue_id,
            self.account_id,
            self.seconds,
            self.created
        )
    }
}

/// Lists the entries `t` that meet a condition and whose issues the viewer may read, oldest first.
pub(crate) async fn list(
    db: &Db,
    viewer: &Viewer,
    condition: Statement,
    slice: Slice,
) -> Result<Page<Entry>, DbError> {
    let query = concat([
        sql!(format!("{SELECT} JOIN issues i ON i.id = t.issue_id WHERE")),
        condition,
        sql!("AND"),
        readable_condition(viewer),
        sql!("ORDER BY t.created, t.id"),
    ]);
    db.fetch_page(query, slice).await
}

/// Returns the seconds of all entries of an issue, and those of one account.
pub(crate) async fn totals(
    db: &Db,
    issue: &Issue,
    account: Option<AccountId>,
) -> Result<(u64, u64), DbError> {
    let query = "SELECT CAST(coalesce(sum(seconds), 0) AS BIGINT) AS total, \
         CAST(coalesce(sum(CASE WHEN account_id = $1 THEN seconds ELSE 0 END), 0) AS BIGINT) AS own \
         FROM tracked_times WHERE issue_id = $2";
    db.fetch_one(sql!(query, account.unwrap_or(AccountId(0)), issue.id))
        .await
}

/// An account that may track time on an issue: a writer, its author or an assignee.
pub(crate) struct Timekeeper {
    pub(crate) tracker: Tracker,
    pub(crate) issue: Issue,
    pub(crate) viewer: Viewer,
    pub(crate) account: AccountId,
    /// Whether it may write to the issue, which a stopwatch needs.
    pub(crate) is_writer: bool,
    is_site_admin: bool,
}

impl Timekeeper {
    pub(crate) async fn authorize(
        tracker: &Tracker,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
    ) -> Result<Self, TrackerError> {
        let account = tracker.authorize_comment(viewer, repository, issue).await?;
        let is_writer = issue.authorize(viewer, repository, Action::Write).is_ok();
        let assigned =
            "SELECT issue_id FROM issue_assignees WHERE issue_id = $1 AND account_id = $2";
        if !is_writer
            && issue.author_id != account
            && !exists(&tracker.db, sql!(assigned, issue.id, account)).await?
        {
            return Err(NOT_PERMITTED);
        }
        Ok(Self {
            tracker: tracker.clone(),
            issue: issue.clone(),
            viewer: viewer.clone(),
            account,
            is_writer,
            is_site_admin: viewer.user().is_some_and(|user| user.is_admin),
        })
    }

    /// Commits a batch if the account has room for another entry.
    pub(crate) async fn execute_with_room(
        &self,
        account: AccountId,
        mut batch: Batch,
    ) -> Result<()> {
        let rows = "tracked_times WHERE issue_id = $1 AND account_id = $2";
        let room = batch.push(has_room(sql!(rows, self.issue.id, account), ENTRIES + 1));
        match self.tracker.db.execute(batch).await {
            Err(error) if error.failed_guard() == Some(room) => Err(TimeError::TooManyEntries),
            result => Ok(result.map(drop)?),
        }
    }

    /// Adds time for an account, which the caller has checked if it is another one.
    pub(crate) async fn add(
        &self,
        account: AccountId,
        seconds: u64,
        created: Option<Timestamp>,
    ) -> Result<Entry> {
        if !(1..=ENTRY_HOURS * 3600).contains(&seconds) {
            return Err(TimeError::OutOfRange);
        }
        let (db, mut batch) = (&self.tracker.db, Batch::new());
        let entry = Entry {
            id: db.new_id(),
            issue_id: self.issue.id,
            account_id: account,
            seconds,
            created: created.unwrap_or_else(|| db.now()),
        };
        batch.push(entry.insert(&self.issue));
        let change = Change::TimeAdded { seconds };
        self.tracker
            .record(&mut batch, &self.issue, account, change)?;
        self.execute_with_room(account, batch).await?;
        Ok(entry)
    }

    /// Deletes an entry of the account's own. A site administrator may delete any.
    pub(crate) async fn delete(&self, id: i64) -> Result<()> {
        let query = format!("{SELECT} WHERE t.id = $1 AND t.issue_id = $2");
        let found = self
            .tracker
            .db
            .fetch_optional(sql!(query, id, self.issue.id));
        let entry: Entry = found.await?.ok_or(TimeError::NoEntry)?;
        if entry.account_id != self.account && !self.is_site_admin {
            return Err(NOT_PERMITTED.into());
        }
        let delete = sql!("DELETE FROM tracked_times WHERE id = $1", id);
        let batch = vec![delete.guarded(Guard::Rows(1))];
        self.remove(batch.into(), entry.account_id, entry.seconds)
            .await
    }

    /// Deletes all of the account's entries.
    pub(crate) async fn reset(&self) -> Result<()> {
        const OWN: &str = "FROM tracked_times WHERE issue_id = $1 AND account_id = $2";
        let query = format!(
            "SELECT count(*) AS entries, CAST(coalesce(sum(seconds), 0) AS BIGINT) AS total {OWN}"
        );
        let query = sql!(query, self.issue.id, self.account);
        let (entries, seconds) = self.tracker.db.fetch_one::<(u64, u64)>(query).await?;
        if entries == 0 {
            return Err(TimeError::NoEntry);
        }
        let delete = sql!(format!("DELETE {OWN}"), self.issue.id, self.account);
        let batch = vec![delete.guarded(Guard::Rows(entries))];
        self.remove(batch.into(), self.account, seconds).await
    }

    async fn remove(&self, mut batch: Batch, account: AccountId, seconds: u64) -> Result<()> {
        let change = Change::TimeRemoved { seconds };
        self.tracker
            .record(&mut batch, &self.issue, account, change)?;
        self.tracker.db.execute(batch).await?;
        Ok(())
    }
}

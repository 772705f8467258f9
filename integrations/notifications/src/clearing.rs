//! Marks the notifications as read that no longer need their account.

use domain::{AccountId, DbError};
use platform_db::{Batch, Db, Statement, sql};
use tracker_core::Topic;
use tracker_core::query::concat;
use tracker_core::{Change, IssueChanged, Reviewer};

use crate::notice::Reason;

/// Returns the batch that clears the unread rows that meet a condition. Without any, it is empty.
pub(crate) async fn clear(db: &Db, condition: Statement) -> Result<Batch, DbError> {
    let unread = |start: &str| {
        concat([
            sql!(format!("{start} WHERE status || '' = 'unread' AND")),
            condition.clone(),
        ])
    };
    let accounts: Vec<AccountId> = db
        .fetch_all(unread("SELECT account_id FROM notifications"))
        .await?;
    let mut batch = Batch::new();
    if !accounts.is_empty() {
        batch.push(unread("UPDATE notifications SET status = 'read'"));
        Topic::touch_all(db, &mut batch, accounts.into_iter().map(Topic::Inbox));
    }
    Ok(batch)
}

pub(crate) async fn on_change(db: &Db, event: &IssueChanged) -> Result<Batch, DbError> {
    let only = |account: AccountId, reason: Reason| {
        sql!("account_id = $1 AND reason = $2", account, reason)
    };
    let condition = match event.change {
        Change::ReviewSubmitted { .. }
        | Change::Merged { .. }
        | Change::Closed { .. }
        | Change::Commented => sql!("account_id = $1", event.actor),
        Change::ReviewRequestRemoved {
            reviewer: Reviewer::User(account),
        } => only(account, Reason::ReviewRequested),
        Change::Unassigned { account } => only(account, Reason::Assigned),
        _ => return Ok(Batch::new()),
    };
    clear(
        db,
        concat([
            sql!(
                "issue_id = $1 AND updated <= $2 AND",
                event.issue,
                event.time
            ),
            condition,
        ]),
    )
    .await
}

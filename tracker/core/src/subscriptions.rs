//! Subscriptions to issues.
//!
//! Participants get a row when they first take part. An explicit choice overwrites it and stays.
//! Without a row, watching the repository decides.

use domain::accounts::Owner;
use domain::permissions::{Reason, authorize_administration};
use domain::tokens::Level;
use domain::{Access, AccountId, Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Statement, sql};
use runtime::Timestamp;

use crate::access::{authorize_account, is_reader};
use crate::error::Result;
use crate::limits::PARTICIPANTS;
use crate::query::{concat, exists, is_in};
use crate::{Issue, Tracker, TrackerError};

const INSERT: &str =
    "INSERT INTO issue_subscriptions (issue_id, account_id, is_subscribed, created)";

/// One account's subscription to an issue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// Whether it is notified.
    pub is_subscribed: bool,
    /// Whether that is so for this issue, and not only from watching the repository or not.
    pub is_explicit: bool,
    /// When it was chosen, or else when the issue was opened.
    pub created: Timestamp,
}

/// Returns a statement that subscribes those of some accounts that have not unsubscribed.
pub(crate) fn subscribe_participants(
    issue: &Issue,
    accounts: &[AccountId],
    now: Timestamp,
) -> Statement {
    let insert = sql!(
        format!("{INSERT} SELECT $1, u.id, 1, $2 FROM users u WHERE u.id"),
        issue.id,
        now
    );
    concat([is_in(insert, accounts), sql!("ON CONFLICT DO NOTHING")])
}

/// Returns a query for the ids of the users `u` who follow an issue and may read it.
fn select_recipients(repository: &Repository, issue: &Issue) -> Statement {
    let select = "SELECT u.id FROM users u WHERE u.id IN (\
         SELECT account_id FROM watches WHERE repository_id = $1 \
         UNION SELECT account_id FROM issue_subscriptions WHERE issue_id = $2) \
         AND NOT EXISTS (SELECT 1 FROM issue_subscriptions s \
         WHERE s.issue_id = $2 AND s.account_id = u.id AND s.is_subscribed = 0) AND";
    concat([
        sql!(select, repository.key, issue.id),
        is_reader(repository, issue.kind()),
    ])
}

impl Tracker {
    /// Returns an account's subscription.
    #[boxed::future]
    pub async fn subscription(
        &self,
        repository: &Repository,
        issue: &Issue,
        account: AccountId,
    ) -> Result<Subscription, DbError> {
        let select = "SELECT is_subscribed, created FROM issue_subscriptions WHERE issue_id = $1 AND account_id = $2";
        let row: Option<(bool, Timestamp)> = self
            .db
            .fetch_optional(sql!(select, issue.id, account))
            .await?;
        let watch = "SELECT account_id FROM watches WHERE account_id = $1 AND repository_id = $2";
        let (is_subscribed, created) = match row {
            Some(row) => row,
            None => (
                exists(&self.db, sql!(watch, account, repository.key)).await?,
                issue.created,
            ),
        };
        Ok(Subscription {
            is_subscribed,
            is_explicit: row.is_some(),
            created,
        })
    }

    /// Subscribes or unsubscribes the viewer; a site administrator may name another account. Returns
    /// whether that changed who is notified.
    #[boxed::future]
    pub async fn subscribe(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        account: AccountId,
        is_subscribed: bool,
    ) -> Result<bool> {
        let actor = authorize_account(viewer, repository, issue.kind())?;
        issue.authorize(viewer, repository, Action::Read)?;
        if actor != account && authorize_administration(viewer, Level::Write) != Access::Granted {
            return Err(TrackerError::Forbidden(Reason::NotPermitted));
        }
        let before = self.subscription(repository, issue, account).await?;
        if !before.is_explicit || before.is_subscribed != is_subscribed {
            let upsert = format!(
                "{INSERT} SELECT id, $2, $3, $4 FROM issues WHERE id = $1 ON CONFLICT (issue_id, account_id) \
                 DO UPDATE SET is_subscribed = excluded.is_subscribed, created = excluded.created"
            );
            self.db
                .execute(sql!(
                    upsert,
                    issue.id,
                    account,
                    is_subscribed,
                    self.db.now()
                ))
                .await?;
        }
        Ok(before.is_subscribed != is_subscribed)
    }

    /// Lists by name those who are notified of an issue, if the viewer may see their accounts.
    #[boxed::future]
    pub async fn subscribers(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        slice: Slice,
    ) -> Result<Page<Owner>> {
        issue.authorize(viewer, repository, Action::Read)?;
        let is_visible = domain::permissions::visible_accounts(viewer);
        let query = concat([
            select_recipients(repository, issue),
            sql!("AND"),
            is_visible,
        ]);
        Ok(self.page_of_users(query, slice).await?)
    }

    /// Lists by id those who are notified of an issue: its subscribers and the repository's watchers,
    /// unless they have unsubscribed or may not read it.
    #[boxed::future]
    pub async fn recipients(
        &self,
        repository: &Repository,
        issue: &Issue,
        after: Option<AccountId>,
        limit: u32,
    ) -> Result<Vec<AccountId>, DbError> {
        let rest = sql!(
            "AND u.id + 0 > $1 ORDER BY u.id LIMIT $2",
            after.unwrap_or(AccountId(0)),
            limit
        );
        self.db
            .fetch_all(concat([select_recipients(repository, issue), rest]))
            .await
    }

    /// Lists the author, then those who commented or reviewed.
    #[boxed::future]
    pub async fn participants(&self, issue: &Issue) -> Result<Vec<Owner>, DbError> {
        let select = "SELECT account_id FROM (SELECT author_id AS account_id, sequence FROM issue_posts \
             WHERE issue_id = $1 UNION ALL SELECT reviewer_id, 1 FROM issue_reviewers \
             WHERE issue_id = $1 AND has_reviewed = 1) AS taking_part \
             GROUP BY account_id ORDER BY min(sequence), account_id LIMIT $2";
        let ids: Vec<AccountId> = self
            .db
            .fetch_all(sql!(select, issue.id, PARTICIPANTS))
            .await?;
        Ok(self.accounts(ids.clone()).await?.existing(&ids))
    }
}

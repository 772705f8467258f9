//! Delivering a notice to its audience, one batch of accounts at a time.

use std::collections::BTreeSet;

use domain::{AccountId, DbError, Repository, TeamId};
use platform_db::{Batch, Db, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, Issue, IssueChanged, Topic, Tracker};

use crate::cleanup::DeleteOfIssue;
use crate::limits::RECIPIENTS;
use crate::mail::{self, MailLevel, SendMail};
use crate::notice::{Action, Audience, Followers, Notice, Reason, notice_of};

/// The job that notifies the next accounts of an audience, in the order of their ids.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Deliver {
    notice: Notice,
    audience: Audience,
    after: Option<AccountId>,
}

impl Job for Deliver {
    const NAME: &'static str = "notifications.deliver";

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.notice.entry, self.after?))
    }
}

/// An account that may be notified, and its part in the issue.
#[derive(Debug, Deserialize)]
pub(crate) struct Recipient {
    id: AccountId,
    is_subscriber: bool,
    is_assignee: bool,
    is_in_team: bool,
    /// Whether an earlier run of the job has notified it.
    is_notified: bool,
    mail: Option<MailLevel>,
}

impl Recipient {
    pub(crate) fn wants_mail(&self, reason: Reason) -> bool {
        match self.mail.unwrap_or_default() {
            MailLevel::All => true,
            MailLevel::Participating => reason != Reason::Watching,
            MailLevel::None => false,
        }
    }
}

/// The members of the team `$1` and of the teams below it, as `m`.
const TEAM_MEMBERS: &str =
    "team_ancestors t JOIN team_members m ON m.team_id = t.team_id WHERE t.ancestor_id = $1";

/// Returns those of some accounts that may be notified: not the actor, and none that is disabled,
/// has unsubscribed, has blocked the actor or cannot read the issue.
pub(crate) async fn eligible(
    tracker: &Tracker,
    (repository, issue): (&Repository, &Issue),
    notice: &Notice,
    team: Option<TeamId>,
    accounts: &[AccountId],
) -> Result<Vec<Recipient>, DbError> {
    let mut readers = tracker
        .readers_among(repository, issue.kind(), accounts)
        .await?;
    // The actor of a stopped merge is the account that asked for the merge, not its cause.
    readers.retain(|id| {
        *id != notice.actor
            || notice.action == Action::MergeStopped
            || notice.action.is_for_author()
    });
    if readers.is_empty() {
        return Ok(Vec::new());
    }
    let select = format!(
        "SELECT u.id, coalesce(s.is_subscribed, 0) AS is_subscriber, o.mail, \
         (SELECT count(*) FROM issue_assignees a WHERE a.issue_id = $2 AND a.account_id = u.id) AS is_assignee, \
         CASE WHEN EXISTS (SELECT 1 FROM {TEAM_MEMBERS} AND m.account_id = u.id) THEN 1 ELSE 0 END AS is_in_team, \
         (SELECT count(*) FROM notifications n WHERE n.issue_id = $2 AND n.account_id = u.id AND n.entry_id = $3) AS is_notified \
         FROM users u LEFT JOIN issue_subscriptions s ON s.issue_id = $2 AND s.account_id = u.id \
         LEFT JOIN notification_settings o ON o.account_id = u.id \
         WHERE u.is_active = 1 AND coalesce(s.is_subscribed, 1) = 1 \
         AND NOT EXISTS (SELECT 1 FROM blocks b WHERE b.account_id = u.id AND b.target_id = $4)"
    );
    let select = sql!(
        select,
        team.unwrap_or(TeamId(0)),
        issue.id,
        notice.entry,
        notice.actor
    );
    tracker
        .db
        .fetch_all(SqlBuilder::new(select).push_in("AND u.id", readers).build())
        .await
}

/// Returns the statements that follow a change, among them the first batch of its notifications.
pub(crate) async fn on_change(tracker: Tracker, event: IssueChanged) -> Result<Batch, JobError> {
    let mut batch = crate::clearing::on_change(&tracker.db, &event).await?;
    if matches!(event.change, Change::Deleted { .. }) {
        DeleteOfIssue(event.issue).enqueue(&tracker.db, &mut batch)?;
    } else if let Some((notice, audience)) = notice_of(event) {
        let first = Deliver {
            notice,
            audience,
            after: None,
        };
        batch.append(statements(&tracker, first).await?);
    }
    Ok(batch)
}

/// Loads the subject of a notice, unless it was deleted.
pub(crate) async fn subject(
    tracker: &Tracker,
    notice: &Notice,
) -> Result<Option<(Repository, Issue)>, DbError> {
    let repository = tracker.state.forge.repositories.by_key(notice.repository);
    let (repository, issue) = tokio::try_join!(repository, tracker.issue_by_id(notice.issue))?;
    let issue = issue.filter(|it| Some(it.repository_id) == repository.as_ref().map(|it| it.key));
    Ok(repository.zip(issue))
}

pub(crate) async fn deliver(tracker: Tracker, job: Deliver) -> Result<Progress, JobError> {
    let batch = statements(&tracker, job).await?;
    if !batch.is_empty() {
        tracker.db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

/// Returns the statements that notify one batch of accounts, and enqueue its mails and the next batch.
async fn statements(tracker: &Tracker, job: Deliver) -> Result<Batch, JobError> {
    let (db, notice) = (&tracker.db, job.notice);
    if notice.action == Action::Pushed && follows_restack(db, &notice).await? {
        return Ok(Batch::new());
    }
    let Some((repository, issue)) = subject(tracker, &notice).await? else {
        return Ok(Batch::new());
    };
    let accounts = job.next_accounts(tracker, &repository, &issue).await?;
    let recipients = eligible(
        tracker,
        (&repository, &issue),
        &notice,
        job.audience.team,
        &accounts,
    );
    let (mut batch, mut notified) = (Batch::new(), Vec::new());
    for recipient in recipients.await?.iter().filter(|it| !it.is_notified) {
        let (account, reason) = (recipient.id, job.reason(recipient, &issue));
        if reason == Reason::Watching && job.audience.followers != Followers::All {
            continue;
        }
        batch.push(notify(db, &notice, account, reason));
        notified.push(Topic::Inbox(account));
        if mail::is_enabled(&tracker.state) && recipient.wants_mail(reason) {
            SendMail {
                notice,
                account,
                reason,
            }
            .enqueue(db, &mut batch)?;
        }
    }
    if issue.is_closed && !notified.is_empty() {
        let update = "UPDATE notifications SET status = 'read' WHERE issue_id = $1 AND status = 'unread' AND reason = $2";
        batch.push(sql!(update, issue.id, Reason::ReviewRequested));
    }
    if accounts.len() == RECIPIENTS as usize {
        let after = accounts.last().copied();
        Deliver { after, ..job }.enqueue(db, &mut batch)?;
    }
    Topic::touch_all(db, &mut batch, notified);
    Ok(batch)
}

impl Deliver {
    /// Merges the next accounts of each part of the audience.
    async fn next_accounts(
        &self,
        tracker: &Tracker,
        repository: &Repository,
        issue: &Issue,
    ) -> Result<Vec<AccountId>, DbError> {
        let (audience, after) = (&self.audience, self.after.unwrap_or(AccountId(0)));
        let named = audience
            .mentioned
            .iter()
            .chain(&audience.account)
            .copied()
            .chain(
                self.notice
                    .action
                    .is_for_author()
                    .then_some(issue.author_id),
            );
        let mut accounts: BTreeSet<_> = named.filter(|id| *id > after).collect();
        if let Some(team) = audience.team {
            let members = format!(
                "SELECT DISTINCT m.account_id FROM {TEAM_MEMBERS} AND m.account_id > $2 ORDER BY m.account_id LIMIT $3"
            );
            let members = sql!(members, team, after, RECIPIENTS);
            accounts.extend(tracker.db.fetch_all::<AccountId>(members).await?);
        }
        if audience.followers != Followers::Nobody {
            accounts.extend(
                tracker
                    .recipients(repository, issue, self.after, RECIPIENTS)
                    .await?,
            );
        }
        Ok(accounts.into_iter().take(RECIPIENTS as usize).collect())
    }

    fn reason(&self, recipient: &Recipient, issue: &Issue) -> Reason {
        let is_named = self.audience.account == Some(recipient.id) || recipient.is_in_team;
        match self.notice.action {
            _ if self.audience.mentioned.contains(&recipient.id) => Reason::Mentioned,
            Action::ReviewRequested if is_named => Reason::ReviewRequested,
            Action::Assigned if is_named => Reason::Assigned,
            _ if recipient.is_assignee => Reason::Assigned,
            _ if recipient.id == issue.author_id => Reason::Author,
            _ if recipient.is_subscriber || is_named => Reason::Subscribed,
            _ => Reason::Watching,
        }
    }
}

/// Returns the statement that makes an account's notification unread. A pinned one stays pinned, and
/// an unread one keeps its strongest reason. Notices arrive in any order.
fn notify(db: &Db, notice: &Notice, account: AccountId, reason: Reason) -> Statement {
    sql!(
        "INSERT INTO notifications (id, account_id, issue_id, repository_id, status, reason, entry_id, comment_id, updated, action, actor_id) \
         VALUES ($1, $2, $3, $4, 'unread', $5, $6, $7, $8, $9, $10) ON CONFLICT (issue_id, account_id) DO UPDATE SET \
         status = CASE notifications.status WHEN 'pinned' THEN 'pinned' ELSE 'unread' END, \
         reason = CASE WHEN notifications.status = 'unread' AND notifications.reason > excluded.reason AND notifications.reason <> $11 \
         THEN notifications.reason ELSE excluded.reason END, \
         entry_id = excluded.entry_id, \
         action = CASE WHEN notifications.updated > excluded.updated THEN notifications.action ELSE excluded.action END, \
         actor_id = CASE WHEN notifications.updated > excluded.updated THEN notifications.actor_id ELSE excluded.actor_id END, \
         comment_id = CASE WHEN notifications.updated > excluded.updated \
         THEN coalesce(notifications.comment_id, excluded.comment_id) \
         ELSE coalesce(excluded.comment_id, notifications.comment_id) END, \
         updated = CASE WHEN notifications.updated > excluded.updated THEN notifications.updated ELSE excluded.updated END",
        db.new_id(),
        account,
        notice.issue,
        notice.repository,
        reason,
        notice.entry,
        notice.comment,
        notice.time,
        serde_json::json!(notice.action).as_str(),
        notice.actor,
        Reason::RunFailed
    )
}

/// Returns whether a push is the server's own rebase, of which only the author needs to hear.
async fn follows_restack(db: &Db, notice: &Notice) -> Result<bool, DbError> {
    let select = "SELECT t.change FROM issue_timeline t WHERE t.issue_id = $1 AND t.sequence < \
        (SELECT e.sequence FROM issue_timeline e WHERE e.id = $2) ORDER BY t.sequence DESC LIMIT 1";
    let before: Option<String> = db
        .fetch_optional(sql!(select, notice.issue, notice.entry))
        .await?;
    Ok(matches!(
        before.map(|it| serde_json::from_str(&it)),
        Some(Ok(Change::Restacked { .. }))
    ))
}

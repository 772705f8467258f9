//! Notifies the administrators of a repository, and the writers who watch it, of severe new findings.
//!
//! An account has one such notification per repository, and gets one mail for all repositories together.

use domain::permissions::{ACCESS_IN_EFFECT, AccessLevel, Rights};
use domain::{AccountId, DbError, Page, Repository, RepositoryKey, Slice, Unit, User, Viewer};
use platform_db::{Batch, Db, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_outbound::Mail;
use review_findings::FindingsOpened;
use runtime::Timestamp;
use scan_core::Severity;
use serde::{Deserialize, Serialize};
use tracker_core::{Topic, Tracker};

use crate::inbox::{Filter, Inbox, Notification, Status};
use crate::limits::{
    DIGEST_DELAY, DIGEST_INTERVAL, DIGEST_REPOSITORIES, RECIPIENTS, UNREAD_ALERTS,
};
use crate::mail::{self, MailLevel};
use crate::notice::Reason;
use crate::pages::{INBOX, SETTINGS};

const UPSERT: &str = "INSERT INTO notifications (id, account_id, issue_id, repository_id, status, reason, entry_id, \
    updated, title, is_mail_due) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) \
    ON CONFLICT (issue_id, account_id) DO UPDATE SET \
    status = CASE notifications.status WHEN 'read' THEN excluded.status ELSE notifications.status END, \
    entry_id = excluded.entry_id, updated = excluded.updated, title = excluded.title, \
    is_mail_due = excluded.is_mail_due";

pub(crate) fn register_jobs(tracker: &Tracker, registry: &mut Registry) {
    registry.subscribe("notifications", tracker.clone(), notify);
    if mail::is_enabled(&tracker.state) {
        registry.register(tracker.clone(), send_digest);
    }
}

/// The job that sends an account one mail about all its new findings.
#[derive(Debug, Serialize, Deserialize)]
struct SendDigest {
    account: AccountId,
}

impl Job for SendDigest {
    const NAME: &'static str = "notifications.findings_mail";
    const IS_OUTBOUND: bool = true;

    fn dedup_key(&self) -> Option<String> {
        Some(self.account.to_string())
    }
}

/// Returns the value of `issue_id`. It is below those of runs, whose ids have 53 bits.
fn thread_key(repository: RepositoryKey) -> i64 {
    -(1_i64 << 53) - repository.0
}

/// Returns the next accounts that have not been notified, each with its number of recent unread alerts.
async fn recipients(
    db: &Db,
    repository: &Repository,
    event: &FindingsOpened,
) -> Result<Vec<(AccountId, u64)>, DbError> {
    let select = format!(
        "SELECT u.id, (SELECT count(*) FROM notifications n WHERE n.account_id = u.id AND n.status = 'unread' \
         AND n.updated > $5 AND n.reason = $6 AND n.issue_id <> $3) AS unread FROM users u \
         WHERE u.id IN (SELECT CAST($2 AS BIGINT) UNION SELECT a.account_id FROM access a WHERE a.owner_id = $2 \
         AND a.repository_id IN (0, $1) AND {ACCESS_IN_EFFECT} AND ((a.rights & $7) = $7 \
         OR ((a.rights & $8) <> 0 AND EXISTS (SELECT 1 FROM watches w WHERE w.repository_id = $1 \
         AND w.account_id = a.account_id)))) \
         AND u.is_active = 1 AND u.is_deleted = 0 AND u.is_organization = 0 AND u.service_of IS NULL \
         AND NOT EXISTS (SELECT 1 FROM notifications n WHERE n.issue_id = $3 AND n.account_id = u.id \
         AND n.entry_id >= $4) LIMIT $9"
    );
    let since = db
        .now()
        .millis()
        .saturating_sub(DIGEST_INTERVAL.as_secs() * 1000);
    db.fetch_all(sql!(
        select,
        repository.key,
        repository.owner.id,
        thread_key(repository.key),
        event.number,
        since,
        Reason::SecurityAlert,
        Rights::of(AccessLevel::Admin),
        Rights::to_write(Unit::Code),
        RECIPIENTS
    ))
    .await
}

async fn notify(tracker: Tracker, event: FindingsOpened) -> Result<Progress, JobError> {
    let (db, key) = (&tracker.db, event.repository);
    let has_mail = mail::is_enabled(&tracker.state);
    let repository = tracker.state.forge.repositories.by_key(key).await?;
    let repository = repository.filter(|it| it.archived.is_none());
    let first = Slice {
        limit: 1,
        offset: 0,
    };
    let new = event.load(db, Severity::High, first).await?;
    let (Some(repository), Some(worst)) = (repository, new.items.first()) else {
        return Ok(Progress::Done);
    };
    let name = worst.title.replace(char::is_control, " ");
    let title = match new.total.saturating_sub(1) {
        0 => format!("New {} finding: {name}", worst.severity),
        more => format!("New {} finding, and {more} more: {name}", worst.severity),
    };
    let (accounts, mut batch) = (recipients(db, &repository, &event).await?, Batch::new());
    for &(account, unread) in &accounts {
        let status = if unread < UNREAD_ALERTS {
            Status::Unread
        } else {
            Status::Read
        };
        let note = match unread + 1 {
            UNREAD_ALERTS => " (further alerts of this hour are under Read)",
            _ => "",
        };
        batch.push(sql!(
            UPSERT,
            db.new_id(),
            account,
            thread_key(key),
            key,
            status,
            Reason::SecurityAlert,
            event.number,
            db.now(),
            format!("{title}{note}"),
            has_mail
        ));
        if has_mail {
            SendDigest { account }.enqueue_after(db, &mut batch, DIGEST_DELAY)?;
        }
    }
    if !accounts.is_empty() {
        Topic::touch_all(db, &mut batch, accounts.iter().map(|it| Topic::Inbox(it.0)));
        db.execute(batch).await?;
    }
    Ok(Progress::more_if(accounts.len() == RECIPIENTS as usize))
}

fn compose(user: &User, due: &Page<(Notification, Repository)>, url: &str) -> Option<Mail> {
    let (newest, repository) = due.items.first()?;
    let entries = due.items.iter().map(|(it, repository)| {
        format!(
            "{}: {}\n{url}{}",
            repository.full_name(),
            it.title,
            it.path(repository)
        )
    });
    let mut entries = Vec::from_iter(entries);
    if let more @ 1.. = due.total.saturating_sub(entries.len() as u64) {
        entries.push(format!("And {more} more: {url}{INBOX}"));
    }
    let (entries, (.., because)) = (entries.join("\n\n"), Reason::SecurityAlert.texts());
    Some(Mail {
        to: user.email.clone(),
        subject: match due.total {
            1 => format!("[{}] {}", repository.full_name(), newest.title),
            count => format!("New security findings in {count} repositories"),
        },
        body: format!(
            "{entries}\n\n-- \nYou get this mail because {because}. Replies are not read.\n\
             Choose which mail you get: {url}{SETTINGS}\n"
        ),
        id: Some(format!(
            "findings.{}.{}",
            newest.id,
            newest.updated.millis()
        )),
        in_reply_to: None,
        unsubscribe_url: None,
    })
}

async fn send_digest(tracker: Tracker, job: SendDigest) -> Result<Progress, JobError> {
    let (state, db, account, now) = (&tracker.state, &tracker.db, job.account, tracker.db.now());
    let last = "SELECT coalesce(max(mailed_at), 0) FROM notifications WHERE account_id = $1";
    let last: Timestamp = db.fetch_one(sql!(last, account)).await?;
    if now < last.plus(DIGEST_INTERVAL) {
        let mut batch = Batch::new();
        job.enqueue_after(db, &mut batch, last.plus(DIGEST_INTERVAL).since(now))?;
        db.execute(batch).await?;
        return Ok(Progress::Done);
    }
    let user = state
        .forge
        .accounts
        .by_id(account, ReadPoint::Linearizable)
        .await?;
    if let Some(url) = &state.site().link_url
        && let Some(user) = user.filter(|it| it.is_active && it.is_email_verified)
        && MailLevel::of(db, account).await? == MailLevel::All
    {
        let viewer = &Viewer::with_password(user.clone());
        let inbox = Inbox {
            state,
            viewer,
            account,
            includes_runs: false,
        };
        let mut filter = Filter {
            is_mail_due: true,
            ..Filter::default()
        };
        filter.updated.before = Some(now);
        let slice = Slice {
            limit: DIGEST_REPOSITORIES,
            offset: 0,
        };
        if let Some(mail) = compose(&user, &inbox.list(&filter, slice).await?, url) {
            mail::submit(state, &mail).await?;
        }
    }
    let sent = "UPDATE notifications SET is_mail_due = 0, mailed_at = $2 \
                WHERE account_id = $1 AND is_mail_due = 1 AND updated <= $2";
    db.execute(sql!(sent, account, now)).await?;
    Ok(Progress::Done)
}

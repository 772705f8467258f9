//! Tells a repository's watchers of its releases. Each has one row for the latest.

use domain::permissions::Viewer;
use domain::{AccountId, Action, DbError, Repository, RepositoryKey, Unit, User};
use frontend_releases::{ReleaseAction, ReleaseChanged};
use platform_db::{Batch, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_outbound::Mail;
use serde::{Deserialize, Serialize};
use tracker_core::Topic;
use tracker_core::Tracker;

use crate::limits::RECIPIENTS;
use crate::mail::{self, MailLevel};
use crate::notice::Reason;
use crate::pages::SETTINGS;

pub(crate) fn register_jobs(tracker: &Tracker, registry: &mut Registry) {
    registry.subscribe("notifications", tracker.clone(), on_change);
    registry.register(tracker.clone(), announce);
    if mail::is_enabled(&tracker.state) {
        registry.register(tracker.clone(), send_mail);
    }
}

/// Notifies the next watchers after an account.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Announce {
    repository: RepositoryKey,
    release: i64,
    actor: Option<AccountId>,
    after: AccountId,
}

impl Job for Announce {
    const NAME: &'static str = "notifications.release";
}

#[derive(Debug, Serialize, Deserialize)]
struct SendReleaseMail(Announce, AccountId);

impl Job for SendReleaseMail {
    const NAME: &'static str = "notifications.release_mail";
    const IS_OUTBOUND: bool = true;
}

#[derive(Deserialize)]
struct Published {
    tag: String,
    title: String,
    notes: String,
}

/// Returns the value of `issue_id`, below those of runs and alerts.
fn thread_key(repository: RepositoryKey) -> i64 {
    i64::MIN / 2 - repository.0
}

pub(crate) fn path(repository: &Repository, tag: &str) -> String {
    format!(
        "/{}/releases/tag/{}",
        repository.full_name(),
        frontend_core::request::encode_path(tag)
    )
}

impl Announce {
    async fn published(&self, tracker: &Tracker) -> Result<Option<Published>, DbError> {
        let select = "SELECT tag, coalesce(nullif(title, ''), tag) AS title, notes FROM releases WHERE id = $1 AND is_draft = 0";
        tracker.db.fetch_optional(sql!(select, self.release)).await
    }

    async fn reader(
        &self,
        tracker: &Tracker,
        account: AccountId,
    ) -> Result<Option<(User, Repository)>, DbError> {
        let forge = &tracker.state.forge;
        let user = forge
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let viewer = user
            .clone()
            .map_or(Viewer::Anonymous, Viewer::with_password);
        Ok(user.zip(
            forge
                .repositories
                .by_key_as(&viewer, self.repository)
                .await?
                .filter(|it| it.allows(&viewer, Action::Read, Unit::Releases)),
        ))
    }
}

async fn on_change(tracker: Tracker, event: ReleaseChanged) -> Result<Progress, JobError> {
    let job = Announce {
        repository: event.repository,
        release: event.release_id(),
        actor: event.actor,
        after: AccountId(0),
    };
    match event.action {
        ReleaseAction::Published => announce(tracker, job).await,
        _ if job.published(&tracker).await?.is_some() => Ok(Progress::Done),
        _ => {
            crate::cleanup::delete_some(
                &tracker.db,
                &format!("issue_id = $1 AND entry_id = {}", job.release),
                thread_key(job.repository),
            )
            .await
        }
    }
}

async fn announce(tracker: Tracker, job: Announce) -> Result<Progress, JobError> {
    let (db, key, mut batch) = (&tracker.db, thread_key(job.repository), Batch::new());
    let Some(release) = job.published(&tracker).await? else {
        return Ok(Progress::Done);
    };
    let select = "SELECT w.account_id FROM watches w WHERE w.repository_id = $1 AND w.account_id > $2 AND NOT EXISTS (SELECT 1 \
        FROM notifications n WHERE n.issue_id = $3 AND n.account_id = w.account_id AND n.entry_id = $4) ORDER BY w.account_id LIMIT $5";
    let watchers: Vec<AccountId> = db
        .fetch_all(sql!(
            select,
            job.repository,
            job.after,
            key,
            job.release,
            RECIPIENTS
        ))
        .await?;
    let upsert = "INSERT INTO notifications (id, account_id, issue_id, repository_id, status, reason, entry_id, updated, title, \
        subject, actor_id) VALUES ($1, $2, $3, $4, 'unread', $5, $6, $7, $8, $9, $10) ON CONFLICT (issue_id, account_id) DO UPDATE \
        SET status = CASE notifications.status WHEN 'pinned' THEN 'pinned' ELSE 'unread' END, entry_id = $6, updated = $7, title = $8, subject = $9, actor_id = $10";
    let mut notified = Vec::new();
    for &account in &watchers {
        if Some(account) != job.actor && job.reader(&tracker, account).await?.is_some() {
            batch.push(sql!(
                upsert,
                db.new_id(),
                account,
                key,
                job.repository,
                Reason::Release,
                job.release,
                db.now(),
                release.title,
                release.tag,
                job.actor
            ));
            notified.push(Topic::Inbox(account));
            if mail::is_enabled(&tracker.state) {
                SendReleaseMail(job, account).enqueue(db, &mut batch)?;
            }
        }
    }
    if let Some(&after) = watchers.get(RECIPIENTS as usize - 1) {
        Announce { after, ..job }.enqueue(db, &mut batch)?;
    }
    Topic::touch_all(db, &mut batch, notified);
    if !batch.is_empty() {
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

async fn send_mail(
    tracker: Tracker,
    SendReleaseMail(job, account): SendReleaseMail,
) -> Result<Progress, JobError> {
    if let Some(url) = &tracker.state.site().link_url
        && let Some(Published { tag, title, notes }) = job.published(&tracker).await?
        && let Some((user, repository)) = job.reader(&tracker, account).await?
        && user.is_email_verified
        && MailLevel::of(&tracker.db, account).await? == MailLevel::All
    {
        let (path, (.., because)) = (path(&repository, &tag), Reason::Release.texts());
        let body = format!(
            "{title} was released.\n\n{notes}\n\n-- \nView it: {url}{path}\n\
            You get this mail because {because}. Replies are not read.\nChoose which mail you get: {url}{SETTINGS}\n"
        );
        let mail = Mail {
            to: user.email,
            subject: format!("[{}] Release {title}", repository.full_name()),
            body,
            id: Some(format!("release.{}", job.release)),
            in_reply_to: None,
            unsubscribe_url: None,
        };
        mail::submit(&tracker.state, &mail).await?;
    }
    Ok(Progress::Done)
}

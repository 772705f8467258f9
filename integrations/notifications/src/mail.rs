//! Notifications by mail. A job holds only ids; the text is read when the mail is sent.

use domain::{AccountId, DbError, Repository};
use frontend_core::AppState;
use frontend_core::signed_token::{Purpose, SigningKey};
use platform_db::{Db, ReadPoint, sql, text_enum};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::Mail;
use serde::{Deserialize, Serialize};
use tracker_core::{Issue, IssueId, Tracker};

use crate::delivery::{eligible, subject};
use crate::limits::LINK_LIFETIME;
use crate::notice::{Action, Notice, Reason};
use crate::pages::{SETTINGS, UNSUBSCRIBE};

/// The purpose of the tokens in unsubscribe links. Their payload is an [`Unsubscribe`].
pub(crate) const LINKS: Purpose = Purpose::Module("DevFlow Code 2026-12-26 unsubscribe links");

pub(crate) type Unsubscribe = (AccountId, IssueId);

text_enum! {
    /// The notifications that an account also gets by mail.
    #[derive(Default)]
    pub(crate) enum MailLevel {
        #[default]
        All = "all",
        /// All but those that come only from watching a repository.
        Participating = "participating",
        None = "none",
    }
}

impl MailLevel {
    pub(crate) async fn of(db: &Db, account: AccountId) -> Result<Self, DbError> {
        let select = sql!(
            "SELECT mail FROM notification_settings WHERE account_id = $1",
            account
        );
        Ok(db.fetch_optional(select).await?.unwrap_or_default())
    }

    pub(crate) async fn store(self, db: &Db, account: AccountId) -> Result<(), DbError> {
        let upsert = "INSERT INTO notification_settings (account_id, mail) VALUES ($1, $2) \
             ON CONFLICT (account_id) DO UPDATE SET mail = excluded.mail";
        db.execute(sql!(upsert, account, self)).await.map(drop)
    }
}

/// Returns whether this frontend can send mail.
pub(crate) fn is_enabled(state: &AppState) -> bool {
    state.site().mailer.is_some() && state.site().link_url.is_some()
}

/// The job that sends one notice to one account.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SendMail {
    pub(crate) notice: Notice,
    pub(crate) account: AccountId,
    pub(crate) reason: Reason,
}

impl Job for SendMail {
    const NAME: &'static str = "notifications.mail";
    const IS_OUTBOUND: bool = true;

    fn dedup_key(&self) -> Option<String> {
        Some(format!("{}/{}", self.notice.entry, self.account))
    }
}

pub(crate) async fn send(tracker: Tracker, job: SendMail) -> Result<Progress, JobError> {
    if let Some(url) = &tracker.state.site().link_url
        && let Some(mail) = compose(&tracker, &job, url).await?
    {
        submit(&tracker.state, &mail).await?;
    }
    Ok(Progress::Done)
}

/// Passes a mail to the mail server. Fails only if a retry may help.
pub(crate) async fn submit(state: &AppState, mail: &Mail) -> Result<(), JobError> {
    if let Some(mailer) = &state.site().mailer {
        match mailer.send(&state.runtime, mail).await {
            Err(error) if error.is_undeliverable() => {
                tracing::warn!(%error, "dropping a mail that cannot be delivered");
            }
            sent => sent?,
        }
    }
    Ok(())
}

/// Writes the mail, unless its subject is gone or the account must no longer get it.
async fn compose(tracker: &Tracker, job: &SendMail, url: &str) -> Result<Option<Mail>, DbError> {
    let (state, notice) = (&tracker.state, &job.notice);
    let user = state
        .forge
        .accounts
        .by_id(job.account, ReadPoint::Linearizable)
        .await?;
    let user = user.filter(|user| user.is_email_verified);
    let Some((user, (repository, issue))) = user.zip(subject(tracker, notice).await?) else {
        return Ok(None);
    };
    let recipient = eligible(tracker, (&repository, &issue), notice, None, &[user.id]).await?;
    if !recipient.iter().any(|it| it.wants_mail(job.reason)) {
        return Ok(None);
    }
    let Some((text, path)) = quote(tracker, notice, &repository, &issue).await? else {
        return Ok(None);
    };
    let actor = tracker
        .accounts([notice.actor])
        .await?
        .get(notice.actor)
        .name;
    let payload: Unsubscribe = (user.id, issue.id);
    let code = SigningKey::of(state, LINKS)
        .await?
        .sign(&payload, tracker.db.now().plus(LINK_LIFETIME));
    let unsubscribe_url = format!("{url}{UNSUBSCRIBE}?code={code}");
    let (name, number) = (repository.full_name(), issue.number);
    let summary = summary(notice.action, &actor, &format!("{name}#{number}"));
    let text = if text.trim().is_empty() {
        String::new()
    } else {
        format!("{}\n\n", text.trim_end())
    };
    let (.., because) = job.reason.texts();
    let (thread, is_first) = (
        format!("issue.{}", issue.id),
        notice.action == Action::Opened,
    );
    let (prefix, kind) = (
        if is_first { "" } else { "Re: " },
        if issue.is_pull { "PR" } else { "Issue" },
    );
    Ok(Some(Mail {
        to: user.email,
        subject: format!("{prefix}[{name}] {} ({kind} #{number})", issue.title),
        body: format!(
            "{summary}\n\n{text}-- \nView it: {url}{path}\nYou get this mail because {because}. Replies are not read.\n\
             Unsubscribe from this thread: {unsubscribe_url}\nChoose which mail you get: {url}{SETTINGS}\n"
        ),
        // The ids are stable, so that mail programs drop a mail that a retry sends twice.
        id: Some(if is_first {
            thread.clone()
        } else {
            format!("{thread}.{}", notice.entry)
        }),
        in_reply_to: (!is_first).then_some(thread),
        unsubscribe_url: Some(unsubscribe_url),
    }))
}

/// Returns the present text that a notice is about and its path, unless it is a deleted comment.
async fn quote(
    tracker: &Tracker,
    notice: &Notice,
    repository: &Repository,
    issue: &Issue,
) -> Result<Option<(String, String)>, DbError> {
    if let Some(id) = notice.comment {
        let comment = tracker.comment_by_id(id).await?;
        return Ok(comment.map(|it| (it.body.clone(), it.path(repository))));
    }
    if let Some(review) = notice.review {
        return Ok(Some((
            crate::review_text::of(&tracker.db, review).await?,
            issue.path(repository),
        )));
    }
    let text = match notice.action {
        Action::Opened | Action::Mentioned | Action::Assigned | Action::ReviewRequested => {
            issue.body.clone()
        }
        _ => String::new(),
    };
    Ok(Some((text, issue.path(repository))))
}

fn summary(action: Action, actor: &str, issue: &str) -> String {
    let verb = match action {
        Action::Opened => "opened",
        Action::Commented => "commented on",
        Action::Mentioned => "mentioned you in",
        Action::Assigned => "assigned you to",
        Action::Closed => "closed",
        Action::Reopened => "reopened",
        Action::Pushed => "pushed to",
        Action::Ready => return format!("@{actor} marked {issue} as ready for review."),
        Action::ReviewRequested => "requested your review of",
        Action::Approved => "approved",
        Action::ChangesRequested => "requested changes to",
        Action::Reviewed => "reviewed",
        Action::ReviewDismissed => "dismissed your review of",
        Action::Merged => "merged",
        Action::Restacked => {
            return format!(
                "The branch of {issue} was rebased. Before you push, run `git pull --rebase` on it."
            );
        }
        Action::RestackStopped => {
            return format!(
                "{issue} could not follow the pull request below it; its page says what to do."
            );
        }
        Action::MergeStopped => {
            return format!("{issue} will not be merged automatically; its page gives the cause.");
        }
    };
    format!("@{actor} {verb} {issue}.")
}

//! Mail to all site administrators, about something that fails or works again.

use std::sync::Arc;

use domain::AccountId;
use platform_db::{Batch, Db, DbError, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_outbound::Mail;
use serde::{Deserialize, Serialize};

use crate::AppState;

/// The most administrators who are mailed.
const MAX_RECIPIENTS: u32 = 200;

/// The job that mails one administrator.
#[derive(Serialize, Deserialize)]
struct AdminMail {
    account: AccountId,
    subject: String,
    text: String,
    path: String,
}

impl Job for AdminMail {
    const NAME: &'static str = "admin.mail";
    const IS_OUTBOUND: bool = true;
    const RUNS_WHILE_READ_ONLY: bool = true;
}

/// Adds the jobs that mail all administrators to a batch. `path` is the page with the details.
#[boxed::future]
pub async fn mail_administrators(
    db: &Db,
    batch: &mut Batch,
    subject: &str,
    text: &str,
    path: &str,
) -> Result<(), DbError> {
    let select = "SELECT id FROM users WHERE is_admin = 1 AND is_active = 1 ORDER BY id LIMIT $1";
    let administrators: Vec<AccountId> = db.fetch_all(sql!(select, MAX_RECIPIENTS)).await?;
    for account in administrators {
        let mail = AdminMail {
            account,
            subject: subject.to_owned(),
            text: text.to_owned(),
            path: path.to_owned(),
        };
        mail.enqueue(db, batch)?;
    }
    Ok(())
}

/// Registers the job that sends these mails.
pub fn register_job(state: &Arc<AppState>, registry: &mut Registry) {
    registry.register(Arc::clone(state), send);
}

async fn send(state: Arc<AppState>, job: AdminMail) -> Result<Progress, JobError> {
    let accounts = &state.forge.accounts;
    let user = accounts.by_id(job.account, ReadPoint::Linearizable).await?;
    let user = user.filter(|it| it.is_admin && it.is_active && it.is_email_verified);
    let (mailer, url) = (state.site().mailer.clone(), state.site().link_url.clone());
    let Some((user, mailer)) = user.zip(mailer) else {
        return Ok(Progress::Done);
    };
    let (text, path, url) = (job.text, job.path, url.unwrap_or_default());
    let mail = Mail {
        to: user.email.clone(),
        subject: job.subject,
        body: format!("Hello,\n\n{text}\nDetails: {url}{path}\n\n-- \nDevFlow Code, {url}\n"),
        ..Mail::default()
    };
    match mailer.send(&state.runtime, &mail).await {
        Err(error) if error.is_undeliverable() => {
            tracing::warn!(%error, "dropping a mail that cannot be delivered");
        }
        sent => sent?,
    }
    Ok(Progress::Done)
}

//! Notifies the owner of a credential that was revoked because it was published, whatever their mail settings are.

use domain::AccountId;
use domain::published::CredentialRevoked;
use platform_db::{Batch, ReadPoint, sql};
use platform_jobs::{Job, JobError, Progress, Registry};
use platform_outbound::Mail;
use serde::{Deserialize, Serialize};
use tracker_core::{Topic, Tracker};

use crate::inbox::Status;
use crate::limits::RECIPIENTS;
use crate::mail;
use crate::notice::Reason;

/// Its `subject`, the path of a page, tells it from an alert about findings.
const INSERT: &str = "INSERT INTO notifications (id, account_id, issue_id, repository_id, status, reason, entry_id, \
    updated, title, subject) SELECT $1, $2, $3, id, $5, $6, 0, $7, $8, $9 FROM repositories WHERE id = $4 \
    ON CONFLICT (issue_id, account_id) DO NOTHING";

pub(crate) fn register_jobs(tracker: &Tracker, registry: &mut Registry) {
    registry.subscribe("notifications", tracker.clone(), notify);
    if mail::is_enabled(&tracker.state) {
        registry.register(tracker.clone(), send);
    }
}

#[derive(Debug, Serialize, Deserialize)]
struct SendRevocation {
    account: AccountId,
    event: CredentialRevoked,
}

impl Job for SendRevocation {
    const NAME: &'static str = "notifications.credential_mail";
    const IS_OUTBOUND: bool = true;
}

/// Returns the value of `issue_id`. It lies between those of findings and of releases.
fn thread_key(event: &CredentialRevoked) -> i64 {
    -(1_i64 << 56) - event.id
}

/// Notifies a user, the owners of an organisation, or for the site its administrators.
async fn notify(tracker: Tracker, event: CredentialRevoked) -> Result<Progress, JobError> {
    let db = &tracker.db;
    let select =
        "SELECT id FROM users WHERE is_active = 1 AND is_deleted = 0 AND is_organization = 0 AND";
    let query = match event.owner {
        None => sql!(
            format!("{select} is_admin = 1 ORDER BY id LIMIT $1"),
            RECIPIENTS
        ),
        Some(owner) => {
            let ids = "SELECT CAST($2 AS BIGINT) UNION SELECT account_id FROM organization_members \
                       WHERE organization_id = $2 AND role = 'owner'";
            sql!(
                format!("{select} id IN ({ids}) ORDER BY id LIMIT $1"),
                RECIPIENTS,
                owner
            )
        }
    };
    let (accounts, mut batch): (Vec<AccountId>, _) = (db.fetch_all(query).await?, Batch::new());
    let title = format!("Revoked because it was published: {}", event.description)
        .replace(char::is_control, " ");
    for &account in &accounts {
        batch.push(sql!(
            INSERT,
            db.new_id(),
            account,
            thread_key(&event),
            event.repository,
            Status::Unread,
            Reason::SecurityAlert,
            db.now(),
            title,
            event.page
        ));
        if mail::is_enabled(&tracker.state) {
            let event = event.clone();
            SendRevocation { account, event }.enqueue(db, &mut batch)?;
        }
    }
    if !accounts.is_empty() {
        Topic::touch_all(db, &mut batch, accounts.iter().map(|it| Topic::Inbox(*it)));
        db.execute(batch).await?;
    }
    Ok(Progress::Done)
}

async fn send(tracker: Tracker, job: SendRevocation) -> Result<Progress, JobError> {
    let (state, event) = (&tracker.state, job.event);
    let user = state
        .forge
        .accounts
        .by_id(job.account, ReadPoint::Linearizable)
        .await?;
    if let Some(url) = state.site().link_url.clone()
        && let Some(user) = user.filter(|it| it.is_email_verified)
    {
        let mail = Mail {
            to: user.email.clone(),
            subject: "A published credential was revoked".to_owned(),
            body: format!(
                "DevFlow Code revoked {}, because others could read it here:\n\n{url}{}\n\n\
                 Create a new one where it is still needed, and check the audit log for uses that you do not recognise.\n",
                event.description, event.page
            ),
            id: Some(format!("credential.{}.{}", event.id, job.account)),
            ..Mail::default()
        };
        mail::submit(state, &mail).await?;
    }
    Ok(Progress::Done)
}

//! The job that writes and sends mail about accounts.
//!
//! Links are created here, so neither the job's payload nor its error holds one. They begin with the
//! configured public URL.

use std::sync::Arc;
use std::time::Duration;

use domain::accounts::{AccountMail, Invitation, LinkSecret};
use domain::limits::{PASSWORD_RESET_LIFE, VERIFICATION_LIFE};
use domain::organizations::{InvitationFilter, InvitationMail};
use domain::tokens::ExpiryWarning;
use domain::{AccountId, Accounts, DbError, Organizations, Tokens};
use frontend_core::AppState;
use frontend_core::time::rfc3339;
use platform_db::ReadPoint;
use platform_jobs::{Job, JobError, Progress, Registry, Schedule};
use platform_outbound::{Mail, Mailer};
use runtime::Runtime;
use serde::{Deserialize, Serialize};

use crate::limits::EXPIRY_SCAN_INTERVAL;
use crate::pages::paths::{
    FORGOT_PASSWORD, INVITATION, RESET_PASSWORD, VERIFY_EMAIL, service_account,
};
use crate::rate_limit::RateLimits;

/// Returns whether mail is configured.
pub(crate) fn is_available(state: &AppState) -> bool {
    state.site().mailer.is_some()
}

/// Finds the tokens of service accounts that expire soon.
#[derive(Default, Serialize, Deserialize)]
struct ScanExpiry;

impl Job for ScanExpiry {
    const NAME: &'static str = "service_account.scan_expiry";
}

/// Registers the jobs. They read the mail settings when they run, because those can change.
pub(crate) fn register(state: &Arc<AppState>, registry: &mut Registry) {
    registry.schedule(
        Schedule::every(EXPIRY_SCAN_INTERVAL),
        Arc::clone(state),
        |state, ScanExpiry| async move {
            match state.site().mailer.is_some() {
                true => Ok(state.forge.tokens.enqueue_expiry_warnings().await?),
                false => Ok(Progress::Done),
            }
        },
    );
    let context = (Arc::clone(state), Arc::new(RateLimits::new()));
    registry.register(context.clone(), |it, job| async move {
        Sender::new(it)?.warn_of_expiry(job).await
    });
    registry.register(context.clone(), |it, job| async move {
        Sender::new(it)?.invite_member(job).await
    });
    registry.register(
        context,
        |it, job| async move { Sender::new(it)?.run(job).await },
    );
}

#[derive(Clone)]
struct Sender {
    accounts: Accounts,
    tokens: Tokens,
    organizations: Organizations,
    limits: Arc<RateLimits>,
    mailer: Mailer,
    runtime: Runtime,
    url: String,
}

impl Sender {
    fn new((state, limits): (Arc<AppState>, Arc<RateLimits>)) -> Result<Self, &'static str> {
        let site = state.site();
        let (mailer, url) = site
            .mailer
            .clone()
            .zip(site.link_url.clone())
            .ok_or("mail is not set up on this frontend")?;
        Ok(Self {
            accounts: state.forge.accounts.clone(),
            tokens: state.forge.tokens.clone(),
            organizations: state.forge.organizations.clone(),
            limits,
            mailer,
            runtime: state.runtime.clone(),
            url,
        })
    }

    async fn run(self, job: AccountMail) -> Result<Progress, JobError> {
        let mail = match job {
            AccountMail::PasswordReset { email } => self.password_reset(email).await?,
            AccountMail::Verification { account, email } => {
                self.verification(account, email).await?
            }
            AccountMail::Invitation { id } => match self.accounts.issue_invitation(id).await? {
                Some((invitation, secret)) => Some(self.invitation(invitation, &secret).await?),
                None => None,
            },
            AccountMail::Welcome { account } => self.welcome(account).await?,
        };
        self.send(mail).await
    }

    /// Mails an invitation to a verified address. The dashboard also shows those over the rate limit.
    async fn invite_member(self, job: InvitationMail) -> Result<Progress, JobError> {
        let filter = InvitationFilter::default().with_id(job.id);
        let Some(it) = self.organizations.invitation(filter).await? else {
            return Ok(Progress::Done);
        };
        let user = self
            .accounts
            .by_id(it.account_id, ReadPoint::Linearizable)
            .await?;
        let now = self.runtime.clock.monotonic();
        let Some(user) = user
            .filter(|user| user.is_email_verified && self.limits.allows_mail_to(now, &user.email))
        else {
            return Ok(Progress::Done);
        };
        let subject = format!("{} invited you to join {}", it.inviter, it.organization);
        let text = format!(
            "{subject} with the {} role. To accept or decline, sign in as {} and open:\n\n\
             {}/user/settings/organization\n\nThe invitation expires at {}.",
            it.role.as_str(),
            it.invitee,
            self.url,
            rfc3339(it.expires).replace('T', " ").replace('Z', " UTC"),
        );
        let mail = self.mail(user.email.clone(), &subject, &text);
        let sent = self.send(Some(mail)).await;
        sent.inspect_err(|_| self.limits.refund_mail_to(&user.email))
    }

    async fn send(&self, mail: Option<Mail>) -> Result<Progress, JobError> {
        if let Some(mail) = mail {
            match self.mailer.send(&self.runtime, &mail).await {
                Err(error) if error.is_undeliverable() => {
                    tracing::warn!(%error, "dropping a mail that cannot be delivered");
                }
                sent => sent?,
            }
        }
        Ok(Progress::Done)
    }

    async fn warn_of_expiry(self, job: ExpiryWarning) -> Result<Progress, JobError> {
        let mail = self.tokens.expiring(job).await?.map(|token| {
            let text = format!(
                "The token \"{}\" of the service account {} in {} expires at {}. To rotate it, \
                 open:\n\n{}{}",
                token.name,
                token.account,
                token.organization,
                rfc3339(token.expires)
                    .replace('T', " ")
                    .replace('Z', " UTC"),
                self.url,
                service_account(&token.organization, &token.account),
            );
            let subject = format!("A token of {} expires soon", token.account);
            self.mail(token.email, &subject, &text)
        });
        self.send(mail).await
    }

    async fn password_reset(&self, email: String) -> Result<Option<Mail>, DbError> {
        let Some((user, secret)) = self.accounts.issue_password_reset(&email).await? else {
            return Ok(None);
        };
        // The stored spelling: Unicode has distinct addresses that are equal in lower case.
        let addresses = self.accounts.emails(user.id).await?.into_iter();
        let mut addresses = addresses.map(|address| address.email);
        let to = addresses.find(|known| known.to_lowercase() == email.to_lowercase());
        let text = format!(
            "Someone asked to reset the password of the account {}. To choose a new one, open:\n\n\
             {}\n\nThe link works once, for {}. If you did not ask for it, ignore this mail; \
             your password stays the same.",
            user.name,
            self.link(RESET_PASSWORD, &secret),
            hours(PASSWORD_RESET_LIFE),
        );
        Ok(to.map(|to| self.mail(to, "Reset your password", &text)))
    }

    async fn verification(
        &self,
        account: AccountId,
        email: String,
    ) -> Result<Option<Mail>, DbError> {
        let user = self
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        let secret = self.accounts.issue_verification(account, &email).await?;
        Ok(user.zip(secret).map(|(user, secret)| {
            let text = format!(
                "This address was added to the account {0}. To verify it, sign in as {0} and \
                 open:\n\n{1}\n\nThe link works once, for {2}. If the account is not yours, ignore \
                 this mail.",
                user.name,
                self.link(VERIFY_EMAIL, &secret),
                hours(VERIFICATION_LIFE),
            );
            self.mail(email, "Verify your email address", &text)
        }))
    }

    async fn invitation(
        &self,
        invitation: Invitation,
        secret: &LinkSecret,
    ) -> Result<Mail, DbError> {
        let link = format!(
            "{}\n\nThe link works once, until {}. If you did not expect this mail, ignore it.",
            self.link(INVITATION, secret),
            rfc3339(invitation.expires)
                .replace('T', " ")
                .replace('Z', " UTC"),
        );
        let Some(inviter) = &invitation.inviter else {
            let text = match self.accounts.by_verified_email(&invitation.email).await? {
                Some(user) => format!(
                    "Someone tried to sign up with this address, but it already belongs to the \
                     account {}. If you forgot its password, reset it:\n\n{}{FORGOT_PASSWORD}",
                    user.name, self.url,
                ),
                None => format!("To choose your user name and password, open:\n\n{link}"),
            };
            return Ok(self.mail(invitation.email, "Finish signing up", &text));
        };
        let subject = match &invitation.organization {
            Some(organization) => format!("{inviter} invited you to join {organization}"),
            None => format!("{inviter} invited you to DevFlow Code"),
        };
        let text = format!("{subject}. To accept, open:\n\n{link}");
        Ok(self.mail(invitation.email, &subject, &text))
    }

    async fn welcome(&self, account: AccountId) -> Result<Option<Mail>, DbError> {
        let user = self
            .accounts
            .by_id(account, ReadPoint::Linearizable)
            .await?;
        Ok(user.map(|user| {
            let text = format!(
                "An administrator created the account {0} for you. Sign in at:\n\n{1}/login\n\n\
                 If you were not given a password, choose one:\n\n{1}{FORGOT_PASSWORD}",
                user.name, self.url,
            );
            self.mail(user.email, "Welcome to DevFlow Code", &text)
        }))
    }

    fn link(&self, path: &str, secret: &LinkSecret) -> String {
        format!("{}{path}?code={}", self.url, secret.reveal())
    }

    fn mail(&self, to: String, subject: &str, text: &str) -> Mail {
        Mail {
            to,
            subject: subject.to_owned(),
            body: format!("Hello,\n\n{text}\n\n-- \nDevFlow Code, {}\n", self.url),
            ..Mail::default()
        }
    }
}

fn hours(life: Duration) -> String {
    match life.as_secs() / 3600 {
        1 => "one hour".to_owned(),
        hours => format!("{hours} hours"),
    }
}

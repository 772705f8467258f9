//! The email addresses of accounts.
//!
//! The primary address is in `users`, the others in `user_emails`. Only a verified address is
//! exclusive, attributes commits and receives password resets. An unverified primary address has a
//! placeholder without an at sign as its `email_key`, so no lookup by address finds it.

use std::collections::BTreeMap;

use platform_db::{DbError, SqlBuilder, Statement, sql};
use platform_jobs::Job;
use serde::Deserialize;

use crate::accounts::create::check_email;
use crate::accounts::link::{Purpose, consume, revoke_links};
use crate::accounts::list::is_storable;
use crate::accounts::{AccountMail, Accounts, CreateUserError, LinkSecret, User};
use crate::audit::Event;
use crate::limits::EMAILS_PER_ACCOUNT;
use crate::organizations::Change;
use crate::search::contains;
use crate::{AccountId, Failure, Page, Slice};

/// All addresses, as table `e`.
const ADDRESSES: &str = "SELECT e.account, e.account_name, e.email, e.is_verified, e.is_primary FROM (\
     SELECT id AS account, name AS account_name, name_key, email, \
     CASE WHEN email_key LIKE '%@%' THEN 1 ELSE 0 END AS is_verified, 1 AS is_primary \
     FROM users WHERE is_deleted = 0 AND is_organization = 0 UNION ALL \
     SELECT u.id, u.name, u.name_key, a.email, a.is_verified, 0 \
     FROM user_emails a JOIN users u ON u.id = a.user_id WHERE u.is_deleted = 0) AS e";

/// An email address of an account.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct EmailAddress {
    /// The account.
    pub account: AccountId,
    /// The account's name.
    pub account_name: String,
    /// The address as it was entered.
    pub email: String,
    /// Whether a link or an administrator has confirmed it.
    pub is_verified: bool,
    /// Whether it is the account's main address.
    pub is_primary: bool,
}

/// An error from changing the addresses of an account.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EmailError {
    /// The address is malformed or in use.
    #[error(transparent)]
    Invalid(#[from] CreateUserError),
    /// The account has as many as it may have.
    #[error("an account has at most {EMAILS_PER_ACCOUNT} email addresses")]
    TooMany,
    /// The account has no such address.
    #[error("the email address \"{0}\" does not belong to this account")]
    NotFound(String),
    /// The primary address is needed.
    #[error("the primary email address cannot be removed: make another one primary first")]
    Primary,
    /// Only a verified address can become primary.
    #[error("verify the email address \"{0}\" before you make it primary")]
    Unverified(String),
    /// The link is unknown, used, expired or for another account.
    #[error("this link has expired, was already used or belongs to another account")]
    InvalidLink,
    /// The account changed after it was read.
    #[error("the account was changed at the same time; try again")]
    Changed,
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl EmailError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Invalid(_) | Self::TooMany | Self::Primary => Failure::Invalid,
            Self::Unverified(_) => Failure::Invalid,
            Self::NotFound(_) | Self::InvalidLink => Failure::NotFound,
            Self::Changed => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Accounts {
    /// Lists an account's addresses, the primary one first.
    #[boxed::future]
    pub async fn emails(&self, account: AccountId) -> Result<Vec<EmailAddress>, DbError> {
        let query = format!("{ADDRESSES} WHERE e.account = $1 ORDER BY e.is_primary DESC, e.email");
        self.db.fetch_all(sql!(query, account)).await
    }

    /// Lists the addresses of all users that contain `text`, or whose user's name does.
    #[boxed::future]
    pub async fn search_emails(
        &self,
        text: &str,
        slice: Slice,
    ) -> Result<Page<EmailAddress>, DbError> {
        let mut query = SqlBuilder::new(sql!(ADDRESSES));
        if !text.is_empty() {
            query.push(sql!("WHERE")).push(contains("e.email", text));
            query.push(sql!("OR")).push(contains("e.name_key", text));
        }
        query.push(sql!("ORDER BY e.name_key, e.is_primary DESC, e.email"));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Adds unverified addresses, all or none. With `send_mail`, each gets a verification link.
    #[boxed::future]
    pub async fn add_emails(
        &self,
        user: &User,
        emails: &[&str],
        send_mail: bool,
    ) -> Result<(), EmailError> {
        if emails.len() >= EMAILS_PER_ACCOUNT {
            return Err(EmailError::TooMany);
        }
        let mut change = unchanged(user);
        for (key, email) in by_key(emails) {
            check_email(email)?;
            let taken = EmailError::from(CreateUserError::EmailTaken(email.to_owned()));
            if key == user.email.to_lowercase() {
                return Err(taken);
            }
            change.forbid(verified_by_other(user.id, email), taken.clone());
            change.require(insert(user.id, email, false), taken);
            change
                .batch
                .push(self.email_event("email.add", user, email));
            if send_mail {
                let (account, email) = (user.id, email.to_owned());
                AccountMail::Verification { account, email }
                    .enqueue(&self.db, &mut change.batch)?;
            }
        }
        let excess = "SELECT user_id FROM user_emails WHERE user_id = $1 \
                      GROUP BY user_id HAVING count(*) >= $2";
        change.forbid(
            sql!(excess, user.id, EMAILS_PER_ACCOUNT),
            EmailError::TooMany,
        );
        change.execute(&self.db, None).await
    }

    /// Removes secondary addresses, all or none, with the links that were sent to them.
    #[boxed::future]
    pub async fn remove_emails(&self, user: &User, emails: &[&str]) -> Result<(), EmailError> {
        let (mut change, own) = (unchanged(user), self.emails(user.id).await?);
        for email in by_key(emails).into_values() {
            let address = find(&own, email)?;
            if address.is_primary {
                return Err(EmailError::Primary);
            }
            change.require(remove(user.id, email), EmailError::Changed);
            change.batch.push(revoke_links(user.id, email));
            change
                .batch
                .push(self.email_event("email.remove", user, &address.email));
        }
        change.execute(&self.db, None).await
    }

    /// Makes a verified address primary. The former primary address stays as a secondary one.
    #[boxed::future]
    pub async fn set_primary_email(&self, user: &User, email: &str) -> Result<(), EmailError> {
        let own = self.emails(user.id).await?;
        let address = find(&own, email)?;
        if address.is_primary {
            return Ok(());
        }
        if !address.is_verified {
            return Err(EmailError::Unverified(address.email.clone()));
        }
        let mut change = unchanged(user);
        let is_verified = "SELECT user_id FROM user_emails \
                           WHERE user_id = $1 AND email_key = $2 AND is_verified = 1";
        let is_verified = sql!(is_verified, user.id, email.to_lowercase());
        change.require(is_verified, EmailError::Changed);
        change.batch.push(remove(user.id, email));
        change
            .batch
            .push(insert(user.id, &user.email, user.is_email_verified));
        change
            .batch
            .push(set_verified_primary(user.id, &address.email));
        change
            .batch
            .push(self.email_event("email.set_primary", user, &address.email));
        change.execute(&self.db, None).await
    }

    /// Creates a verification link, unless the address was verified or removed meanwhile.
    #[boxed::future]
    pub async fn issue_verification(
        &self,
        account: AccountId,
        email: &str,
    ) -> Result<Option<LinkSecret>, DbError> {
        match find(&self.emails(account).await?, email) {
            Ok(address) if !address.is_verified => {
                let secret = self.issue_link(Purpose::Verification, account, email);
                secret.await.map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Returns the address that a link verifies. The link works only for the user who added the
    /// address, so that its real owner cannot be tricked into verifying it for someone else.
    #[boxed::future]
    pub async fn email_of_link(
        &self,
        user: &User,
        secret: &LinkSecret,
    ) -> Result<String, EmailError> {
        match self.find_link(Purpose::Verification, secret).await? {
            Some((account, email)) if account == user.id => Ok(email),
            _ => Err(EmailError::InvalidLink),
        }
    }

    /// Verifies an address by the link that was sent to it or, without one, by an administrator's
    /// decision.
    #[boxed::future]
    pub async fn verify_email(
        &self,
        user: &User,
        email: &str,
        link: Option<&LinkSecret>,
    ) -> Result<(), EmailError> {
        let own = self.emails(user.id).await?;
        let address = find(&own, email)?;
        let mut change = unchanged(user);
        if let Some(secret) = link {
            if self.email_of_link(user, secret).await? != email.to_lowercase() {
                return Err(EmailError::InvalidLink);
            }
            change.require(consume(secret), EmailError::InvalidLink);
        }
        let taken = CreateUserError::EmailTaken(address.email.clone());
        change.forbid(verified_by_other(user.id, email), taken.into());
        let secondary =
            "UPDATE user_emails SET is_verified = 1 WHERE user_id = $1 AND email_key = $2";
        let update = match address.is_primary {
            true => set_verified_primary(user.id, &address.email),
            false => sql!(secondary, user.id, email.to_lowercase()),
        };
        change.require(update, EmailError::Changed);
        change.batch.push(revoke_links(user.id, email));
        change
            .batch
            .push(self.email_event("email.verify", user, &address.email));
        change.execute(&self.db, None).await
    }

    /// Returns the active account that has verified an address.
    #[boxed::future]
    pub async fn by_verified_email(&self, email: &str) -> Result<Option<User>, DbError> {
        if !email.contains('@') || !is_storable(email) {
            return Ok(None);
        }
        let holders = self.db.fetch_all(verified_by_other(AccountId(0), email));
        match holders.await?.pop() {
            Some(id) => self.by_id(id, platform_db::ReadPoint::Linearizable).await,
            None => Ok(None),
        }
    }

    fn email_event(&self, action: &'static str, user: &User, email: &str) -> Statement {
        let event = Event::new(action, &user.name).detail("email", email);
        event.owner(user.id).statement(&self.db)
    }
}

/// Returns a query for the accounts, other than this one, that have verified an address.
pub(super) fn verified_by_other(account: AccountId, email: &str) -> Statement {
    sql!(
        "SELECT id FROM users WHERE email_key = $1 AND id <> $2 UNION ALL \
         SELECT user_id FROM user_emails WHERE email_key = $1 AND is_verified = 1 AND user_id <> $2",
        email.to_lowercase(),
        account,
    )
}

/// Returns a statement that removes a secondary address.
pub(super) fn remove(account: AccountId, email: &str) -> Statement {
    let delete = "DELETE FROM user_emails WHERE user_id = $1 AND email_key = $2";
    sql!(delete, account, email.to_lowercase())
}

fn insert(account: AccountId, email: &str, is_verified: bool) -> Statement {
    sql!(
        "INSERT INTO user_emails (user_id, email_key, email, is_verified) \
         VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
        account,
        email.to_lowercase(),
        email,
        is_verified,
    )
}

fn set_verified_primary(account: AccountId, email: &str) -> Statement {
    let update = "UPDATE users SET email = $1, email_key = $2, updated = updated + 1 WHERE id = $3";
    sql!(update, email, email.to_lowercase(), account)
}

/// Starts a batch that fails if the account has changed since it was read.
fn unchanged(user: &User) -> Change<EmailError> {
    let query = "SELECT id FROM users WHERE id = $1 AND updated = $2 AND is_deleted = 0";
    let mut change = Change::new();
    change.require(sql!(query, user.id, user.updated), EmailError::Changed);
    change
}

fn by_key<'a>(emails: &[&'a str]) -> BTreeMap<String, &'a str> {
    let emails = emails.iter().map(|email| email.trim());
    emails.map(|email| (email.to_lowercase(), email)).collect()
}

fn find<'a>(own: &'a [EmailAddress], email: &str) -> Result<&'a EmailAddress, EmailError> {
    let key = email.to_lowercase();
    let found = own
        .iter()
        .find(|address| address.email.to_lowercase() == key);
    found.ok_or_else(|| EmailError::NotFound(email.to_owned()))
}

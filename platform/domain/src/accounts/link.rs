//! Single-use links that reset a password or verify an address. Only a link's hash is stored.

use std::fmt;

use platform_db::{DbError, Statement, sql, text_enum};
use runtime::Random;
use sha2::{Digest, Sha256};

use crate::AccountId;
use crate::accounts::Accounts;
use crate::limits::{PASSWORD_RESET_LIFE, VERIFICATION_LIFE};

/// The secret part of a link. `Debug` does not print it.
#[derive(Clone)]
pub struct LinkSecret(String);

impl LinkSecret {
    pub(super) fn random(random: &dyn Random) -> Self {
        Self(format!("{:032x}", random.id128()))
    }

    /// Takes a secret from a request.
    pub fn new(text: &str) -> Self {
        Self(text.trim().to_ascii_lowercase())
    }

    /// Returns the secret, to put into a link.
    pub fn reveal(&self) -> &str {
        &self.0
    }

    pub(super) fn hash(&self) -> String {
        hex::encode(Sha256::digest(&self.0))
    }
}

impl fmt::Debug for LinkSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkSecret(…)")
    }
}

text_enum! {
    /// The action that a link allows.
    pub(super) enum Purpose {
        PasswordReset = "password_reset",
        Verification = "verification",
    }
}

impl Accounts {
    /// Stores a new link for an address of an account, and deletes expired links.
    pub(super) async fn issue_link(
        &self,
        purpose: Purpose,
        account: AccountId,
        email: &str,
    ) -> Result<LinkSecret, DbError> {
        let (secret, now) = (
            LinkSecret::random(&*self.db.runtime().random),
            self.db.now(),
        );
        let life = match purpose {
            Purpose::PasswordReset => PASSWORD_RESET_LIFE,
            Purpose::Verification => VERIFICATION_LIFE,
        };
        let insert = sql!(
            "INSERT INTO account_links (hash, user_id, purpose, email_key, expires) \
             VALUES ($1, $2, $3, $4, $5)",
            secret.hash(),
            account,
            purpose,
            email.to_lowercase(),
            now.plus(life),
        );
        let sweep = sql!("DELETE FROM account_links WHERE expires <= $1", now);
        self.db.execute(vec![sweep, insert]).await?;
        Ok(secret)
    }

    /// Returns the account and the lower-case address of a link that is still valid.
    pub(super) async fn find_link(
        &self,
        purpose: Purpose,
        secret: &LinkSecret,
    ) -> Result<Option<(AccountId, String)>, DbError> {
        let query = sql!(
            "SELECT user_id, email_key FROM account_links \
             WHERE hash = $1 AND purpose = $2 AND expires > $3",
            secret.hash(),
            purpose,
            self.db.now(),
        );
        self.db.fetch_optional(query).await
    }
}

/// Returns a statement that deletes a link. It changes no row if the link was used.
pub(super) fn consume(secret: &LinkSecret) -> Statement {
    sql!("DELETE FROM account_links WHERE hash = $1", secret.hash())
}

/// Returns a statement that revokes the links that were sent to an address of an account.
pub(super) fn revoke_links(account: AccountId, email: &str) -> Statement {
    let delete = "DELETE FROM account_links WHERE user_id = $1 AND email_key = $2";
    sql!(delete, account, email.to_lowercase())
}

use platform_db::{Batch, Db, DbError, Guard, sql};
use platform_secrets::{DecryptError, TotpSeed};
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::limits::TWO_FACTOR_WINDOW;
use crate::secrets::{SecretError, Secrets};
use crate::two_factor::recovery::normalize;
use crate::{AccountId, Failure, TokenId, User};

/// Two-factor authentication of accounts. Cheap to clone.
#[derive(Clone, Debug)]
pub struct TwoFactor {
    pub(super) db: Db,
    pub(super) secrets: Secrets,
}

/// The state of an account that has two-factor authentication.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct TwoFactorStatus {
    /// When it was enabled.
    pub created: Timestamp,
    /// The number of unused recovery codes.
    pub recovery_codes: u64,
}

/// An error from setting up or checking a second factor.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TwoFactorError {
    /// Neither a current code nor an unused recovery code.
    #[error("the two-factor code is wrong")]
    WrongCode,
    /// The code, or a later one, was accepted before.
    #[error("this two-factor code was already used; wait for the next one")]
    CodeUsed,
    /// Too many wrong codes before.
    #[error(
        "too many wrong two-factor codes; wait {} minutes, or use a recovery code",
        TWO_FACTOR_WINDOW.as_secs() / 60
    )]
    Throttled,
    /// It is already on.
    #[error("two-factor authentication is already on")]
    AlreadyEnabled,
    /// It is off.
    #[error("two-factor authentication is off")]
    NotEnabled,
    /// The seed cannot be decrypted.
    #[error(
        "the server cannot check the code, because {0}; use a recovery code, and tell an administrator"
    )]
    Unreadable(DecryptError),
    /// A new seed cannot be encrypted.
    #[error("two-factor authentication cannot be set up, because {0}; ask an administrator")]
    Unavailable(SecretError),
    /// The database could not be read or written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl TwoFactorError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::WrongCode | Self::CodeUsed | Self::Unreadable(_) => Failure::Unauthenticated,
            Self::Throttled => Failure::Throttled,
            Self::AlreadyEnabled | Self::NotEnabled => Failure::Conflict,
            Self::Unavailable(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

impl TwoFactor {
    pub(crate) fn new(db: Db, secrets: Secrets) -> Self {
        Self { db, secrets }
    }

    /// Returns an account's state, or `None` if two-factor authentication is off.
    #[boxed::future]
    pub async fn status(&self, account: AccountId) -> Result<Option<TwoFactorStatus>, DbError> {
        let query = sql!(
            "SELECT f.created, \
             (SELECT count(*) FROM recovery_codes r WHERE r.user_id = f.user_id) AS recovery_codes \
             FROM two_factor f WHERE f.user_id = $1",
            account
        );
        self.db.fetch_optional(query).await
    }

    /// Returns whether an account has two-factor authentication.
    #[boxed::future]
    pub async fn is_enabled(&self, account: AccountId) -> Result<bool, DbError> {
        Ok(self.status(account).await?.is_some())
    }

    /// Checks that this process can store a seed.
    #[boxed::future]
    pub async fn check_available(&self) -> Result<(), TwoFactorError> {
        let checked = self.secrets.check().await;
        checked.map_err(TwoFactorError::Unavailable)
    }

    /// Turns it on if `code` is the seed's current one, and returns the recovery codes. All sessions
    /// but `current` end, and so does everything else that the password alone authenticated.
    #[boxed::future]
    pub async fn enable(
        &self,
        user: &User,
        seed: &TotpSeed,
        code: &str,
        current: Option<TokenId>,
    ) -> Result<Vec<String>, TwoFactorError> {
        let now = self.db.now();
        let step = seed.check(&normalize(code), now);
        let step = step.ok_or(TwoFactorError::WrongCode)?;
        let (purpose, seed) = (seed_purpose(user.id), seed.to_base32());
        let encrypted = self.secrets.encrypt(&purpose, &seed).await;
        let mut batch = Batch::from(vec![
            sql!(
                "INSERT INTO two_factor (user_id, seed, last_step, failures, first_failure, \
                 created) VALUES ($1, $2, $3, 0, 0, $4)",
                user.id,
                encrypted.map_err(TwoFactorError::Unavailable)?,
                step,
                now,
            ),
            sql!(
                "UPDATE users SET updated = updated + 1 WHERE id = $1",
                user.id
            ),
            sql!(
                "DELETE FROM tokens WHERE user_id = $1 AND kind = 'session' AND id <> $2",
                user.id,
                current.unwrap_or(TokenId(0)),
            ),
            event("two_factor.enable", user).statement(&self.db),
        ]);
        let codes = self.replace_recovery_codes(user.id, &mut batch);
        match self.db.execute(batch).await {
            Ok(_) => Ok(codes),
            Err(error) if error.failure() == Failure::Conflict => {
                Err(TwoFactorError::AlreadyEnabled)
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Turns it off, for the user or an administrator. Returns whether it was on.
    #[boxed::future]
    pub async fn disable(&self, user: &User) -> Result<bool, DbError> {
        let batch = vec![
            sql!("DELETE FROM two_factor WHERE user_id = $1", user.id).guarded(Guard::Rows(1)),
            sql!("DELETE FROM recovery_codes WHERE user_id = $1", user.id),
            event("two_factor.disable", user).statement(&self.db),
        ];
        crate::guarded::try_execute(&self.db, batch).await
    }
}

pub(super) fn event(action: &'static str, user: &User) -> Event {
    Event::new(action, &user.name).owner(user.id)
}

/// Returns the purpose for which an account's seed is encrypted.
pub(crate) fn seed_purpose(account: AccountId) -> String {
    format!("two_factor/{account}")
}

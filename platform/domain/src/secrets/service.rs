use std::sync::{Arc, OnceLock};

use platform_db::{Db, DbError, Guard, Statement, sql};
use platform_openpgp::SigningKey;
use platform_secrets::{DecryptError, Key, Keyring};

use crate::Failure;

/// Encrypts and decrypts secrets with the installation's key. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Secrets {
    pub(super) db: Db,
    pub(super) keyring: Keyring,
    pub(super) signing_key: Arc<OnceLock<Arc<SigningKey>>>,
}

/// An error from encrypting or decrypting a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SecretError {
    /// The installation has no key yet.
    #[error("this installation has no encryption key yet")]
    NoKey,
    /// This process lacks the key, or the value is damaged.
    #[error(transparent)]
    Decrypt(#[from] DecryptError),
    /// The database could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl SecretError {
    /// Returns what does not work, and what an operator can do about it.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::NoKey => {
                "host keys are not encrypted and no other secret can be stored; run \
                 `devflow admin secrets new-key`, copy the key file to every frontend, and restart one"
            }
            Self::Decrypt(_) => {
                "two-factor sign-in needs recovery codes, and a frontend that starts without the \
                 key presents temporary SSH host keys; add the key to the key file and restart, \
                 or see `devflow admin secrets rotate --help` if it is lost"
            }
            Self::Db(_) => "try again",
        }
    }

    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NoKey | Self::Decrypt(_) => Failure::Conflict,
            Self::Db(error) => error.failure(),
        }
    }
}

impl Secrets {
    pub(crate) fn new(db: Db, keyring: Keyring) -> Self {
        Self {
            db,
            keyring,
            signing_key: Arc::default(),
        }
    }

    /// Returns the id of the key that encrypts new secrets, if the installation has one.
    #[boxed::future]
    pub async fn current_key_id(&self) -> Result<Option<String>, DbError> {
        let query = sql!("SELECT key_id FROM current_encryption_key WHERE id = 1");
        self.db.fetch_optional(query).await
    }

    /// Checks that this process holds the current key.
    #[boxed::future]
    pub async fn check(&self) -> Result<(), SecretError> {
        self.current_key().await.map(drop)
    }

    /// Encrypts a value with the current key. `purpose` names its table and row.
    #[boxed::future]
    pub async fn encrypt(&self, purpose: &str, plaintext: &str) -> Result<String, SecretError> {
        let key = self.current_key().await?;
        Ok(key.encrypt(purpose, plaintext, &*self.db.runtime().random))
    }

    /// Decrypts a value that was encrypted for the same purpose.
    pub fn decrypt(&self, purpose: &str, encrypted: &str) -> Result<String, DecryptError> {
        self.keyring.decrypt(purpose, encrypted)
    }

    async fn current_key(&self) -> Result<Key, SecretError> {
        let id = self.current_key_id().await?.ok_or(SecretError::NoKey)?;
        Ok(self.keyring.find(&id)?)
    }
}

/// Returns the statement that makes a key current. It fails unless `previous` still is.
pub(super) fn set_current(previous: Option<&str>, key: &Key) -> Statement {
    let Some(previous) = previous else {
        let insert = "INSERT INTO current_encryption_key (id, key_id) VALUES (1, $1)";
        return sql!(insert, key.id());
    };
    let update = "UPDATE current_encryption_key SET key_id = $1 WHERE id = 1 AND key_id = $2";
    sql!(update, key.id(), previous).guarded(Guard::Rows(1))
}

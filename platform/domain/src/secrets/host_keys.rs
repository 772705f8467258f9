//! The secrets that all frontends share: SSH host keys and the token-signing secret.

use platform_db::{DbError, Statement, sql};
use platform_secrets::{DecryptError, key_id_of};

use crate::Failure;
use crate::secrets::{SecretError, Secrets};

/// The prefix of a row that stands in for one that cannot be decrypted. It is in plain text, so
/// that all frontends without the key, and their restarts, agree on it.
pub(super) const TEMPORARY: &str = "temporary/";

impl Secrets {
    /// Returns the shared secret of a kind. The first process to need it generates it for all.
    ///
    /// A process without the encryption key gets a temporary secret instead, so that git keeps
    /// working. The real one stays untouched.
    pub async fn host_key<E: From<DbError>>(
        &self,
        kind: &str,
        generate: impl Fn() -> Result<String, E>,
    ) -> Result<String, E> {
        let stored = match self.stored_host_key(kind).await? {
            Some(stored) => Ok(stored),
            None => {
                let generated = generate()?;
                match self.encrypt(&purpose(kind), &generated).await {
                    Ok(encrypted) => Ok(self.insert_first(kind, encrypted).await?),
                    Err(SecretError::Db(error)) => return Err(error.into()),
                    Err(error) => Err(error),
                }
            }
        };
        let open = |stored: String| self.open_host_key(kind, &stored).map_err(SecretError::from);
        let error = match stored.and_then(open) {
            Ok(secret) => return Ok(secret),
            Err(error) => error,
        };
        tracing::error!(kind, %error, "cannot decrypt a host key, using a temporary one");
        let kind = format!("{TEMPORARY}{kind}");
        match self.stored_host_key(&kind).await? {
            Some(stored) => Ok(stored),
            None => {
                let generated = generate()?;
                Ok(self.insert_first(&kind, generated).await?)
            }
        }
    }

    /// Decrypts a row. A temporary one, and one that [`initialize`](Self::initialize) has yet to encrypt, is plain text.
    pub(super) fn open_host_key(&self, kind: &str, stored: &str) -> Result<String, DecryptError> {
        match key_id_of(stored) {
            Some(_) => self.decrypt(&purpose(kind), stored),
            None => Ok(stored.to_owned()),
        }
    }

    async fn stored_host_key(&self, kind: &str) -> Result<Option<String>, DbError> {
        let query = sql!("SELECT private FROM host_keys WHERE kind = $1", kind);
        self.db.fetch_optional(query).await
    }

    /// Stores a value unless another process was first, and returns the stored one.
    async fn insert_first(&self, kind: &str, value: String) -> Result<String, DbError> {
        match self.db.execute(self.insert_host_key(kind, &value)).await {
            Ok(_) => Ok(value),
            Err(error) if error.failure() == Failure::Conflict => {
                self.stored_host_key(kind).await?.ok_or(error)
            }
            Err(error) => Err(error),
        }
    }

    pub(super) fn insert_host_key(&self, kind: &str, value: &str) -> Statement {
        let insert = "INSERT INTO host_keys (kind, private, created) VALUES ($1, $2, $3)";
        sql!(insert, kind, value, self.db.now())
    }
}

pub(super) fn purpose(kind: &str) -> String {
    format!("host_keys/{kind}")
}

//! The OpenPGP key with which the site signs its commits. It is created on first use.
//!
//! The secret half is a module secret. The public half is stored in plain text, so that signatures
//! stay verified if the encryption key is lost and the site continues with a new signing key.

use std::sync::Arc;

use platform_db::{DbError, sql};
use platform_openpgp::{PublicKey, SigningError, SigningKey};

use crate::Failure;
use crate::audit::Event;
use crate::secrets::{SecretError, Secrets};

/// The name in the key's user id.
pub const SIGNER_NAME: &str = "DevFlow Code";

/// The address in the key's user id.
pub const SIGNER_EMAIL: &str = "noreply@localhost";

/// The kind of the module secret. Its holder is the key's number.
const SECRET_KIND: &str = "commit_signing_key";

/// The seconds by which a key is backdated, for clients whose clocks are behind.
const CLOCK_SKEW_SECONDS: u64 = 24 * 60 * 60;

/// The most keys against which a signature is checked.
const PUBLIC_KEYS: u32 = 20;

impl Secrets {
    /// Returns the site's signing key, or `None` if this process has no encryption key for it.
    #[boxed::future]
    pub async fn signing_key(&self) -> Result<Option<Arc<SigningKey>>, DbError> {
        if let Some(key) = self.signing_key.get() {
            return Ok(Some(Arc::clone(key)));
        }
        let text = match self.load_or_create_signing_key().await {
            Ok(Some(text)) => text,
            Ok(None) | Err(SecretError::NoKey | SecretError::Decrypt(_)) => return Ok(None),
            Err(SecretError::Db(error)) => return Err(error),
        };
        let key = SigningKey::from_secret_text(&text);
        let key = key.map_err(|error| DbError::Decode(error.to_string()))?;
        Ok(Some(Arc::clone(
            self.signing_key.get_or_init(|| Arc::new(key)),
        )))
    }

    /// Returns the public halves of the site's present and former signing keys, the newest first.
    #[boxed::future]
    pub async fn public_signing_keys(&self) -> Result<Vec<PublicKey>, DbError> {
        let query =
            "SELECT public_key FROM signing_keys WHERE number > 0 ORDER BY number DESC LIMIT $1";
        let texts: Vec<String> = self.db.fetch_all(sql!(query, PUBLIC_KEYS)).await?;
        Ok(texts
            .into_iter()
            .filter_map(PublicKey::from_stored)
            .collect())
    }

    async fn load_or_create_signing_key(&self) -> Result<Option<String>, SecretError> {
        let newest =
            sql!("SELECT number FROM signing_keys WHERE number > 0 ORDER BY number DESC LIMIT 1");
        let newest: i64 = self.db.fetch_optional(newest).await?.unwrap_or(0);
        match self.load(SECRET_KIND, newest).await {
            // An unreadable key is replaced only by a process that has the current encryption key.
            Ok(None) | Err(SecretError::Decrypt(_)) => self.check().await?,
            result => return result,
        }
        let (number, now) = (newest + 1, self.db.now());
        let unusable = |error: SigningError| DbError::Encode(error.to_string());
        let created = now.seconds().saturating_sub(CLOCK_SKEW_SECONDS);
        let key = SigningKey::generate(&format!("{SIGNER_NAME} <{SIGNER_EMAIL}>"), created);
        let key = key.map_err(unusable)?;
        let (public, secret) = (
            key.public_text().map_err(unusable)?,
            key.secret_text().map_err(unusable)?,
        );
        let store = self.store(SECRET_KIND, number, &secret).await?;
        let insert = "INSERT INTO signing_keys (number, public_key, created) VALUES ($1, $2, $3)";
        let mut batch = vec![sql!(insert, number, public, now), store];
        if newest > 0 {
            batch.push(Event::new("signing_key.replace", key.fingerprint()).statement(&self.db));
        }
        match self.db.execute(batch).await {
            Ok(_) => Ok(Some(secret)),
            // Another frontend stored its key first.
            Err(error) if error.failure() == Failure::Conflict => {
                self.load(SECRET_KIND, number).await
            }
            Err(error) => Err(error.into()),
        }
    }
}

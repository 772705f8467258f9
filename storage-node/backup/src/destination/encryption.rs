//! Encrypted destinations.
//!
//! Their objects are below `encrypted/`. Beside the usual ones, they are:
//!
//! | object | holds |
//! |---|---|
//! | `key`, `key.copy` | sealed, not encrypted: the wrapped key |
//! | `secrets/<name>` | one of the forge's own encryption keys; an unencrypted destination may have these too |

use std::sync::Arc;

use bytes::Bytes;
use object_store::{PutMode, PutOptions};

use super::cipher::WrappedKey;
use super::{Destination, ObjectError};
use crate::format::{Damage, seal, unseal};

const DIRECTORY: &str = "encrypted";
const KEY: &str = "key";
/// Without the key nothing can be read, so it is stored twice.
const KEY_COPY: &str = "key.copy";
const SECRETS: &str = "secrets";

/// The size limit of the key object and of a secret.
const MAX_SMALL_BYTES: u64 = 4096;

/// The shortest passphrase of a new destination.
const MIN_PASSPHRASE_CHARACTERS: usize = 12;

/// The reason why a destination cannot be used with the given passphrase, or without one.
#[derive(Debug, thiserror::Error)]
pub enum UnlockError {
    /// The destination is encrypted.
    #[error("the backups here are encrypted: give the passphrase with --passphrase-file")]
    PassphraseNeeded,
    /// The passphrase does not decrypt the key.
    #[error("the passphrase is wrong")]
    WrongPassphrase,
    /// The destination has backups in plain text.
    #[error(
        "the backups here are not encrypted: leave out the passphrase, or use a new destination for encrypted ones"
    )]
    NotEncrypted,
    /// The destination has nothing to read.
    #[error("there is no backup here")]
    Empty,
    /// The passphrase of a new destination is too easy to guess.
    #[error("the passphrase must have at least {MIN_PASSPHRASE_CHARACTERS} characters")]
    ShortPassphrase,
    /// An object could not be read or written.
    #[error(transparent)]
    Object(#[from] ObjectError),
}

impl Destination {
    /// Checks that the destination is encrypted exactly if there is a passphrase, and returns it
    /// ready for use. With `create`, an empty destination becomes an encrypted one.
    pub async fn unlock(self, passphrase: Option<&str>, create: bool) -> Result<Self, UnlockError> {
        let mut encrypted = Self {
            prefix: self.path(DIRECTORY),
            ..self.clone()
        };
        let (passphrase, key) = match (passphrase, encrypted.read_key().await?) {
            (None, None) => return Ok(self),
            (None, Some(_)) => return Err(UnlockError::PassphraseNeeded),
            (Some(passphrase), Some(key)) => (passphrase, key),
            (Some(_), None) if self.has_plain_objects().await? => {
                return Err(UnlockError::NotEncrypted);
            }
            (Some(_), None) if !create => return Err(UnlockError::Empty),
            (Some(passphrase), None) => (passphrase, encrypted.create_key(passphrase).await?),
        };
        let cipher = key.open(passphrase).ok_or(UnlockError::WrongPassphrase)?;
        if create {
            encrypted.repair_key(&key).await?;
        }
        encrypted.cipher = Some(Arc::new(cipher));
        Ok(encrypted)
    }

    /// Returns whether an unencrypted backup was written here, even one that was interrupted.
    async fn has_plain_objects(&self) -> Result<bool, ObjectError> {
        for directory in ["backups", "packs", SECRETS] {
            if !self.list(directory).await?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads either copy of the key. Returns `None` only if nothing was encrypted here.
    async fn read_key(&self) -> Result<Option<WrappedKey>, ObjectError> {
        let mut damage = None;
        for name in [KEY, KEY_COPY] {
            match self.read_key_object(name).await? {
                Ok(key) => return Ok(Some(key)),
                Err(Damage::Missing) => {}
                Err(cause) => damage = Some(ObjectError::damaged(name, cause)),
            }
        }
        if damage.is_none() && !self.list("backups").await?.is_empty() {
            damage = Some(ObjectError::damaged(KEY, Damage::Missing));
        }
        damage.map_or(Ok(None), Err)
    }

    async fn read_key_object(&self, name: &str) -> Result<Result<WrappedKey, Damage>, ObjectError> {
        match self.get(name, MAX_SMALL_BYTES).await {
            Ok(bytes) => Ok(unseal(&bytes)),
            Err(ObjectError::Damaged { damage, .. }) => Ok(Err(damage)),
            Err(error) => Err(error),
        }
    }

    /// Stores a new key, unless another backup is faster. Returns the key that is stored.
    async fn create_key(&self, passphrase: &str) -> Result<WrappedKey, UnlockError> {
        if passphrase.chars().count() < MIN_PASSPHRASE_CHARACTERS {
            return Err(UnlockError::ShortPassphrase);
        }
        let bytes = Bytes::from(seal(&WrappedKey::generate(passphrase)));
        let (path, options) = (self.path(KEY), PutOptions::from(PutMode::Create));
        match self.put_raw(&path, bytes, options).await {
            Ok(_) | Err(object_store::Error::AlreadyExists { .. }) => {}
            Err(error) => return Err(ObjectError::store("write", KEY)(error).into()),
        }
        let key = self.read_key_object(KEY).await?;
        Ok(key.map_err(|damage| ObjectError::damaged(KEY, damage))?)
    }

    /// Writes each copy of the key that is missing or damaged.
    async fn repair_key(&self, key: &WrappedKey) -> Result<(), ObjectError> {
        for name in [KEY, KEY_COPY] {
            if self.read_key_object(name).await?.is_err() {
                self.put(name, seal(key).into()).await?;
            }
        }
        Ok(())
    }

    /// Returns whether objects are encrypted.
    pub fn is_encrypted(&self) -> bool {
        self.cipher.is_some()
    }

    /// Stores a short secret that a restore needs. An unencrypted destination stores it in plain text.
    pub async fn put_secret(&self, name: &str, secret: &str) -> Result<(), ObjectError> {
        let bytes = Bytes::copy_from_slice(secret.as_bytes());
        self.put(&format!("{SECRETS}/{name}"), bytes).await
    }

    /// Returns all stored secrets.
    pub async fn secrets(&self) -> Result<Vec<String>, ObjectError> {
        let mut secrets = Vec::new();
        for (name, _) in self.list(SECRETS).await? {
            let name = format!("{SECRETS}/{name}");
            let bytes = self.get(&name, MAX_SMALL_BYTES).await?;
            secrets.push(String::from_utf8_lossy(&bytes).into_owned());
        }
        Ok(secrets)
    }
}

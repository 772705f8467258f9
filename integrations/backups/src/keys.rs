//! The site's encryption keys in a backup.

use backup::{Destination, Extractor, MetadataRecord, ObjectError};
use domain::secrets::EncryptionKey;
use serde::Deserialize;

/// An operator's choice about the encryption key. Without one, only an encrypted backup contains the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyChoice {
    /// The backup contains the key, in plain text unless the backup is encrypted.
    Include,
    /// The operator keeps the key elsewhere.
    Omit,
}

impl KeyChoice {
    /// Returns the choice that applies, or `None` if the operator has yet to make one.
    pub fn resolve(chosen: Option<Self>, is_encrypted: bool) -> Option<Self> {
        chosen.or(is_encrypted.then_some(Self::Include))
    }
}

/// The reason why a destination lacks the key that a restore needs.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    /// A schedule has neither a passphrase nor a choice.
    #[error(
        "the backups lack the encryption key, so they cannot restore SSH host keys, CI secrets or other secrets: set backup.passphrase_file with a new backup.destination, or set backup.encryption_key to \"include\" or \"omit\""
    )]
    Undecided,
    /// This process does not have the current key either.
    #[error(
        "the backup lacks the encryption key {0}, which this data directory and its settings do not have: back up with those of a frontend that has it, or choose to omit the key"
    )]
    Missing(String),
    /// The destination could not be read or written.
    #[error(transparent)]
    Object(#[from] ObjectError),
}

/// Stores keys in a destination, and checks that it then has the one with the id `current`.
// Not boxed: the futures of `backup` are not `Send`.
pub async fn store_keys(
    destination: &Destination,
    keys: &[EncryptionKey],
    current: Option<String>,
) -> Result<(), KeyError> {
    for key in keys {
        destination.put_secret(&key.id(), &key.reveal()).await?;
    }
    let stored = EncryptionKey::parse_list(&destination.secrets().await?.join(","));
    match current {
        Some(id) if !stored.is_ok_and(|it| it.iter().any(|key| key.id() == id)) => {
            Err(KeyError::Missing(id))
        }
        _ => Ok(()),
    }
}

/// Returns the id of the key that encrypts a backup's secrets, if its site had one.
// Not boxed: the futures of `backup` are not `Send`.
pub async fn required_key(backup: &mut Extractor) -> Result<Option<String>, ObjectError> {
    while let Some(record) = backup.next_metadata().await? {
        if let MetadataRecord::Rows(page) = record
            && page.table == "current_encryption_key"
        {
            let column = page.columns.iter().position(|it| it == "key_id");
            let id = column.and_then(|column| page.rows.first()?.get(column)?.as_text());
            return Ok(id.map(str::to_owned));
        }
    }
    Ok(None)
}

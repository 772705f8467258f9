//! Re-encryption of all secrets with another key.

use std::collections::BTreeMap;

use platform_db::{Batch, DbError, Guard, sql};
use platform_secrets::{DecryptError, Key, key_id_of};

use crate::audit::Event;
use crate::secrets::Secrets;
use crate::secrets::host_keys::{TEMPORARY, purpose};
use crate::secrets::service::set_current;
use crate::two_factor::seed_purpose;
use crate::{AccountId, Failure};

/// TOTP seeds that one batch re-encrypts.
const SEEDS_PER_BATCH: u32 = 100;

/// The result of a rotation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rotation {
    /// The id of the current key.
    pub key_id: String,
    /// The id of the key that was current before, if any.
    pub previous_key_id: Option<String>,
    /// Host keys that could not be decrypted and were replaced.
    pub replaced_host_keys: u64,
    /// TOTP seeds that could not be decrypted and stay as they are.
    pub unreadable_seeds: u64,
    /// Secrets of modules that could not be decrypted and stay as they are.
    pub unreadable_module_secrets: u64,
}

/// An error from a rotation, which can be run again.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RotateError {
    /// The keyring is empty.
    #[error("there is no key to encrypt with")]
    NoKey,
    /// The present secrets cannot be read. Nothing was changed.
    #[error(transparent)]
    Decrypt(#[from] DecryptError),
    /// The database could not be written.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl Secrets {
    /// Makes this process's newest key current if the installation has none, and encrypts the host keys
    /// with it. No other secret can have been stored without a key.
    #[boxed::future]
    pub async fn initialize(&self) -> Result<(), DbError> {
        let Some(key) = self.keyring.keys().pop() else {
            return Ok(());
        };
        if self.current_key_id().await?.is_some() {
            return Ok(());
        }
        let mut batch = Batch::from(set_current(None, &key));
        match self.rotate_host_keys(&key, false, &mut batch).await {
            Ok(_) => {}
            Err(RotateError::Db(error)) => return Err(error),
            // Another frontend was first, with another key.
            Err(RotateError::NoKey | RotateError::Decrypt(_)) => return Ok(()),
        }
        match self.db.execute(batch).await {
            // Another frontend was first.
            Err(error) if error.failure() == Failure::Conflict => Ok(()),
            result => result.map(drop),
        }
    }

    /// Makes the keyring's newest key current and re-encrypts every secret with it.
    ///
    /// With `accept_loss` it proceeds without the old key: host keys that cannot be decrypted are
    /// replaced by the temporary ones.
    #[boxed::future]
    pub async fn rotate(&self, accept_loss: bool) -> Result<Rotation, RotateError> {
        let key = self.keyring.keys().pop().ok_or(RotateError::NoKey)?;
        let mut rotation = Rotation {
            key_id: key.id(),
            previous_key_id: self.current_key_id().await?,
            ..Rotation::default()
        };
        let previous = rotation.previous_key_id.as_deref();
        if let Some(previous) = previous.filter(|_| !accept_loss) {
            self.keyring.find(previous)?;
        }
        let mut batch = Batch::from(set_current(previous, &key));
        rotation.replaced_host_keys = self.rotate_host_keys(&key, accept_loss, &mut batch).await?;
        let event = Event::new("encryption_key.rotate", key.id())
            .detail("replaced_host_keys", rotation.replaced_host_keys);
        batch.push(event.statement(&self.db));
        self.db.execute(batch).await?;
        rotation.unreadable_seeds = self.rotate_seeds(&key).await?;
        rotation.unreadable_module_secrets = self.rotate_module_secrets(&key).await?;
        Ok(rotation)
    }

    /// Counts the stored secrets by the id of their key. `None` stands for plain text.
    #[boxed::future]
    pub async fn count_by_key(&self) -> Result<BTreeMap<Option<String>, u64>, DbError> {
        let mut counts = BTreeMap::new();
        let mut count = |stored: &str| {
            let key_id = key_id_of(stored).map(str::to_owned);
            *counts.entry(key_id).or_default() += 1;
        };
        for stored in self.host_key_rows().await?.values() {
            count(stored);
        }
        let mut rows = self.module_secrets_after(None).await?;
        while !rows.is_empty() {
            rows.iter().for_each(|(_, _, stored)| count(stored));
            rows = self.module_secrets_after(rows.last()).await?;
        }
        let mut after = AccountId(0);
        loop {
            let seeds = self.seeds_after(after).await?;
            seeds.iter().for_each(|(_, stored)| count(stored));
            match seeds.last() {
                Some((last, _)) => after = *last,
                None => return Ok(counts),
            }
        }
    }

    /// Adds the statements that re-encrypt the host keys. Returns how many are replaced.
    async fn rotate_host_keys(
        &self,
        key: &Key,
        accept_loss: bool,
        batch: &mut Batch,
    ) -> Result<u64, RotateError> {
        let rows = self.host_key_rows().await?;
        let mut replaced = 0;
        let mut secrets = BTreeMap::new();
        for (kind, stored) in &rows {
            let delete = "DELETE FROM host_keys WHERE kind = $1 AND private = $2";
            batch.push(sql!(delete, kind, stored).guarded(Guard::Rows(1)));
            match (
                kind.strip_prefix(TEMPORARY),
                self.open_host_key(kind, stored),
            ) {
                (None, Ok(secret)) => drop(secrets.insert(kind.as_str(), secret)),
                (Some(kind), Ok(secret)) => drop(secrets.entry(kind).or_insert(secret)),
                (_, Err(_)) if accept_loss => replaced += 1,
                (_, Err(error)) => return Err(error.into()),
            }
        }
        for (kind, secret) in secrets {
            let encrypted = key.encrypt(&purpose(kind), &secret, &*self.db.runtime().random);
            batch.push(self.insert_host_key(kind, &encrypted));
        }
        Ok(replaced)
    }

    /// Re-encrypts the TOTP seeds, and returns how many cannot be decrypted.
    async fn rotate_seeds(&self, key: &Key) -> Result<u64, DbError> {
        let (mut after, mut unreadable) = (AccountId(0), 0);
        loop {
            let seeds = self.seeds_after(after).await?;
            let Some((last, _)) = seeds.last() else {
                return Ok(unreadable);
            };
            after = *last;
            let mut batch = Batch::new();
            for (account, stored) in &seeds {
                let purpose = seed_purpose(*account);
                let Ok(seed) = self.decrypt(&purpose, stored) else {
                    unreadable += 1;
                    continue;
                };
                let encrypted = key.encrypt(&purpose, &seed, &*self.db.runtime().random);
                // A seed that the user has replaced meanwhile is left alone.
                let update = "UPDATE two_factor SET seed = $1 WHERE user_id = $2 AND seed = $3";
                batch.push(sql!(update, encrypted, account, stored));
            }
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
        }
    }

    async fn host_key_rows(&self) -> Result<BTreeMap<String, String>, DbError> {
        let query = sql!("SELECT kind, private FROM host_keys");
        let rows: Vec<(String, String)> = self.db.fetch_all(query).await?;
        Ok(rows.into_iter().collect())
    }

    async fn seeds_after(&self, after: AccountId) -> Result<Vec<(AccountId, String)>, DbError> {
        let query = "SELECT user_id, seed FROM two_factor WHERE user_id > $1 \
                     ORDER BY user_id LIMIT $2";
        self.db.fetch_all(sql!(query, after, SEEDS_PER_BATCH)).await
    }
}

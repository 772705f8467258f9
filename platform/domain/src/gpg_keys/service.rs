use platform_db::{Db, DbError, Guard, sql};
use platform_openpgp::PublicKey;
use serde::Deserialize;
use storage_node_api::Timestamp;

use crate::audit::Event;
use crate::gpg_keys::GpgKeyError;
use crate::guarded::try_execute;
use crate::keys::RemoveKeyError;
use crate::{AccountId, Accounts, KeyId};

/// The OpenPGP keys of accounts. Cheap to clone.
#[derive(Clone, Debug)]
pub struct GpgKeys {
    pub(super) db: Db,
    pub(super) accounts: Accounts,
}

/// An OpenPGP key of an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GpgKey {
    /// Its row's id.
    pub id: KeyId,
    /// The key with its addresses and subkeys.
    pub public: PublicKey,
    /// Whether the account has proved that it holds the private key.
    pub is_verified: bool,
    /// When it was added.
    pub created: Timestamp,
}

#[derive(Deserialize)]
struct Row {
    id: KeyId,
    content: String,
    is_verified: bool,
    created: Timestamp,
}

impl GpgKeys {
    pub(crate) fn new(db: Db, accounts: Accounts) -> Self {
        Self { db, accounts }
    }

    /// Returns all keys of an account, the oldest first.
    #[boxed::future]
    pub async fn list(&self, account: AccountId) -> Result<Vec<GpgKey>, DbError> {
        let query = "SELECT id, content, is_verified, created FROM gpg_keys WHERE user_id = $1 \
                     ORDER BY created, id";
        let rows: Vec<Row> = self.db.fetch_all(sql!(query, account)).await?;
        let parse = |row: Row| {
            let damaged = || DbError::Decode(format!("GPG key {} is damaged", row.id));
            Ok(GpgKey {
                public: PublicKey::from_stored(row.content).ok_or_else(damaged)?,
                id: row.id,
                is_verified: row.is_verified,
                created: row.created,
            })
        };
        rows.into_iter().map(parse).collect()
    }

    /// Finds a key of an account by its long key id or its fingerprint.
    #[boxed::future]
    pub async fn find(&self, account: AccountId, key_id: &str) -> Result<GpgKey, GpgKeyError> {
        let wanted = key_id.trim().to_ascii_uppercase();
        let wanted = wanted.trim_start_matches("0X").trim_start_matches('0');
        let is_wanted = |key: &GpgKey| {
            let primary = key.public.primary();
            let names = [&primary.key_id, &primary.fingerprint];
            names
                .iter()
                .any(|name| name.trim_start_matches('0') == wanted)
        };
        let key = self.list(account).await?.into_iter().find(is_wanted);
        key.ok_or(GpgKeyError::NotFound)
    }

    /// Removes a key. Its signatures are no longer verified.
    #[boxed::future]
    pub async fn remove(&self, account: AccountId, id: KeyId) -> Result<(), RemoveKeyError> {
        let row = "gpg_keys WHERE user_id = $1 AND id = $2";
        let find = sql!(format!("SELECT fingerprint FROM {row}"), account, id);
        let fingerprint: Option<String> = self.db.fetch_optional(find).await?;
        let event = Event::new(
            "gpg_key.delete",
            fingerprint.ok_or(RemoveKeyError::NotFound)?,
        );
        let batch = vec![
            sql!(format!("DELETE FROM {row}"), account, id).guarded(Guard::Rows(1)),
            event.owner(account).statement(&self.db),
        ];
        let was_found = try_execute(&self.db, batch).await?;
        was_found.then_some(()).ok_or(RemoveKeyError::NotFound)
    }
}

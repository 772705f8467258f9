//! The stored passkeys.

use domain::accounts::OwnedData;
use domain::audit::Event;
use domain::{AccountId, User};
use platform_db::{Db, DbError, Guard, Schema, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use sha2::{Digest, Sha256};
use webauthn_rs::prelude::{Passkey, Uuid};

use crate::error::PasskeyError;
use crate::limits::{NAME_CHARS, PASSKEYS_PER_ACCOUNT};

pub(crate) const SCHEMA: Schema = Schema {
    module: "passkeys",
    migrations: &[("passkeys and used challenges", TABLES)],
};

/// `credential` is the JSON of webauthn-rs, with the public key and the signature counter.
/// `credential_key` is the SHA-256 of its id.
const TABLES: &str = "
CREATE TABLE passkeys (
    id BIGINT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    credential_key TEXT NOT NULL,
    credential TEXT NOT NULL,
    created BIGINT NOT NULL,
    last_used BIGINT,
    CONSTRAINT passkeys_credential UNIQUE (credential_key)
);
CREATE INDEX passkeys_user ON passkeys (user_id, created, id);
CREATE TABLE used_passkey_challenges (
    id BIGINT NOT NULL PRIMARY KEY,
    expires BIGINT NOT NULL
);
CREATE INDEX used_passkey_challenges_expiry ON used_passkey_challenges (expires)
";

pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "passkeys",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &["DELETE FROM passkeys WHERE user_id = $1"],
};

const SELECT: &str = "SELECT id, user_id, name, credential, created, last_used FROM passkeys";

#[derive(Debug, Deserialize)]
pub(crate) struct StoredPasskey {
    pub(crate) id: i64,
    pub(crate) user_id: AccountId,
    pub(crate) name: String,
    credential: String,
    pub(crate) created: Timestamp,
    pub(crate) last_used: Option<Timestamp>,
}

/// Returns the user handle that an authenticator stores with an account's passkey.
pub(crate) fn user_handle(account: AccountId) -> Uuid {
    Uuid::from_u64_pair(0, account.0.unsigned_abs())
}

pub(crate) fn check_name(name: &str) -> Result<&str, PasskeyError> {
    let name = name.trim();
    let fits = (1..=NAME_CHARS).contains(&name.chars().count());
    (fits && !name.contains(char::is_control))
        .then_some(name)
        .ok_or(PasskeyError::Name)
}

fn credential_key(id: &[u8]) -> String {
    hex::encode(Sha256::digest(id))
}

/// Commits statements, each with the error for which its guard stands.
async fn execute(
    db: &Db,
    guarded: Vec<(Statement, PasskeyError)>,
    event: Event,
) -> Result<(), PasskeyError> {
    let (mut batch, errors): (Vec<_>, Vec<_>) = guarded.into_iter().unzip();
    batch.push(event.statement(db));
    db.execute(batch).await.map(drop).map_err(|error| {
        let refusal = error
            .failed_guard()
            .and_then(|at| errors.into_iter().nth(at));
        refusal.unwrap_or(error.into())
    })
}

/// Lists a user's passkeys, oldest first.
pub(crate) async fn list(db: &Db, user: &User) -> Result<Vec<StoredPasskey>, DbError> {
    let query = format!("{SELECT} WHERE user_id = $1 ORDER BY created, id");
    db.fetch_all(sql!(query, user.id)).await
}

pub(crate) async fn get(db: &Db, user: &User, id: i64) -> Result<StoredPasskey, PasskeyError> {
    let query = format!("{SELECT} WHERE id = $1 AND user_id = $2");
    let found = db.fetch_optional(sql!(query, id, user.id)).await?;
    found.ok_or(PasskeyError::NotFound)
}

pub(crate) async fn by_credential(db: &Db, id: &[u8]) -> Result<Option<StoredPasskey>, DbError> {
    let query = format!("{SELECT} WHERE credential_key = $1");
    db.fetch_optional(sql!(query, credential_key(id))).await
}

/// Stores a passkey, and uses up its challenge.
pub(crate) async fn add(
    db: &Db,
    user: &User,
    name: &str,
    passkey: &Passkey,
    consume: Statement,
) -> Result<(), PasskeyError> {
    let is_full = "SELECT user_id FROM passkeys WHERE user_id = $1 \
                   GROUP BY user_id HAVING count(*) >= $2";
    let is_full = sql!(is_full, user.id, PASSKEYS_PER_ACCOUNT);
    let insert = sql!(
        "INSERT INTO passkeys (id, user_id, name, credential_key, credential, created) \
         VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT DO NOTHING",
        db.new_id(),
        user.id,
        name,
        credential_key(passkey.cred_id()),
        serde_json::to_string(passkey)?,
        db.now(),
    );
    let guarded = vec![
        (consume, PasskeyError::Challenge),
        (is_full.guarded(Guard::Rows(0)), PasskeyError::TooMany),
        (insert.guarded(Guard::Rows(1)), PasskeyError::Duplicate),
    ];
    execute(
        db,
        guarded,
        Event::new("passkey.create", name).owner(user.id),
    )
    .await
}

impl StoredPasskey {
    pub(crate) fn passkey(&self) -> Result<Passkey, PasskeyError> {
        Ok(serde_json::from_str(&self.credential)?)
    }

    /// Stores the passkey's new counter, and uses up the challenge of the sign-in.
    pub(crate) async fn record_use(
        &self,
        db: &Db,
        user: &User,
        updated: &Passkey,
        consume: Statement,
    ) -> Result<(), PasskeyError> {
        let update = sql!(
            "UPDATE passkeys SET credential = $1, last_used = $2 WHERE id = $3 AND credential = $4",
            serde_json::to_string(updated)?,
            db.now(),
            self.id,
            self.credential,
        );
        let guarded = vec![
            (consume, PasskeyError::Challenge),
            (update.guarded(Guard::Rows(1)), PasskeyError::Changed),
        ];
        execute(db, guarded, self.event("passkey.use").by(user)).await
    }

    pub(crate) async fn rename(&self, db: &Db, name: &str) -> Result<(), PasskeyError> {
        let name = check_name(name)?;
        let update = sql!("UPDATE passkeys SET name = $1 WHERE id = $2", name, self.id);
        let guarded = vec![(update.guarded(Guard::Rows(1)), PasskeyError::NotFound)];
        execute(db, guarded, self.event("passkey.rename").detail("to", name)).await
    }

    pub(crate) async fn remove(&self, db: &Db) -> Result<(), PasskeyError> {
        let delete = sql!("DELETE FROM passkeys WHERE id = $1", self.id);
        let guarded = vec![(delete.guarded(Guard::Rows(1)), PasskeyError::NotFound)];
        execute(db, guarded, self.event("passkey.delete")).await
    }

    fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.name).owner(self.user_id)
    }
}

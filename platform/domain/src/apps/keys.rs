//! The public keys of apps.

use platform_db::sql;
use runtime::Timestamp;
use serde::Deserialize;

use super::app::revoke_tokens;
use super::{App, Apps, Result};
use crate::limits::KEYS_PER_APP;
use crate::organizations::OrganizationError;
use crate::{AccountId, DbError};

/// A key with which an app signs its JWTs.
#[derive(Clone, Debug, Deserialize)]
pub struct AppKey {
    /// Its id.
    pub id: i64,
    /// The user who received the private half.
    pub creator_id: AccountId,
    /// The public half in PKCS #1, as Base64.
    pub public_key: String,
    /// The hash by which people recognise it.
    pub fingerprint: String,
    /// When it was made.
    pub created: Timestamp,
}

impl Apps<'_> {
    /// Lists an app's keys, newest first.
    #[boxed::future]
    pub async fn keys(&self, app: i64) -> Result<Vec<AppKey>, DbError> {
        self.db
            .fetch_all(sql!(
                "SELECT id, creator_id, public_key, fingerprint, created FROM app_keys \
                 WHERE app_id = $1 ORDER BY created DESC",
                app
            ))
            .await
    }

    /// Adds a key.
    #[boxed::future]
    pub async fn add_key(&self, app: &App, key: &AppKey) -> Result {
        let mut change = app.change();
        change.forbid(
            sql!(
                "SELECT id FROM app_keys WHERE app_id = $1 LIMIT 1 OFFSET $2",
                app.id,
                KEYS_PER_APP - 1
            ),
            OrganizationError::Refused("an app has at most 25 keys: delete one first"),
        );
        let insert = "INSERT INTO app_keys (id, app_id, creator_id, public_key, fingerprint, created) VALUES ($1, $2, $3, $4, $5, $6)";
        change.batch.push(sql!(
            insert,
            key.id,
            app.id,
            key.creator_id,
            key.public_key,
            key.fingerprint,
            key.created
        ));
        change
            .commit(
                self.db,
                app.event("app.add_key")
                    .detail("key", key.id)
                    .detail("fingerprint", &key.fingerprint),
            )
            .await
    }

    /// Deletes a key, and revokes the app's tokens in case the key has leaked.
    #[boxed::future]
    pub async fn delete_key(&self, app: &App, id: i64) -> Result {
        let mut change = app.change();
        change.require(
            sql!(
                "DELETE FROM app_keys WHERE id = $1 AND app_id = $2",
                id,
                app.id
            ),
            OrganizationError::NotFound("key"),
        );
        change.batch.push(revoke_tokens(app));
        change
            .commit(self.db, app.event("app.delete_key").detail("key", id))
            .await
    }
}

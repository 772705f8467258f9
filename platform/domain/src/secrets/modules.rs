//! The secrets of modules. They share one table, so a rotation needs to know no module.

use platform_db::{Batch, DbError, SqlBuilder, Statement, sql};
use platform_secrets::Key;

use crate::secrets::{SecretError, Secrets};

/// The secrets that one batch re-encrypts.
const SECRETS_PER_BATCH: u32 = 50;

/// A kind, the id of a holder, and the encrypted value.
type Row = (String, i64, String);

fn purpose(kind: &str, holder: i64) -> String {
    format!("module_secrets/{kind}/{holder}")
}

impl Secrets {
    /// Returns the statement that sets the secret of a module's row, such as a `webhook`. The module
    /// must [`delete`](Self::delete) it together with that row.
    #[boxed::future]
    pub async fn store(
        &self,
        kind: &str,
        holder: i64,
        plaintext: &str,
    ) -> Result<Statement, SecretError> {
        Ok(sql!(
            "INSERT INTO module_secrets (kind, holder, encrypted) VALUES ($1, $2, $3) \
             ON CONFLICT (kind, holder) DO UPDATE SET encrypted = $3",
            kind,
            holder,
            self.encrypt(&purpose(kind, holder), plaintext).await?
        ))
    }

    /// Returns a secret that [`store`](Self::store) has set.
    #[boxed::future]
    pub async fn load(&self, kind: &str, holder: i64) -> Result<Option<String>, SecretError> {
        let query = "SELECT encrypted FROM module_secrets WHERE kind = $1 AND holder = $2";
        let stored: Option<String> = self.db.fetch_optional(sql!(query, kind, holder)).await?;
        let plaintext = stored.map(|stored| self.decrypt(&purpose(kind, holder), &stored));
        Ok(plaintext.transpose()?)
    }

    /// Returns the statement that deletes a secret, if it exists.
    pub fn delete(kind: &str, holder: i64) -> Statement {
        let delete = "DELETE FROM module_secrets WHERE kind = $1 AND holder = $2";
        sql!(delete, kind, holder)
    }

    /// Returns the statement that deletes the secrets of the holders whose ids a query selects.
    pub fn delete_selected(kind: &str, holders: Statement) -> Statement {
        let delete = "DELETE FROM module_secrets WHERE kind = $1 AND holder IN";
        SqlBuilder::new(sql!(delete, kind))
            .push_subquery(holders)
            .build()
    }

    /// Re-encrypts the modules' secrets, and returns how many cannot be decrypted.
    pub(super) async fn rotate_module_secrets(&self, key: &Key) -> Result<u64, DbError> {
        let (mut rows, mut unreadable) = (self.module_secrets_after(None).await?, 0);
        while !rows.is_empty() {
            let mut batch = Batch::new();
            for (kind, holder, stored) in &rows {
                let purpose = purpose(kind, *holder);
                let Ok(secret) = self.decrypt(&purpose, stored) else {
                    unreadable += 1;
                    continue;
                };
                let encrypted = key.encrypt(&purpose, &secret, &*self.db.runtime().random);
                let update = "UPDATE module_secrets SET encrypted = $1 \
                              WHERE kind = $2 AND holder = $3 AND encrypted = $4";
                batch.push(sql!(update, encrypted, kind, holder, stored));
            }
            if !batch.is_empty() {
                self.db.execute(batch).await?;
            }
            rows = self.module_secrets_after(rows.last()).await?;
        }
        Ok(unreadable)
    }

    pub(super) async fn module_secrets_after(
        &self,
        last: Option<&Row>,
    ) -> Result<Vec<Row>, DbError> {
        let (kind, holder) = last.map_or(("", 0), |(kind, holder, _)| (kind.as_str(), *holder));
        let query = "SELECT kind, holder, encrypted FROM module_secrets \
                     WHERE kind >= $1 AND (kind > $1 OR holder > $2) ORDER BY kind, holder LIMIT $3";
        let query = sql!(query, kind, holder, SECRETS_PER_BATCH);
        self.db.fetch_all(query).await
    }
}

use platform_db::DbError;

use crate::accounts::{USER_COLUMNS, read_user};
use crate::keys::key::{KEY_COLUMNS, read_key};
use crate::keys::{Key, KeyOwner, Keys};
use crate::{KeyId, Page, Slice, User};

impl Keys {
    /// An owner's keys in the order in which they were added.
    #[boxed::future]
    pub async fn list(&self, owner: KeyOwner, slice: Slice) -> Result<Page<Key>, DbError> {
        let (of_owner, parameter) = owner.condition();
        let sql = format!(
            "SELECT {KEY_COLUMNS} FROM keys k WHERE {of_owner} \
             ORDER BY k.created, k.id LIMIT $2 OFFSET $3"
        );
        let [limit, offset] = slice.params();
        let rows = self.db.query(&sql, [parameter, limit, offset]).await?;
        let items = rows
            .into_iter()
            .map(|mut row| read_key(&mut row))
            .collect::<Result<_, _>>()?;
        Ok(Page {
            items,
            total: self.count(owner).await?,
        })
    }

    /// The owner's key of that id.
    #[boxed::future]
    pub async fn get(&self, owner: KeyOwner, id: KeyId) -> Result<Option<Key>, DbError> {
        self.one(owner, "k.id = $2", id.into()).await
    }

    /// Finds the key of any account, with that account.
    #[boxed::future]
    pub async fn get_with_account(&self, id: KeyId) -> Result<Option<(User, Key)>, DbError> {
        let sql = format!(
            "SELECT {USER_COLUMNS}, {KEY_COLUMNS} FROM keys k JOIN users u ON u.id = k.user_id \
             WHERE k.id = $1 AND k.repository_id IS NULL"
        );
        let Some(mut row) = self.db.query(&sql, [id.into()]).await?.into_iter().next() else {
            return Ok(None);
        };
        Ok(Some((read_user(&mut row)?, read_key(&mut row)?)))
    }

    /// The owner's key with that fingerprint.
    #[boxed::future]
    pub async fn find(&self, owner: KeyOwner, fingerprint: &str) -> Result<Option<Key>, DbError> {
        // No database takes every text; these are no key's anyway.
        if fingerprint.chars().any(char::is_control) {
            return Ok(None);
        }
        self.one(owner, "k.fingerprint = $2", fingerprint.into())
            .await
    }

    async fn one(
        &self,
        owner: KeyOwner,
        condition: &str,
        value: storage_node_api::metadata::Value,
    ) -> Result<Option<Key>, DbError> {
        let (of_owner, parameter) = owner.condition();
        let sql = format!("SELECT {KEY_COLUMNS} FROM keys k WHERE {of_owner} AND {condition}");
        let rows = self.db.query(&sql, [parameter, value]).await?;
        rows.into_iter()
            .next()
            .map(|mut row| read_key(&mut row))
            .transpose()
    }

    pub(super) async fn count(&self, owner: KeyOwner) -> Result<u64, DbError> {
        let (of_owner, parameter) = owner.condition();
        let sql = format!("SELECT COUNT(*) FROM keys k WHERE {of_owner}");
        let rows = self.db.query(&sql, [parameter]).await?;
        let total = rows
            .into_iter()
            .next()
            .map_or(Ok(0), |mut row| row.integer())?;
        Ok(total.unsigned_abs())
    }
}

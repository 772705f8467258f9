//! The provisioned users and groups that single sign-on looks up.

use async_trait::async_trait;
use domain::AccountId;
use frontend_sso::Provisioning;
use platform_db::{Db, DbError, sql};

const USERS: &str = "SELECT a.account_id, r.name FROM scim_resources r \
     JOIN scim_accounts a ON a.resource_id = r.id WHERE r.provider = $1 AND r.kind = 'User'";

#[derive(Debug)]
pub(crate) struct Provisioned(pub(crate) Db);

#[async_trait]
impl Provisioning for Provisioned {
    async fn account_by_id(&self, provider: &str, id: &str) -> Result<Option<AccountId>, DbError> {
        let select = sql!(
            format!("{USERS} AND r.external_id = $2 LIMIT 2"),
            provider,
            id
        );
        let found: Vec<(AccountId, String)> = self.0.fetch_all(select).await?;
        Ok((found.len() == 1).then(|| found[0].0))
    }

    async fn account_by_name(
        &self,
        provider: &str,
        name: &str,
    ) -> Result<Option<AccountId>, DbError> {
        let key = name.to_lowercase().replace('\0', "");
        let select = sql!(format!("{USERS} AND r.name_key = $2"), provider, key);
        let found: Option<(AccountId, String)> = self.0.fetch_optional(select).await?;
        // In lower case, other scripts can turn into the letters of someone else's name.
        Ok(
            found
                .and_then(|(account, stored)| stored.eq_ignore_ascii_case(name).then_some(account)),
        )
    }

    async fn manages(&self, account: AccountId) -> Result<bool, DbError> {
        let select = "SELECT account_id FROM scim_accounts WHERE account_id = $1 LIMIT 1";
        let found: Option<AccountId> = self.0.fetch_optional(sql!(select, account)).await?;
        Ok(found.is_some())
    }

    async fn groups_of(
        &self,
        provider: &str,
        account: AccountId,
    ) -> Result<Option<Vec<String>>, DbError> {
        // Without a usable token nothing keeps the groups up to date, so they no longer count.
        let select = "SELECT g.name, g.external_id FROM scim_accounts a \
             LEFT JOIN scim_members m ON m.resource_id = a.resource_id AND a.is_active = 1 \
             LEFT JOIN scim_resources g ON g.id = m.group_id \
             WHERE a.account_id = $1 AND a.provider = $2 AND a.has_groups = 1 \
             AND (a.is_pending = 1 OR EXISTS (SELECT t.id FROM scim_tokens t \
             JOIN users u ON u.id = t.creator_id AND u.is_admin = 1 AND u.is_active = 1 \
             WHERE t.provider = $2 AND (t.expires IS NULL OR t.expires > $3)))";
        let rows: Vec<(Option<String>, Option<String>)> = self
            .0
            .fetch_all(sql!(select, account, provider, self.0.now()))
            .await?;
        if rows.is_empty() {
            return Ok(None);
        }
        // A user who may name a group must not pass it off as one that the settings name by its id.
        let names = rows
            .into_iter()
            .flat_map(|(name, id)| [name.filter(|name| !is_uuid(name)), id]);
        Ok(Some(names.flatten().collect()))
    }
}

fn is_uuid(text: &str) -> bool {
    let text = text.trim();
    text.len() == 36 && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-')
}

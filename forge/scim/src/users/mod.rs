//! Changing, deactivating and deleting users, each in one batch with its account.

mod create;
mod matching;
mod profile;

use std::collections::BTreeSet;

use domain::AccountId;
use domain::accounts::AccountEdit;
use platform_db::{Batch, SqlBuilder, Statement, ToValue, sql};
use serde::Deserialize;
use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::protocol::items;
use crate::resource::{Directory, Resource};
use crate::rights;

/// The link between a provider and an account.
#[derive(Debug, Deserialize)]
struct Link {
    account_id: AccountId,
    /// `None` once the provider has deleted the user.
    resource_id: Option<i64>,
    /// The user's id and login when they were last active.
    person_key: String,
    login: Option<String>,
    /// The user's state at the provider.
    is_active: bool,
    /// Whether the provider disabled the account. It never undoes what an administrator did.
    has_disabled: bool,
}

impl Directory<'_> {
    /// Replaces a user's attributes. Without `active`, the user keeps its state.
    pub(crate) async fn replace_user(
        &self,
        previous: &Resource,
        document: Value,
    ) -> Result<Resource> {
        let link = self.link_of(previous).await?;
        let is_active = document["active"].as_bool().unwrap_or(link.is_active);
        let action = match (link.is_active, is_active) {
            (true, true) if document == previous.document => return Ok(previous.clone()),
            (true, false) => "scim_user.deactivate",
            (false, true) => "scim_user.reactivate",
            _ => "scim_user.update",
        };
        let user = previous.revise(self.db, document);
        let mut batch = Batch::from(self.store(Some(previous), &user).await?);
        if is_active && !link.is_active {
            Box::pin(self.check_reactivation(&link, &user)).await?;
            batch.push(self.claimant(&user)?.close_requests());
        }
        batch.extend(index_emails(&user));
        batch.push(
            self.event(action, &user)
                .owner(link.account_id)
                .statement(self.db),
        );
        self.save_account(&link, &user, is_active, batch).await?;
        Ok(user)
    }

    /// Deletes a user, and deactivates its account.
    pub(crate) async fn delete_user(&self, user: &Resource) -> Result<()> {
        let link = self.link_of(user).await?;
        let event = self.event("scim_user.delete", user).owner(link.account_id);
        let mut batch = Batch::from(vec![user.delete(), event.statement(self.db)]);
        for statement in [
            "DELETE FROM scim_emails WHERE resource_id = $1",
            "DELETE FROM scim_members WHERE resource_id = $1",
            "UPDATE scim_accounts SET resource_id = NULL WHERE resource_id = $1",
        ] {
            batch.push(sql!(statement, user.id));
        }
        self.save_account(&link, user, false, batch).await
    }

    async fn link(&self, condition: Statement) -> Result<Option<Link>> {
        let select = "SELECT account_id, resource_id, person_key, login, is_active, has_disabled FROM scim_accounts WHERE";
        let query = SqlBuilder::new(sql!(select)).push(condition).build();
        Ok(self.db.fetch_optional(query).await?)
    }

    async fn link_of(&self, user: &Resource) -> Result<Link> {
        let link = self.link(sql!("resource_id = $1", user.id)).await?;
        let mut link = link.ok_or_else(ScimError::race)?;
        link.login.get_or_insert_with(|| user.name().to_owned());
        Ok(link)
    }

    /// Commits `batch` together with the account's new state.
    async fn save_account(
        &self,
        link: &Link,
        user: &Resource,
        is_active: bool,
        mut batch: Batch,
    ) -> Result<()> {
        let accounts = &self.module.state.forge.accounts;
        let account = accounts
            .person(link.account_id)
            .await?
            .ok_or_else(ScimError::race)?;
        let full_name = profile::full_name(user);
        let mut edit = AccountEdit::default();
        // A deactivation leaves the profile alone, so that no fault in it can keep access open.
        if is_active {
            edit.is_active = link.has_disabled.then_some(true);
            edit.full_name = full_name.as_deref();
            edit.email = self.new_email(user, account.id).await?;
        } else if link.is_active || account.is_active {
            edit.is_active = Some(false);
            accounts.revoke_credentials(&account, &mut batch);
        }
        batch.push(sql!(
            "UPDATE scim_accounts SET person_key = CASE WHEN $4 = 1 THEN $3 ELSE person_key END, \
             login = CASE WHEN $4 = 1 THEN $6 ELSE COALESCE(login, $7) END, is_active = $4, has_disabled = $5, \
             revision = revision + 1, is_pending = 1 WHERE account_id = $1 AND provider = $2",
            account.id,
            self.provider,
            profile::person_key(user),
            is_active,
            !is_active && (link.has_disabled || account.is_active),
 user.name(),
 link.login.as_deref().unwrap_or(user.name()),
        ));
        rights::enqueue(self.db, &mut batch)?;
        accounts.edit_with(&account, edit, batch).await?;
        Ok(())
    }

    /// Returns the user's address, unless the account has verified it already.
    async fn new_email<'u>(
        &self,
        user: &'u Resource,
        account: AccountId,
    ) -> Result<Option<&'u str>> {
        let Some(email) = profile::email(user)? else {
            return Ok(None);
        };
        match self.module.state.forge.accounts.email_holder(email).await? {
            None => Ok(Some(email)),
            Some(holder) if holder == account => Ok(None),
            Some(_) => Err(ScimError::conflict(format!("another account uses {email}"))),
        }
    }
}

fn index_emails(user: &Resource) -> Vec<Statement> {
    let emails = items(&user.document["emails"]).iter();
    let keys: BTreeSet<_> = emails
        .filter_map(|it| Some(it["value"].as_str()?.to_lowercase()))
        .collect();
    let mut statements = vec![sql!(
        "DELETE FROM scim_emails WHERE resource_id = $1",
        user.id
    )];
    if !keys.is_empty() {
        let mut insert = SqlBuilder::new(sql!("INSERT INTO scim_emails (resource_id, email_key)"));
        insert.push_values(keys.iter().map(|key| [user.id.to_value(), key.to_value()]));
        statements.push(insert.build());
    }
    statements
}

//! Giving a new user an account.

use domain::User;
use domain::accounts::{CreateUserError, NewUser};
use frontend_sso::account_names;
use platform_db::{Batch, Guard, Statement, sql};
use serde_json::Value;

use crate::error::{Result, ScimError};
use crate::protocol::attributes::Kind;
use crate::resource::{Directory, Resource};
use crate::users::{Link, index_emails, profile};

impl Directory<'_> {
    pub(crate) async fn create_user(&self, mut document: Value) -> Result<Resource> {
        let is_active = document["active"] != false;
        document["active"] = is_active.into();
        let mut user = Resource::new(self.db, Kind::User, document.clone());
        let mut statements = self.store(None, &user).await?;
        if let Some((account, link)) = Box::pin(self.existing_account(&user)).await? {
            let link = link.unwrap_or_else(|| Link {
                account_id: account.id,
                resource_id: None,
                person_key: profile::person_key(&user),
                login: None,
                is_active: true,
                has_disabled: false,
            });
            statements.push(self.claimant(&user)?.close_requests());
            statements.extend(self.link_statements(&user, &account));
            self.save_account(&link, &user, is_active, Batch::from(statements))
                .await?;
            return Ok(user);
        }
        // An account starts active. If the second step fails, the provider sees that and repeats it.
        user.document["active"] = true.into();
        self.create_account(&user).await?;
        match is_active {
            true => Ok(user),
            false => self.replace_user(&user, document).await,
        }
    }

    async fn create_account(&self, user: &Resource) -> Result<()> {
        let accounts = &self.module.state.forge.accounts;
        let (email, placeholder) = (
            profile::email(user)?,
            format!("{}{}", user.id, profile::NO_ADDRESS),
        );
        let full_name = profile::full_name(user).unwrap_or_default();
        let mut stored = self.store(None, user).await?;
        stored.push(self.claimant(user)?.close_requests());
        for name in account_names(user.name()) {
            let new = NewUser {
                name: &name,
                email: email.unwrap_or(&placeholder),
                full_name: &full_name,
                is_email_unverified: email.is_none(),
                ..NewUser::default()
            };
            let link =
                |account: &User| [stored.clone(), self.link_statements(user, account)].concat();
            match Box::pin(accounts.create_external(new, link)).await {
                Ok(_) => return Ok(()),
                Err(CreateUserError::Name(_)) => {}
                // Every violated constraint is reported so, also that of a concurrent request for this user.
                Err(CreateUserError::NameTaken(_)) => drop(self.store(None, user).await?),
                Err(CreateUserError::EmailTaken(_)) => return Err(ScimError::race()),
                Err(error) => return Err(error.into()),
            }
        }
        Err(ScimError::conflict(format!(
            "no account name like {:?} is free",
            user.name()
        )))
    }

    fn link_statements(&self, user: &Resource, account: &User) -> Vec<Statement> {
        let link = sql!(
            "INSERT INTO scim_accounts (account_id, provider, resource_id, person_key, is_active, \
             has_disabled, has_groups, revision, is_pending, login) VALUES ($1, $2, $3, $4, 1, 0, 0, 0, 0, $5) \
             ON CONFLICT (account_id, provider) DO UPDATE SET resource_id = $3, person_key = $4, login = $5 \
             WHERE scim_accounts.resource_id IS NULL",
            account.id,
            self.provider,
            user.id,
            profile::person_key(user),
            user.name(),
        );
        let event = self.event("scim_user.create", user).owner(account.id);
        let mut statements = index_emails(user);
        statements.push(link.guarded(Guard::Rows(1)));
        statements.push(event.detail("account", &account.name).statement(self.db));
        statements
    }
}

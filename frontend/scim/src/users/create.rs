//! Finding or creating the account of a new user.

use domain::accounts::{CreateUserError, NewUser};
use domain::{AccountId, User};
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
        if let Some(account) = self.existing_account(&user).await? {
            let link = self.free_link(&account).await?;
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

    /// Finds the account of a returning user, of one who has signed in, or with the same verified address.
    async fn existing_account(&self, user: &Resource) -> Result<Option<User>> {
        let (accounts, email) = (&self.module.state.forge.accounts, profile::email(user)?);
        let former = "SELECT account_id FROM scim_accounts \
             WHERE provider = $1 AND person_key = $2 AND resource_id IS NULL LIMIT 1";
        let former = sql!(former, self.provider, profile::person_key(user));
        if let Some(id) = self.db.fetch_optional(former).await? {
            return Ok(accounts.person(id).await?);
        }
        let may_link = self.module.sso.links_by_email(self.provider);
        let holder = match email {
            Some(email) => accounts.email_holder(email).await?,
            None => None,
        };
        let signed_in = self.signed_in_account(user).await?;
        let Some(id) = signed_in.map(|(id, _)| id).or(holder) else {
            return Ok(None);
        };
        let account = accounts.person(id).await?;
        let account = account.ok_or_else(|| {
            ScimError::conflict("the address belongs to an account that is not a person's")
        })?;
        // A login can pass on to someone else, so it counts only together with the address.
        let has_address = email.is_some_and(|it| {
            it.is_ascii() && (holder == Some(id) || it.eq_ignore_ascii_case(&account.email))
        });
        let problem = match signed_in {
            _ if !account.is_active && user.document["active"] == true => {
                "is disabled; an administrator must enable it for the same person, \
                 or change its address and unlink it for another"
            }
            Some((_, true)) => return Ok(Some(account)),
            _ if !may_link => "link_by_email is off for this provider",
            _ if !has_address => {
                "has another address; an administrator must correct that, or unlink it"
            }
            _ => return Ok(Some(account)),
        };
        Err(ScimError::conflict(format!(
            "the account {} has this user's address or identity, but {problem}",
            account.name
        )))
    }

    /// Returns the account with the user's identity, and whether its subject matches and not only its login.
    async fn signed_in_account(&self, user: &Resource) -> Result<Option<(AccountId, bool)>> {
        let select = sql!(
            "SELECT account_id, CASE WHEN subject = $2 THEN 2 WHEN lower(subject) = $3 THEN 1 \
             ELSE 0 END AS strength FROM sso_identities \
             WHERE provider = $1 AND (subject = $2 OR lower(subject) = $3 OR lower(login) = $3) \
             ORDER BY strength DESC, created DESC LIMIT 1",
            self.provider,
            user.external_id().unwrap_or_default(),
            user.name().to_ascii_lowercase(),
        );
        let found: Option<(AccountId, i64)> = self.db.fetch_optional(select).await?;
        Ok(found.map(|(account, strength)| (account, strength > 0)))
    }

    /// Returns an account's link, unless another user has it.
    async fn free_link(&self, account: &User) -> Result<Link> {
        let condition = sql!(
            "account_id = $1 AND provider = $2",
            account.id,
            self.provider
        );
        match self.link(condition).await? {
            Some(Link {
                resource_id: Some(other),
                ..
            }) => {
                let name = &account.name;
                Err(ScimError::conflict(format!(
                    "the user {other} already has this address or identity, and the account {name}"
                )))
            }
            Some(link) => Ok(link),
            None => Ok(Link {
                account_id: account.id,
                resource_id: None,
                is_active: true,
                has_disabled: false,
            }),
        }
    }

    async fn create_account(&self, user: &Resource) -> Result<()> {
        let accounts = &self.module.state.forge.accounts;
        let (email, placeholder) = (profile::email(user)?, format!("{}@scim.invalid", user.id));
        let full_name = profile::full_name(user).unwrap_or_default();
        let stored = self.store(None, user).await?;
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
             has_disabled, has_groups, revision, is_pending) VALUES ($1, $2, $3, $4, 1, 0, 0, 0, 0) \
             ON CONFLICT (account_id, provider) DO UPDATE SET resource_id = $3 \
             WHERE scim_accounts.resource_id IS NULL",
            account.id,
            self.provider,
            user.id,
            profile::person_key(user),
        );
        let event = self.event("scim_user.create", user).owner(account.id);
        let mut statements = index_emails(user);
        statements.push(link.guarded(Guard::Rows(1)));
        statements.push(event.detail("account", &account.name).statement(self.db));
        statements
    }
}

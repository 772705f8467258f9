//! The interface to a module, such as SCIM, through which providers manage accounts between sign-ins.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{AccountId, User};
use platform_db::DbError;

use crate::identity::Identity;
use crate::provider::Provider;
use crate::trace::Field;
use crate::{SsoModule, grants};

/// The users and groups that providers have provisioned.
#[async_trait]
pub trait Provisioning: Debug + Send + Sync {
    /// Returns the account of the only user with this id at the provider.
    async fn account_by_id(&self, provider: &str, id: &str) -> Result<Option<AccountId>, DbError>;

    /// Returns the account of the user with this name at the provider.
    async fn account_by_name(
        &self,
        provider: &str,
        name: &str,
    ) -> Result<Option<AccountId>, DbError>;

    /// Returns whether any provider has provisioned the account.
    async fn manages(&self, account: AccountId) -> Result<bool, DbError>;

    /// Returns an account's groups, if they replace those that a sign-in reports.
    async fn groups_of(
        &self,
        provider: &str,
        account: AccountId,
    ) -> Result<Option<Vec<String>>, DbError>;
}

impl SsoModule {
    /// Makes sign-ins use provisioned accounts and groups.
    pub fn set_provisioning(&self, provisioning: Arc<dyn Provisioning>) {
        self.provisioning.get_or_init(|| provisioning);
        self.attach_provisioning(&self.providers.get());
    }

    pub(crate) fn attach_provisioning(&self, providers: &[Arc<Provider>]) {
        let Some(provisioning) = self.provisioning.get() else {
            return;
        };
        for provider in providers.iter().filter(|it| it.directory().is_none()) {
            provider
                .provisioning
                .get_or_init(|| Arc::clone(provisioning));
        }
    }

    /// Returns the name and label of each provider that can provision. LDAP has its own synchronisation.
    pub fn provisioning_providers(&self) -> Vec<(String, String)> {
        let providers = self.providers.get();
        let providers = providers.iter().filter(|it| it.directory().is_none());
        providers
            .map(|it| (it.name.clone(), it.label.clone()))
            .collect()
    }

    /// Returns whether a provider's users are linked to the accounts with their addresses.
    pub fn links_by_email(&self, provider: &str) -> bool {
        self.provider(provider)
            .is_some_and(|it| it.config.links_by_email())
    }

    /// Gives a user the rights of these groups, and revokes those of the provider's other groups.
    #[boxed::future]
    pub async fn apply_groups(
        &self,
        provider: &str,
        user: &User,
        groups: Vec<String>,
    ) -> Result<(), DbError> {
        let identity = Identity {
            groups,
            ..Identity::default()
        };
        match self.provider(provider) {
            Some(provider) if identity.has_required_group(&provider.config) => {
                grants::apply(&self.state, &provider, &identity, user).await
            }
            _ => grants::revoke_all(&self.state, provider, user).await,
        }
    }
}

impl Provider {
    /// Returns the provisioned accounts that an identity's subject and its login lead to.
    pub(crate) async fn provisioned_accounts(
        &self,
        identity: &Identity,
    ) -> Result<[Option<AccountId>; 2], DbError> {
        let Some(users) = self.provisioning.get() else {
            return Ok([None; 2]);
        };
        let by_subject = match users.account_by_id(&self.name, &identity.subject).await? {
            None => users.account_by_name(&self.name, &identity.subject).await?,
            found => found,
        };
        Ok([
            by_subject,
            users.account_by_name(&self.name, &identity.login).await?,
        ])
    }

    /// Returns the identity with the account's provisioned groups, if it has any.
    pub(crate) async fn with_provisioned_groups(
        &self,
        identity: &Identity,
        account: Option<AccountId>,
    ) -> Result<Identity, DbError> {
        let mut identity = identity.clone();
        if let Some((provisioning, account)) = self.provisioning.get().zip(account)
            && let Some(groups) = provisioning.groups_of(&self.name, account).await?
        {
            identity.set_groups(Ok(groups));
            identity.trace.set_source(Field::Groups, "SCIM");
        }
        Ok(identity)
    }
}

//! The interface to a module, such as SCIM, through which providers manage accounts between sign-ins.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use domain::{AccountId, User};
use platform_db::DbError;

use crate::identity::Identity;
use crate::provider::Provider;
use crate::{SsoModule, grants};

/// The users and groups that providers have provisioned.
#[async_trait]
pub trait Provisioning: Debug + Send + Sync {
    /// Returns the account that was provisioned for an identity. `login` is given if it can be trusted.
    async fn account_of(
        &self,
        provider: &str,
        subject: &str,
        login: Option<&str>,
    ) -> Result<Option<AccountId>, DbError>;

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
        for provider in self.providers.iter().filter(|it| it.directory().is_none()) {
            provider
                .provisioning
                .get_or_init(|| Arc::clone(&provisioning));
        }
    }

    /// Returns the name and label of each provider that can provision. LDAP has its own synchronisation.
    pub fn provisioning_providers(&self) -> Vec<(&str, &str)> {
        let providers = self.providers.iter().filter(|it| it.directory().is_none());
        providers
            .map(|it| (it.name.as_str(), it.label.as_str()))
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
                grants::apply(&self.state, provider, &identity, user).await
            }
            _ => grants::revoke_all(&self.state, provider, user).await,
        }
    }
}

impl Provider {
    pub(crate) async fn provisioned_account(
        &self,
        identity: &Identity,
    ) -> Result<Option<AccountId>, DbError> {
        let Some(provisioning) = self.provisioning.get() else {
            return Ok(None);
        };
        // Like an address, a login can pass on to someone else.
        let login = self
            .config
            .links_by_email()
            .then_some(identity.login.as_str());
        provisioning
            .account_of(&self.name, &identity.subject, login)
            .await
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
            identity.groups = groups;
        }
        Ok(identity)
    }
}

//! Disables the accounts of users whom a provider has stopped admitting, and enables them when they return.

use domain::accounts::{AccountEdit, EditAccountError};
use domain::{AccountId, User};
use frontend_core::AppState;
use platform_db::{DbError, ReadPoint, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::grants;
use crate::identity::Identity;
use crate::provider::Provider;

pub(crate) const SELECT_LINKS: &str = "SELECT account_id, subject, disabled_at FROM sso_identities";

/// A row of [`SELECT_LINKS`].
#[derive(Deserialize)]
pub(crate) struct Link {
    pub(crate) account_id: AccountId,
    pub(crate) subject: String,
    disabled_at: Option<Timestamp>,
}

/// Revokes the rights of a leaver's groups, and disables the account unless the settings keep it.
pub(crate) async fn end_access(
    state: &AppState,
    provider: &Provider,
    user: &User,
) -> Result<(), DbError> {
    grants::revoke_all(state, &provider.name, user).await?;
    if provider.config.disable_missing == Some(false) {
        return Ok(());
    }
    // Revoking site administration has changed the account.
    let current = state.forge.accounts.by_id(user.id, ReadPoint::Linearizable);
    let Some(user) = current.await? else {
        return Ok(());
    };
    if let Some(user) = set_active(state, &user, false).await? {
        let record = sql!(
            "UPDATE sso_identities SET disabled_at = $3 WHERE account_id = $1 AND provider = $2",
            user.id,
            provider.name,
            user.updated,
        );
        state.forge.db.execute(record).await?;
    }
    Ok(())
}

/// Handles a linked user whose sign-in the required groups or the domains exclude. An account that has
/// another way to sign in, or that SCIM manages, loses only the rights of its groups.
pub(crate) async fn exclude_at_sign_in(
    state: &AppState,
    provider: &Provider,
    user: &User,
) -> Result<(), DbError> {
    let others = sql!(
        "SELECT account_id FROM sso_identities WHERE account_id = $1 AND provider <> $2 LIMIT 1",
        user.id,
        provider.name,
    );
    let other: Option<AccountId> = state.forge.db.fetch_optional(others).await?;
    let is_provisioned = match provider.provisioning.get() {
        Some(provisioning) => provisioning.manages(user.id).await?,
        None => false,
    };
    if other.is_some() || is_provisioned || state.forge.accounts.has_password(user.id).await? {
        return grants::revoke_all(state, &provider.name, user).await;
    }
    end_access(state, provider, user).await
}

/// Enables the account of a returning user at their sign-in.
pub(crate) async fn restore_at_sign_in(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
) -> Result<(), DbError> {
    if identity.validate().is_err() || identity.check_admission(&provider.config).is_err() {
        return Ok(());
    }
    let query = sql!(
        format!("{SELECT_LINKS} WHERE provider = $1 AND issuer = $2 AND subject = $3"),
        provider.name,
        identity.issuer,
        identity.subject,
    );
    let link: Option<Link> = state.forge.db.fetch_optional(query).await?;
    match link {
        Some(link) => restore(state, &link).await,
        None => Ok(()),
    }
}

/// Enables an account that [`end_access`] disabled, unless an administrator has changed it since.
pub(crate) async fn restore(state: &AppState, link: &Link) -> Result<(), DbError> {
    let Some(disabled_at) = link.disabled_at else {
        return Ok(());
    };
    let user = state.forge.accounts.person(link.account_id).await?;
    if let Some(user) = user.filter(|user| user.updated == disabled_at) {
        set_active(state, &user, true).await?;
    }
    Ok(())
}

/// Returns the changed account, or `None` if a rule forbids the change, as for the last administrator.
async fn set_active(
    state: &AppState,
    user: &User,
    is_active: bool,
) -> Result<Option<User>, DbError> {
    let edit = AccountEdit {
        is_active: Some(is_active),
        ..AccountEdit::default()
    };
    match state.forge.accounts.edit(user, edit).await {
        Ok(user) => Ok(Some(user)),
        Err(EditAccountError::Db(error)) => Err(error),
        Err(error) => {
            tracing::warn!(user = user.name, is_active, %error, "cannot enable or disable an account");
            Ok(None)
        }
    }
}

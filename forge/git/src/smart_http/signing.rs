use domain::{DbError, Viewer};
use frontend_core::signed_token::{Purpose, SigningKey};
use git_serve::{Nonces, Policy};

use crate::GitState;
use crate::limits::NONCE_LIFETIME;
use crate::smart_http::Target;

/// Enables signed pushes in the policy. The nonce is valid only for this viewer and this
/// repository, at any frontend.
pub(crate) async fn with_nonces(
    mut policy: Policy,
    state: &GitState,
    viewer: &Viewer,
    target: &Target,
) -> Result<Policy, DbError> {
    let key = SigningKey::of(state, Purpose::Nonce).await?;
    let account = viewer.account().map_or(0, |account| account.0);
    let scope = format!("{account} {}", target.full_name().to_lowercase());
    let now = state.runtime.clock.now().seconds();
    policy.receive.nonces = Some(Nonces::new(key.bytes(), &scope, now, NONCE_LIFETIME));
    Ok(policy)
}

use domain::{DbError, Viewer};
use git_serve::{Nonces, Policy};

use crate::GitState;
use crate::limits::NONCE_LIFE;
use crate::smart_http::Target;
use frontend_core::signed_token::{Purpose, SigningKey};

/// The policy for a push by that viewer, which asks those who sign their pushes to sign this one
/// too. What they are to show is good for them and this repository alone, at any frontend.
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
    policy.receive.nonces = Some(Nonces::new(key.bytes(), &scope, now, NONCE_LIFE));
    Ok(policy)
}

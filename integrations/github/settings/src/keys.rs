//! Making an app's key. The private half is shown once and never stored.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::Viewer;
use domain::apps::{App, AppKey};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use http::StatusCode;
use rsa::pkcs1::{EncodeRsaPrivateKey, EncodeRsaPublicKey, LineEnding};
use rsa::pkcs8::EncodePublicKey;
use sha2::{Digest, Sha256};

const KEY_BITS: usize = 2048;

/// Returns the private half in PEM, the public half and its fingerprint.
fn generate() -> Option<[String; 3]> {
    let private = rsa::PrivateKey::new(&mut rand::rng(), KEY_BITS).ok()?;
    let public = private.to_public_key();
    let digest = Sha256::digest(public.to_public_key_der().ok()?);
    Some([
        private.to_pkcs1_pem(LineEnding::LF).ok()?.to_string(),
        STANDARD.encode(public.to_pkcs1_der().ok()?),
        format!("SHA256:{}", STANDARD.encode(digest)),
    ])
}

/// Adds a key, and returns it with its private half.
pub(crate) async fn add(
    state: &AppState,
    viewer: &Viewer,
    app: &App,
) -> Result<(AppKey, String), ApiError> {
    let caller = viewer.signed_in().ok_or_else(ApiError::not_found)?;
    let made = tokio::task::spawn_blocking(generate).await.ok().flatten();
    let [private, public_key, fingerprint] = made.ok_or_else(|| {
        ApiError::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "no key could be made; try again",
        )
    })?;
    let key = AppKey {
        id: state.forge.db.new_id(),
        creator_id: caller.sudo_by.as_deref().unwrap_or(&caller.user).id,
        public_key,
        fingerprint,
        created: state.forge.db.now(),
    };
    state.forge.apps().add_key(app, &key).await?;
    Ok((key, private))
}

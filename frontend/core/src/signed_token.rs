//! Signed, expiring tokens that any frontend can verify.
//!
//! All frontends share one secret, generated on first use. Each purpose derives its own key from
//! it, so a token is valid for one purpose only. Tokens are not encrypted and must hold nothing
//! secret. Permissions are checked again at every use.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use domain::DbError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;
use subtle::ConstantTimeEq;
use tokio::sync::OnceCell;

use crate::AppState;

/// The name under which the secret is stored.
const SECRET: &str = "seal";

/// The shared secret, cached after the first read.
#[derive(Debug, Default)]
pub(crate) struct SigningSecret(OnceCell<[u8; 32]>);

/// The purpose of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// LFS requests over HTTP by clients that authenticated over SSH.
    Lfs,
    /// Nonces of signed pushes.
    Nonce,
    /// URIs of stored packs.
    Pack,
    /// A purpose of a module. The text is the BLAKE3 key derivation context: unique, and never changed.
    Module(&'static str),
}

/// The key of one purpose.
#[derive(Clone)]
pub struct SigningKey([u8; 32]);

/// A token's payload and expiry.
#[derive(Serialize, Deserialize)]
struct Payload<T> {
    /// Milliseconds since the Unix epoch.
    until: u64,
    what: T,
}

impl Purpose {
    /// Returns the BLAKE3 key derivation context. It must never change or be reused.
    const fn context(self) -> &'static str {
        match self {
            Self::Lfs => "DevFlow Code 2026-12-18 grants of LFS",
            Self::Nonce => "DevFlow Code 2026-12-18 nonces of pushes",
            Self::Pack => "DevFlow Code 2026-12-18 addresses of packs",
            Self::Module(context) => context,
        }
    }
}

impl SigningKey {
    /// Returns the key of a purpose, reading the secret on first use.
    #[boxed::future]
    pub async fn of(state: &AppState, purpose: Purpose) -> Result<Self, DbError> {
        let secret = state.secret.0.get_or_try_init(|| read(state)).await?;
        Ok(Self::derived(secret, purpose))
    }

    /// Returns the key of a purpose if the secret is cached.
    pub fn known(state: &AppState, purpose: Purpose) -> Option<Self> {
        let secret = state.secret.0.get()?;
        Some(Self::derived(secret, purpose))
    }

    fn derived(secret: &[u8; 32], purpose: Purpose) -> Self {
        Self(blake3::derive_key(purpose.context(), secret))
    }

    /// Returns the raw key.
    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Signs a payload with an expiry. The token is safe in URLs and headers.
    pub fn sign<T: Serialize>(&self, what: &T, until: Timestamp) -> String {
        let until = until.millis();
        let text = serde_json::to_vec(&Payload { until, what });
        let text = text.expect("what is sealed is plain data");
        let mac = blake3::keyed_hash(&self.0, &text);
        let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
        format!("{}.{}", encode(&text), encode(mac.as_bytes()))
    }

    /// Returns a token's payload, unless the token is forged, expired or for another purpose.
    pub fn verify<T: DeserializeOwned>(&self, text: &str, now: Timestamp) -> Option<T> {
        let (text, mac) = text.split_once('.')?;
        let decode = |text: &str| URL_SAFE_NO_PAD.decode(text).ok();
        let (text, mac) = (decode(text)?, decode(mac)?);
        let right = blake3::keyed_hash(&self.0, &text);
        if !bool::from(right.as_bytes().as_slice().ct_eq(&mac)) {
            return None;
        }
        let payload: Payload<T> = serde_json::from_slice(&text).ok()?;
        (now.millis() < payload.until).then_some(payload.what)
    }
}

impl std::fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Key").finish_non_exhaustive()
    }
}

async fn read(state: &AppState) -> Result<[u8; 32], DbError> {
    let generate = || {
        let mut bytes = [0; 32];
        state.runtime.random.fill(&mut bytes);
        Ok::<_, DbError>(blake3::Hash::from_bytes(bytes).to_hex().to_string())
    };
    let text = state.forge.secrets.host_key(SECRET, generate).await?;
    // Every frontend derives the same secret from the stored text.
    Ok(*blake3::hash(text.as_bytes()).as_bytes())
}

#[cfg(test)]
mod tests {
    use storage_node_api::Timestamp;

    use super::SigningKey;

    #[test]
    fn only_authentic_unexpired_tokens_verify() {
        let (key, other) = (SigningKey([1; 32]), SigningKey([2; 32]));
        let text = key.sign(&("a", 7), Timestamp(1000));
        let open =
            |key: &SigningKey, text: &str, now| key.verify::<(String, u8)>(text, Timestamp(now));
        assert_eq!(open(&key, &text, 999), Some(("a".to_owned(), 7)));
        assert_eq!(open(&key, &text, 1000), None, "it is over");
        assert_eq!(open(&other, &text, 0), None, "another purpose");
        for at in 0..text.len() {
            let mut forged = text.clone().into_bytes();
            forged[at] = if forged[at] == b'A' { b'B' } else { b'A' };
            let forged = String::from_utf8(forged).unwrap();
            // The last character of each part has padding bits, which must be 0.
            assert_eq!(open(&key, &forged, 0), None, "{forged}");
        }
        for nothing in ["", ".", "a.b", text.trim_end_matches(|byte| byte != '.')] {
            assert_eq!(open(&key, nothing, 0), None, "{nothing}");
        }
    }
}

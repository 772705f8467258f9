//! What this server gives out and later knows for its own.
//!
//! All frontends share one secret, which the first that needs it makes. Each purpose has a key of its
//! own that follows from it, so that what is good for one is nothing for another. Whoever holds a sealed
//! text can read it, and use it until it ends: nothing secret is in one, and what it is good for is
//! decided anew each time.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use domain::DbError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;
use subtle::ConstantTimeEq;
use tokio::sync::OnceCell;

use crate::AppState;

/// Under which name the facts keep the secret.
const SECRET: &str = "seal";

/// The secret of all frontends, once it was read.
#[derive(Debug, Default)]
pub(crate) struct SigningSecret(OnceCell<[u8; 32]>);

/// What something is given out for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Requests of LFS by those who came over SSH.
    Lfs,
    /// What those sign who sign their pushes.
    Nonce,
    /// Addresses of stored packs.
    Pack,
    /// A purpose of a module. The text is the BLAKE3 key derivation context: unique, and never changed.
    Module(&'static str),
}

/// The key of one purpose.
#[derive(Clone)]
pub struct SigningKey([u8; 32]);

/// What is sealed, and until when it is good.
#[derive(Serialize, Deserialize)]
struct Sealed<T> {
    /// Milliseconds since the Unix epoch.
    until: u64,
    what: T,
}

impl Purpose {
    /// The context of the key, as BLAKE3 wants it: never to be changed, nor used for anything else.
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
    /// Reads the secret, the first time, and takes from it the key of a purpose.
    pub async fn of(state: &AppState, purpose: Purpose) -> Result<Self, DbError> {
        let secret = state.secret.0.get_or_try_init(|| read(state)).await?;
        Ok(Self::derived(secret, purpose))
    }

    /// The same without waiting, if the secret was read already.
    pub fn known(state: &AppState, purpose: Purpose) -> Option<Self> {
        let secret = state.secret.0.get()?;
        Some(Self::derived(secret, purpose))
    }

    fn derived(secret: &[u8; 32], purpose: Purpose) -> Self {
        Self(blake3::derive_key(purpose.context(), secret))
    }

    pub const fn bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Seals something until then, as text that fits into addresses and headers.
    pub fn sign<T: Serialize>(&self, what: &T, until: Timestamp) -> String {
        let until = until.millis();
        let text = serde_json::to_vec(&Sealed { until, what });
        let text = text.expect("what is sealed is plain data");
        let mark = blake3::keyed_hash(&self.0, &text);
        let encode = |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes);
        format!("{}.{}", encode(&text), encode(mark.as_bytes()))
    }

    /// What was sealed; nothing if it was not, was for something else, or is good no more.
    pub fn verify<T: DeserializeOwned>(&self, text: &str, now: Timestamp) -> Option<T> {
        let (text, mark) = text.split_once('.')?;
        let decode = |text: &str| URL_SAFE_NO_PAD.decode(text).ok();
        let (text, mark) = (decode(text)?, decode(mark)?);
        let right = blake3::keyed_hash(&self.0, &text);
        if !bool::from(right.as_bytes().as_slice().ct_eq(&mark)) {
            return None;
        }
        let sealed: Sealed<T> = serde_json::from_slice(&text).ok()?;
        (now.millis() < sealed.until).then_some(sealed.what)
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
    let text = state.forge.keys.host_key(SECRET, generate).await?;
    // Whatever text is kept stands for the same secret in every frontend.
    Ok(*blake3::hash(text.as_bytes()).as_bytes())
}

#[cfg(test)]
mod tests {
    use storage_node_api::Timestamp;

    use super::SigningKey;

    #[test]
    fn only_what_was_sealed_is_opened_and_only_in_time() {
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
            // The last character of each part has bits that say nothing, and must be 0.
            assert_eq!(open(&key, &forged, 0), None, "{forged}");
        }
        for nothing in ["", ".", "a.b", text.trim_end_matches(|byte| byte != '.')] {
            assert_eq!(open(&key, nothing, 0), None, "{nothing}");
        }
    }
}

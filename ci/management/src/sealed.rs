//! The keys for which GitHub's clients encrypt a secret, as a sealed box of libsodium.
//!
//! They are derived from the frontends' shared signing secret, so none is stored. Each scope has its
//! own: otherwise anyone could read a box by storing it as a secret of their own repository.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use blake2::digest::consts::U24;
use blake2::{Blake2b, Digest};
use ci_engine::{Error, Result};
use crypto_box::aead::Aead;
use crypto_box::{PublicKey, SalsaBox, SecretKey};
use frontend_core::signed_token::{Purpose, SigningKey};

use crate::ScopeSettings;

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-30 sealed CI secrets");

/// The key pair of a scope.
pub struct SealingKey {
    /// A decimal number that identifies it.
    pub id: String,
    /// The public key in Base64.
    pub public: String,
    secret: SecretKey,
}

impl ScopeSettings {
    /// Returns the scope's key pair.
    #[boxed::future]
    pub async fn sealing_key(&self) -> Result<SealingKey> {
        let root = SigningKey::of(&self.engine.state, PURPOSE).await?;
        let seed = blake3::keyed_hash(root.bytes(), &self.holder()?.holder().to_be_bytes());
        let secret = SecretKey::from_bytes(seed.into());
        let public = secret.public_key().to_bytes();
        let id = public[..6]
            .iter()
            .fold(0, |id, byte| (id << 8) | u64::from(*byte));
        Ok(SealingKey {
            id: id.to_string(),
            public: STANDARD.encode(public),
            secret,
        })
    }
}

impl SealingKey {
    /// A sealed box is the sender's public key, followed by a box whose nonce is a hash of both keys.
    fn unseal(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        let (sender, content) = sealed.split_first_chunk::<32>()?;
        let nonce = Blake2b::<U24>::digest([*sender, self.secret.public_key().to_bytes()].concat());
        let cipher = SalsaBox::new(&PublicKey::from_bytes(*sender), &self.secret);
        cipher.decrypt(&nonce.0.into(), content).ok()
    }

    /// Decrypts a box in Base64 that was sealed for the key with this id.
    pub fn open(&self, id: &str, sealed: &str) -> Result<String> {
        let invalid = |problem: &str| Error::Invalid(problem.to_owned());
        if id != self.id {
            return Err(invalid("`key_id` is not that of this scope's public key"));
        }
        let bytes = STANDARD.decode(sealed.replace(['\r', '\n'], "")).ok();
        let value = bytes.and_then(|bytes| self.unseal(&bytes));
        let value = value.ok_or_else(|| {
            invalid("`encrypted_value` must be a sealed box for the public key, in Base64")
        })?;
        String::from_utf8(value)
            .map_err(|_| invalid("a secret's value must be UTF-8; encode other data as Base64"))
    }
}

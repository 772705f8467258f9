//! Authenticated encryption of objects, and the key object from which a passphrase derives the key.
//!
//! An encrypted object is a random nonce, the AES-256-GCM ciphertext and its tag. The object's name
//! is the associated data, so one object cannot be passed off as another.

use argon2::{Algorithm, Argon2, Params, Version};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};
use serde::{Deserialize, Serialize};

use crate::format::Sealed;

/// The bytes that encryption adds to an object.
pub(super) const OVERHEAD: u64 = (NONCE_LEN + MAX_TAG_LEN) as u64;

/// The Argon2id cost of new destinations: the second recommendation of RFC 9106.
const MEMORY_KIB: u32 = 64 << 10;
const PASSES: u32 = 3;
const LANES: u32 = 4;

/// The highest cost that is accepted from a stored key object.
const MAX_MEMORY_KIB: u32 = 2 << 20;
const MAX_PASSES: u32 = 32;

/// The associated data of the wrapped key.
const KEY_PURPOSE: &str = "backup key";

/// A key that encrypts objects.
pub(super) struct Cipher(LessSafeKey);

/// A destination's random key, encrypted with a key that is derived from the passphrase.
#[derive(Serialize, Deserialize)]
pub(super) struct WrappedKey {
    salt: [u8; 16],
    memory_kib: u32,
    passes: u32,
    lanes: u32,
    encrypted: Vec<u8>,
}

impl Sealed for WrappedKey {
    const MAGIC: [u8; 4] = *b"DFbe";
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.expect("the system provides random bytes");
    bytes
}

impl Cipher {
    fn new(key: &[u8]) -> Option<Self> {
        let key = UnboundKey::new(&AES_256_GCM, key).ok()?;
        Some(Self(LessSafeKey::new(key)))
    }

    pub(super) fn encrypt(&self, name: &str, plaintext: &[u8]) -> Vec<u8> {
        let nonce = random::<NONCE_LEN>();
        let mut bytes = Vec::with_capacity(plaintext.len() + OVERHEAD as usize);
        bytes.extend_from_slice(&nonce);
        bytes.extend_from_slice(plaintext);
        let (nonce, body) = (Nonce::assume_unique_for_key(nonce), &mut bytes[NONCE_LEN..]);
        let tag = self
            .0
            .seal_in_place_separate_tag(nonce, Aad::from(name), body);
        let tag = tag.expect("an object is far below the limit of 64 GiB");
        bytes.extend_from_slice(tag.as_ref());
        bytes
    }

    /// Returns `None` if the bytes were changed, or encrypted with another key or name.
    pub(super) fn decrypt(&self, name: &str, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
        let nonce = Nonce::assume_unique_for_key(*bytes.first_chunk()?);
        let opened = self
            .0
            .open_within(nonce, Aad::from(name), &mut bytes, NONCE_LEN..);
        let length = opened.ok()?.len();
        bytes.truncate(length);
        Some(bytes)
    }
}

impl Cipher {
    /// Decrypts part of an object without authenticating it, so the caller must check it against a trusted hash.
    pub(super) fn decrypt_range(
        &self,
        nonce: &[u8],
        offset: usize,
        ciphertext: &[u8],
    ) -> Option<Vec<u8>> {
        // GCM encrypts in counter mode: applying the same key stream again yields the plaintext. The tag and the
        // stream before the range never leave this function.
        let mut bytes = vec![0; offset + ciphertext.len()];
        bytes[offset..].copy_from_slice(ciphertext);
        let nonce = Nonce::try_assume_unique_for_key(nonce).ok()?;
        let _tag = self
            .0
            .seal_in_place_separate_tag(nonce, Aad::empty(), &mut bytes)
            .ok()?;
        Some(bytes[offset..].to_vec())
    }
}

impl WrappedKey {
    /// Generates a key and wraps it.
    pub(super) fn generate(passphrase: &str) -> Self {
        let mut wrapped = Self {
            salt: random(),
            memory_kib: MEMORY_KIB,
            passes: PASSES,
            lanes: LANES,
            encrypted: Vec::new(),
        };
        let cipher = wrapped.derive(passphrase).expect("the cost is valid");
        wrapped.encrypted = cipher.encrypt(KEY_PURPOSE, &random::<32>());
        wrapped
    }

    /// Returns the key, or `None` if the passphrase is wrong.
    pub(super) fn open(&self, passphrase: &str) -> Option<Cipher> {
        let cipher = self.derive(passphrase)?;
        Cipher::new(&cipher.decrypt(KEY_PURPOSE, self.encrypted.clone())?)
    }

    fn derive(&self, passphrase: &str) -> Option<Cipher> {
        if self.memory_kib > MAX_MEMORY_KIB || self.passes > MAX_PASSES {
            return None;
        }
        let cost = Params::new(self.memory_kib, self.passes, self.lanes, None).ok()?;
        let mut key = [0; 32];
        Argon2::new(Algorithm::Argon2id, Version::V0x13, cost)
            .hash_password_into(passphrase.as_bytes(), &self.salt, &mut key)
            .ok()?;
        Cipher::new(&key)
    }
}

#[cfg(test)]
mod tests {
    use super::{Cipher, OVERHEAD};

    #[test]
    fn an_object_decrypts_only_unchanged_and_under_its_name_and_key() {
        let cipher = Cipher::new(&[1; 32]).unwrap();
        let bytes = cipher.encrypt("packs/a", b"content");
        assert_eq!(bytes.len() as u64, 7 + OVERHEAD);
        assert_ne!(bytes, cipher.encrypt("packs/a", b"content"));
        assert_eq!(
            cipher.decrypt("packs/a", bytes.clone()).unwrap(),
            b"content"
        );
        assert_eq!(cipher.decrypt("packs/b", bytes.clone()), None);
        let other = Cipher::new(&[2; 32]).unwrap();
        assert_eq!(other.decrypt("packs/a", bytes.clone()), None);
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert_eq!(cipher.decrypt("packs/a", changed), None);
            assert_eq!(cipher.decrypt("packs/a", bytes[..at].to_vec()), None);
        }
    }
}

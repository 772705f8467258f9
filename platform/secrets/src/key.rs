use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use runtime::Random;

/// The start of an encrypted value: `enc1:KEY_ID:BASE64`, the last part being nonce, ciphertext and
/// tag. The format is stored, so it never changes.
const PREFIX: &str = "enc1:";

/// An AES-256-GCM key. `Debug` prints only its id.
#[derive(Clone, PartialEq, Eq)]
pub struct Key([u8; 32]);

/// A line that is not a key. The message never contains the line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not a key: expected 32 bytes in Base64, as from `openssl rand -base64 32`")]
pub struct ParseKeyError {
    line: usize,
}

/// An error from decrypting a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecryptError {
    /// The key with this id is not in the keyring.
    #[error("the encryption key {0} is missing")]
    MissingKey(String),
    /// The value was changed, or was encrypted for another purpose.
    #[error("an encrypted value is damaged")]
    Damaged,
}

impl Key {
    /// Wraps key material.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// Generates a key.
    pub fn generate(random: &dyn Random) -> Self {
        let mut bytes = [0; 32];
        random.fill(&mut bytes);
        Self(bytes)
    }

    /// Parses keys that are separated by white space or commas. `#` starts a comment.
    pub fn parse_list(text: &str) -> Result<Vec<Self>, ParseKeyError> {
        let mut keys = Vec::new();
        for (text, line) in text.split_terminator('\n').zip(1..) {
            let text = text.split('#').next().unwrap_or_default();
            let words = text.split(|c: char| c == ',' || c.is_whitespace());
            for word in words.filter(|word| !word.is_empty()) {
                let bytes = STANDARD.decode(word).ok();
                let bytes = bytes.and_then(|bytes| bytes.try_into().ok());
                keys.push(Self(bytes.ok_or(ParseKeyError { line })?));
            }
        }
        Ok(keys)
    }

    /// Returns the key material in the form that [`parse_list`](Self::parse_list) reads.
    pub fn reveal(&self) -> String {
        STANDARD.encode(self.0)
    }

    /// Returns the key's public id: twelve hexadecimal digits of a hash.
    pub fn id(&self) -> String {
        let hash = digest(&SHA256, &[b"devflow key id ", &self.0[..]].concat());
        let digits = hash.as_ref()[..6].iter().map(|byte| format!("{byte:02x}"));
        digits.collect()
    }

    /// Encrypts a value. `purpose` is authenticated and should name the row, so that a ciphertext
    /// copied to another row does not decrypt.
    pub fn encrypt(&self, purpose: &str, plaintext: &str, random: &dyn Random) -> String {
        let mut nonce = [0; NONCE_LEN];
        random.fill(&mut nonce);
        let mut sealed = plaintext.as_bytes().to_vec();
        let unique = Nonce::assume_unique_for_key(nonce);
        self.cipher()
            .seal_in_place_append_tag(unique, Aad::from(purpose), &mut sealed)
            .expect("a secret is smaller than 64 GiB");
        let encoded = STANDARD.encode([&nonce[..], &sealed[..]].concat());
        format!("{PREFIX}{}:{encoded}", self.id())
    }

    pub(crate) fn decrypt(&self, purpose: &str, encrypted: &str) -> Option<String> {
        let mut bytes = STANDARD.decode(split(encrypted)?.1).ok()?;
        let (nonce, sealed) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let plaintext = self
            .cipher()
            .open_in_place(nonce, Aad::from(purpose), sealed);
        String::from_utf8(plaintext.ok()?.to_vec()).ok()
    }

    fn cipher(&self) -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &self.0).expect("the key has 256 bits"))
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({})", self.id())
    }
}

/// Returns the id of the key that encrypted a value, or `None` if the value is not encrypted.
pub fn key_id_of(stored: &str) -> Option<&str> {
    split(stored).map(|(id, _)| id)
}

fn split(stored: &str) -> Option<(&str, &str)> {
    stored.strip_prefix(PREFIX)?.split_once(':')
}

#[cfg(test)]
mod tests {
    use runtime::Runtime;

    use super::{Key, ParseKeyError, key_id_of};

    const KEY: Key = Key::from_bytes([1; 32]);

    #[test]
    fn the_stored_format_does_not_change() {
        // Computed with OpenSSL's AES-256-GCM.
        let stored = "enc1:001e42205ddb:AgICAgICAgICAgICdLOqOy8jXD8GIk3x20Nen8AFh24meQ==";
        assert_eq!(key_id_of(stored), Some(KEY.id().as_str()));
        assert_eq!(KEY.decrypt("purpose", stored).as_deref(), Some("secret"));
    }

    #[test]
    fn a_value_decrypts_only_unchanged_with_its_key_and_purpose() {
        let random = Runtime::simulated(1).0.random;
        let stored = KEY.encrypt("a", "secret", &*random);
        assert_ne!(stored, KEY.encrypt("a", "secret", &*random));
        assert_eq!(KEY.decrypt("a", &stored).as_deref(), Some("secret"));
        assert_eq!(KEY.decrypt("b", &stored), None);
        assert_eq!(Key::generate(&*random).decrypt("a", &stored), None);
        for at in stored.rfind(':').unwrap()..stored.len() {
            let mut changed = stored.clone();
            let other = if &stored[at..=at] == "A" { "B" } else { "A" };
            changed.replace_range(at..=at, other);
            assert_eq!(KEY.decrypt("a", &changed), None, "{changed}");
            assert_eq!(KEY.decrypt("a", &stored[..at]), None);
        }
    }

    #[test]
    fn lists_have_comments_and_errors_name_only_the_line() {
        let text = format!("# keys\r\n {0} # first\r\n\n{0},{0}", KEY.reveal());
        assert_eq!(Key::parse_list(&text), Ok(vec![KEY; 3]));
        assert_eq!(
            Key::parse_list("\nc2hvcnQ="),
            Err(ParseKeyError { line: 2 })
        );
        assert!(!format!("{KEY:?}").contains(&KEY.reveal()));
    }
}

//! Validation of a key that a user submits.

use std::cell::Cell;

use pgp::composed::{
    ArmorOptions, Deserializable, SignedKeyDetails, SignedPublicKey, SignedPublicSubKey,
};
use pgp::crypto::hash::HashAlgorithm;
use pgp::packet::{self, Signature, SignatureType};
use pgp::types::{KeyDetails, KeyVersion, SignedUser, Tag};

use crate::{PublicKey, armor};

/// The longest text that is read as a key. Certifications by others and photos make keys large.
pub const KEY_TEXT_BYTES: usize = 512 << 10;

/// The longest key that is kept, after everything unneeded is removed.
const STORED_BYTES: usize = 32 << 10;

/// The most self-signatures that are checked for one key.
const SELF_SIGNATURES: u32 = 256;

/// The reason why a text was not accepted as a public key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The text contains a private key.
    #[error(
        "this is a private key, which must stay with you; it was not stored. Export the public key with `gpg --armor --export`"
    )]
    Private,
    /// The text is not an armored public key.
    #[error(
        "this is not a complete OpenPGP public key: paste the whole output of `gpg --armor --export KEY_ID`"
    )]
    Malformed,
    /// The text has more than one key.
    #[error("the text has several keys: export and add one at a time")]
    Several,
    /// The key exceeds a limit.
    #[error(
        "the key is too large: export it with `gpg --armor --export --export-options export-minimal`"
    )]
    TooLarge,
    /// Nothing binds a user id or properties to the key.
    #[error("the key has no valid self-signature")]
    Unsigned,
    /// The key's version or size is obsolete.
    #[error("the key is too weak: use Ed25519, ECDSA, or RSA with at least 2048 bits")]
    Weak,
}

/// Validates an armored public key. Returns it with only its newest valid self-signatures and its
/// revocations, without certifications by others and photos. This takes CPU time.
pub fn import(text: &str) -> Result<PublicKey, ImportError> {
    if text.contains("PRIVATE KEY") {
        return Err(ImportError::Private);
    }
    if text.len() > KEY_TEXT_BYTES {
        return Err(ImportError::TooLarge);
    }
    let key = parse_one(text)?;
    if !matches!(key.version(), KeyVersion::V4 | KeyVersion::V6) {
        return Err(ImportError::Weak);
    }
    let validator = Validator {
        primary: &key.primary_key,
        checked: Cell::new(0),
    };
    let minimal = validator.minimize(&key);
    let armored = minimal.to_armored_string(ArmorOptions::default());
    let armored = armored.map_err(|_| ImportError::Malformed)?;
    // A key that was not checked to its end could lose a revocation.
    if validator.checked.get() > SELF_SIGNATURES || armored.len() > STORED_BYTES {
        return Err(ImportError::TooLarge);
    }
    let key = PublicKey::from_stored(armored).ok_or(ImportError::Unsigned)?;
    match key.primary().is_weak {
        true => Err(ImportError::Weak),
        false => Ok(key),
    }
}

pub(crate) fn parse_one(text: &str) -> Result<SignedPublicKey, ImportError> {
    let bytes = armor::decode(text, "PUBLIC KEY BLOCK").ok_or(ImportError::Malformed)?;
    let keys = SignedPublicKey::from_bytes_many(bytes.as_slice());
    let mut keys = keys.map_err(|_| ImportError::Malformed)?;
    let key = keys.next().and_then(Result::ok);
    let key = key.ok_or(ImportError::Malformed)?;
    match keys.next() {
        Some(Err(_)) => Err(ImportError::Malformed),
        None if text.matches("-----BEGIN PGP PUBLIC KEY").count() == 1 => Ok(key),
        _ => Err(ImportError::Several),
    }
}

/// Checks the self-signatures of one key, and counts them.
struct Validator<'a> {
    primary: &'a packet::PublicKey,
    checked: Cell<u32>,
}

impl Validator<'_> {
    fn minimize(&self, key: &SignedPublicKey) -> SignedPublicKey {
        let details = &key.details;
        let is_valid = |signature: &Signature| signature.verify_key(self.primary).is_ok();
        let users = details.users.iter().map(|user| {
            let valid = self.filter(&user.signatures, |signature| {
                let verified = signature.verify_certification(self.primary, Tag::UserId, &user.id);
                verified.is_ok()
            });
            SignedUser::new(user.id.clone(), newest(valid))
        });
        let details = SignedKeyDetails::new(
            self.filter(&details.revocation_signatures, is_valid),
            newest(self.filter(&details.direct_signatures, is_valid)),
            users.collect(),
            Vec::new(),
        );
        let subkeys = key.public_subkeys.iter().map(|subkey| self.subkey(subkey));
        // The constructors drop user ids and subkeys that have no signature left.
        SignedPublicKey::new(self.primary.clone(), details, subkeys.collect())
    }

    fn subkey(&self, subkey: &SignedPublicSubKey) -> SignedPublicSubKey {
        let key = &subkey.key;
        let valid = self.filter(&subkey.signatures, |signature| {
            // A signing subkey must sign back, or anyone could claim another person's subkey.
            let signs_back = || {
                let back = signature.embedded_signature();
                back.is_some_and(|back| back.verify_primary_key_binding(key, self.primary).is_ok())
            };
            signature.verify_subkey_binding(self.primary, key).is_ok()
                && (!signature.key_flags().sign() || signs_back())
        });
        let (bindings, revocations): (Vec<_>, Vec<_>) = valid
            .into_iter()
            .partition(|signature| signature.typ() == Some(SignatureType::SubkeyBinding));
        SignedPublicSubKey::new(key.clone(), [newest(bindings), revocations].concat())
    }

    /// Returns the signatures that the primary key issued and that pass a check.
    fn filter(&self, all: &[Signature], is_valid: impl Fn(&Signature) -> bool) -> Vec<Signature> {
        let (id, fingerprint) = (self.primary.legacy_key_id(), self.primary.fingerprint());
        let own = all.iter().filter(|signature| {
            signature.issuer_key_id().contains(&&id)
                || signature.issuer_fingerprint().contains(&&fingerprint)
        });
        let valid = own.filter(|signature| {
            self.checked.set(self.checked.get() + 1);
            self.checked.get() <= SELF_SIGNATURES
                && signature.hash_alg() != Some(HashAlgorithm::Md5)
                && is_valid(signature)
        });
        valid.cloned().collect()
    }
}

/// Keeps the newest signature. A revocation wins a tie.
fn newest(signatures: Vec<Signature>) -> Vec<Signature> {
    let rank = |signature: &Signature| {
        let is_revocation = signature.typ() == Some(SignatureType::CertRevocation);
        (
            signature.created().map(|time| time.as_secs()),
            is_revocation,
        )
    };
    Vec::from_iter(signatures.into_iter().max_by_key(rank))
}

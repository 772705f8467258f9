use pgp::composed::{Deserializable, DetachedSignature};
use pgp::crypto::hash::HashAlgorithm;
use pgp::packet;

use crate::component::hex;
use crate::{Component, PublicKey, armor};

/// The longest text that is read as a signature.
const SIGNATURE_BYTES: usize = 64 << 10;

/// A detached signature, as in a commit, a tag or a push certificate.
#[derive(Clone, Debug)]
pub struct Signature(packet::Signature);

/// The reason why a signature proves nothing about a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VerifyError {
    /// The signature names neither the key nor one of its subkeys.
    #[error("the signature was made by another key")]
    OtherKey,
    /// The signature does not match the data.
    #[error("the signature does not match the signed text")]
    Mismatch,
    /// The key is not meant for signing, or it or the hash is weak.
    #[error("the signature uses a weak algorithm, or a key that is not for signing")]
    Unfit,
    /// The key was not valid at the time of signing, or the signature has expired.
    #[error("the key had expired when it signed, or the signature has expired")]
    Expired,
    /// The key is revoked.
    #[error("the key is revoked")]
    Revoked,
}

impl Signature {
    /// Parses an armored signature.
    pub fn parse(armored: &[u8]) -> Option<Self> {
        if armored.len() > SIGNATURE_BYTES {
            return None;
        }
        let bytes = armor::decode(&String::from_utf8_lossy(armored), "SIGNATURE")?;
        let mut all = DetachedSignature::from_bytes_many(bytes.as_slice()).ok()?;
        let first = all.next()?.ok()?;
        // Git treats several signatures on one object as an error, too.
        all.next().is_none().then_some(Self(first.signature))
    }

    /// Verifies the signature over `data`, and returns the primary key or subkey that made it. The
    /// key must have been valid at the time of signing; it may have expired since.
    pub fn verify<'a>(
        &self,
        key: &'a PublicKey,
        data: &[u8],
        now: u64,
    ) -> Result<&'a Component, VerifyError> {
        let mut subkeys = key.subkeys.iter();
        let (signer, verified) = if self.names(key.primary()) {
            (key.primary(), self.0.verify(&key.primary_packet, data))
        } else if let Some((subkey, packet)) = subkeys.find(|(subkey, _)| self.names(subkey)) {
            (subkey, self.0.verify(packet, data))
        } else {
            return Err(VerifyError::OtherKey);
        };
        let is_weak_hash = matches!(
            self.0.hash_alg(),
            Some(HashAlgorithm::Md5 | HashAlgorithm::Sha1 | HashAlgorithm::Ripemd160)
        );
        if is_weak_hash || signer.is_weak || !signer.can_sign {
            return Err(VerifyError::Unfit);
        }
        verified.map_err(|_| VerifyError::Mismatch)?;
        let signed = u64::from(self.0.created().ok_or(VerifyError::Unfit)?.as_secs());
        for component in [key.primary(), signer] {
            if component
                .revocation
                .is_some_and(|it| it.invalid_from <= signed)
            {
                return Err(VerifyError::Revoked);
            }
            if signed < component.created || component.expires.is_some_and(|end| end <= signed) {
                return Err(VerifyError::Expired);
            }
        }
        let life = self.0.signature_expiration_time();
        match life.and_then(|life| life.as_secs()) {
            Some(seconds) if signed + u64::from(seconds) <= now => Err(VerifyError::Expired),
            _ => Ok(signer),
        }
    }

    fn names(&self, component: &Component) -> bool {
        let mut ids = self.0.issuer_key_id().into_iter();
        let mut fingerprints = self.0.issuer_fingerprint().into_iter();
        ids.any(|id| hex(id.as_ref()) == component.key_id)
            || fingerprints.any(|it| hex(it.as_bytes()) == component.fingerprint)
    }
}

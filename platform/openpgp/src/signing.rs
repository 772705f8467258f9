//! Ed25519 keys that sign package indexes. The same data and time always give the same signature.

use std::fmt;
use std::io::Read;

use pgp::composed::{
    ArmorOptions, CleartextSignedMessage, Deserializable, DetachedSignature, KeyType,
    SecretKeyParamsBuilder, SignedSecretKey,
};
use pgp::crypto::hash::HashAlgorithm;
use pgp::packet::{SignatureConfig, SignatureType, Subpacket, SubpacketData};
use pgp::ser::Serialize;
use pgp::types::{KeyDetails, Password, Timestamp};

use crate::component::hex;

/// A failure to create, read or use a signing key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the signing key could not be used: {0}")]
pub struct SigningError(String);

impl From<pgp::errors::Error> for SigningError {
    fn from(error: pgp::errors::Error) -> Self {
        Self(error.to_string())
    }
}

/// A secret key without a passphrase.
#[derive(Clone)]
pub struct SigningKey(SignedSecretKey);

impl fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SigningKey({})", self.fingerprint())
    }
}

fn timestamp(seconds: u64) -> Timestamp {
    Timestamp::from_secs(u32::try_from(seconds).unwrap_or(u32::MAX))
}

impl SigningKey {
    /// Generates a key. No signature may be dated before `created`.
    pub fn generate(user_id: &str, created: u64) -> Result<Self, SigningError> {
        let parameters = SecretKeyParamsBuilder::default()
            .key_type(KeyType::Ed25519Legacy)
            .can_certify(true)
            .can_sign(true)
            .primary_user_id(user_id.to_owned())
            .created_at(timestamp(created))
            .build()
            .map_err(|error| SigningError(error.to_string()))?;
        Ok(Self(parameters.generate(&mut rand::rng())?))
    }

    /// Reads the result of [`secret_text`](Self::secret_text).
    pub fn from_secret_text(text: &str) -> Result<Self, SigningError> {
        Ok(Self(SignedSecretKey::from_string(text)?.0))
    }

    /// Returns the armored secret key.
    pub fn secret_text(&self) -> Result<String, SigningError> {
        Ok(self.0.to_armored_string(ArmorOptions::default())?)
    }

    /// Returns the armored public key.
    pub fn public_text(&self) -> Result<String, SigningError> {
        let public = self.0.to_public_key();
        Ok(public.to_armored_string(ArmorOptions::default())?)
    }

    /// Returns the fingerprint in hexadecimal.
    pub fn fingerprint(&self) -> String {
        hex(self.0.primary_key.fingerprint().as_bytes())
    }

    /// Returns an armored, detached signature of `data`.
    pub fn sign(&self, data: &[u8], time: u64) -> Result<String, SigningError> {
        let config = self.config(SignatureType::Binary, time)?;
        let signature = config.sign(&self.0.primary_key, &Password::empty(), data)?;
        Ok(DetachedSignature::new(signature).to_armored_string(ArmorOptions::default())?)
    }

    /// Returns a binary, detached signature of `data`.
    pub fn sign_binary(&self, data: impl Read, time: u64) -> Result<Vec<u8>, SigningError> {
        let config = self.config(SignatureType::Binary, time)?;
        let signature = config.sign(&self.0.primary_key, &Password::empty(), data)?;
        Ok(DetachedSignature::new(signature).to_bytes()?)
    }

    /// Returns `text` with a cleartext signature around it.
    pub fn clearsign(&self, text: &str, time: u64) -> Result<String, SigningError> {
        let config = self.config(SignatureType::Text, time)?;
        // The line break before the signature block is not signed, and verifiers add it back.
        let text = text.strip_suffix('\n').unwrap_or(text);
        let key = &self.0.primary_key;
        let message = CleartextSignedMessage::new(text, config, key, &Password::empty())?;
        Ok(message.to_armored_string(ArmorOptions::default())?)
    }

    fn config(&self, kind: SignatureType, time: u64) -> Result<SignatureConfig, SigningError> {
        let key = &self.0.primary_key;
        let time = time.max(key.created_at().as_secs().into());
        let mut config = SignatureConfig::v4(kind, key.algorithm(), HashAlgorithm::Sha256);
        config.hashed_subpackets = vec![
            Subpacket::regular(SubpacketData::SignatureCreationTime(timestamp(time)))?,
            Subpacket::regular(SubpacketData::IssuerFingerprint(key.fingerprint()))?,
        ];
        let issuer = SubpacketData::IssuerKeyId(key.legacy_key_id());
        config.unhashed_subpackets = vec![Subpacket::regular(issuer)?];
        Ok(config)
    }
}

//! RSA signatures with PKCS #1 v1.5 padding: an owner's key, and the public keys of an upstream.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::rand::SystemRandom;
use ring::rsa::{KeyPair, PublicKeyComponents};
use ring::signature;
use rsa::pkcs1::DecodeRsaPublicKey;
use rsa::pkcs8::{DecodePublicKey, EncodePrivateKey, EncodePublicKey};
use rsa::traits::PublicKeyParts;

use crate::server::Weighed;
use crate::{Context, Error, KeyKind, Result};

/// The size of an owner's key, and the least size of an upstream's.
const KEY_BITS: usize = 2048;

/// The most keys of one upstream. Alpine has one or two for each architecture.
const MAX_KEYS: usize = 32;

/// The longest text of those keys.
const MAX_PEM_BYTES: usize = 64 << 10;

/// The hash that a signature is made over.
#[derive(Clone, Copy, Debug)]
pub enum RsaHash {
    /// SHA-1, which is only verified.
    Sha1,
    /// SHA-256.
    Sha256,
    /// SHA-512.
    Sha512,
}

/// An owner's RSA key. The same input always gives the same signature.
#[derive(Debug)]
pub struct RsaSigner {
    pair: KeyPair,
    /// The `SubjectPublicKeyInfo` in DER.
    public: Vec<u8>,
    next: Option<Arc<Self>>,
}

impl Weighed for RsaSigner {
    fn bytes(&self) -> usize {
        4096
    }
}

impl RsaSigner {
    /// Returns the secret of a new key, as PKCS #8 in base64.
    pub(crate) fn generate() -> Result<String> {
        let key = rsa::PrivateKey::new(&mut rand::rng(), KEY_BITS);
        let der = key.map_err(Error::internal)?.to_pkcs8_der();
        Ok(STANDARD.encode(der.map_err(Error::internal)?.as_bytes()))
    }

    pub(crate) fn parse(secret: &str, next: Option<&str>) -> Result<Self> {
        let der = STANDARD.decode(secret).map_err(Error::internal)?;
        let pair = KeyPair::from_pkcs8(&der).map_err(Error::internal)?;
        let public = rsa::PublicKey::from_pkcs1_der(pair.public().as_ref());
        let public = public.map_err(Error::internal)?.to_public_key_der();
        let public = public.map_err(Error::internal)?.into_vec();
        let next = next.map(|it| Self::parse(it, None)).transpose()?;
        Ok(Self {
            pair,
            public,
            next: next.map(Arc::new),
        })
    }

    /// Returns the key that will replace this one, during a rotation.
    pub fn next_key(&self) -> Option<&Arc<Self>> {
        self.next.as_ref()
    }

    /// Returns the public key in PEM.
    pub fn public_key(&self) -> String {
        let lines = self.public.chunks(48).map(|it| STANDARD.encode(it) + "\n");
        let lines = String::from_iter(lines);
        format!("-----BEGIN PUBLIC KEY-----\n{lines}-----END PUBLIC KEY-----\n")
    }

    /// Returns the SHA-256 hash of the public key in hexadecimal.
    pub fn fingerprint(&self) -> String {
        hex::encode(ring::digest::digest(&ring::digest::SHA256, &self.public))
    }

    /// Signs `data`. It blocks.
    pub fn sign(&self, hash: RsaHash, data: &[u8]) -> Result<Vec<u8>> {
        let padding = match hash {
            RsaHash::Sha1 => return Err(Error::internal("nothing is signed with SHA-1")),
            RsaHash::Sha256 => &signature::RSA_PKCS1_SHA256,
            RsaHash::Sha512 => &signature::RSA_PKCS1_SHA512,
        };
        let mut signature = vec![0; self.pair.public().modulus_len()];
        let signed = (self.pair).sign(padding, &SystemRandom::new(), data, &mut signature);
        signed.map(|()| signature).map_err(Error::internal)
    }
}

/// The keys of which one must have signed an upstream's index.
#[derive(Debug)]
pub struct RsaPublicKeys(Vec<PublicKeyComponents<Vec<u8>>>);

impl RsaPublicKeys {
    /// Reads PEM blocks of the types `PUBLIC KEY` and `RSA PUBLIC KEY`.
    pub fn parse(text: &str) -> Result<Self> {
        let blocks = text.split("-----BEGIN ").skip(1).take(MAX_KEYS + 1);
        let keys: Option<Vec<_>> = blocks.map(parse_block).collect();
        let is_valid =
            |keys: &Vec<_>| (1..=MAX_KEYS).contains(&keys.len()) && text.len() <= MAX_PEM_BYTES;
        keys.filter(is_valid).map(Self).ok_or_else(|| {
            Error::invalid(format!(
                "it must be up to {MAX_KEYS} RSA public keys of {KEY_BITS} to 4096 bits in PEM, \
                 each starting with -----BEGIN PUBLIC KEY-----"
            ))
        })
    }

    /// Checks that one of `signatures` is a key's signature of `data`, which `what` names. It blocks.
    pub fn verify(&self, what: &str, data: &[u8], signatures: &[(RsaHash, Vec<u8>)]) -> Result<()> {
        let is_valid = |(hash, bytes): &(RsaHash, Vec<u8>)| {
            let parameters = match hash {
                RsaHash::Sha1 => &signature::RSA_PKCS1_2048_8192_SHA1_FOR_LEGACY_USE_ONLY,
                RsaHash::Sha256 => &signature::RSA_PKCS1_2048_8192_SHA256,
                RsaHash::Sha512 => &signature::RSA_PKCS1_2048_8192_SHA512,
            };
            (self.0.iter()).any(|key| key.verify(parameters, data, bytes).is_ok())
        };
        match signatures.iter().any(is_valid) {
            true => Ok(()),
            false => Err(Error::invalid(format!(
                "{what} is not signed with the remote's signing key"
            ))),
        }
    }
}

/// Reads a PEM block from its label on.
fn parse_block(block: &str) -> Option<PublicKeyComponents<Vec<u8>>> {
    let (label, rest) = block.split_once("-----")?;
    let digits = String::from_iter(rest.split_once("-----END ")?.0.split_whitespace());
    let der = STANDARD.decode(digits).ok()?;
    let key = match label {
        "PUBLIC KEY" => rsa::PublicKey::from_public_key_der(&der).ok()?,
        "RSA PUBLIC KEY" => rsa::PublicKey::from_pkcs1_der(&der).ok()?,
        _ => return None,
    };
    (key.n().bit_width() as usize >= KEY_BITS).then(|| PublicKeyComponents {
        n: key.n_bytes().into(),
        e: key.e_bytes().into(),
    })
}

impl Context {
    /// Like [`signer`](Self::signer) for the owner's RSA key, which is also created on first use.
    #[boxed::future]
    pub async fn rsa_signer(&self) -> Result<Arc<RsaSigner>> {
        self.owner_key(KeyKind::Rsa, RsaSigner::parse).await
    }
}

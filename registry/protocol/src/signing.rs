//! The OpenPGP key with which an owner's indexes are signed. It is created on first use.

use std::io::Read;
use std::sync::Arc;

use platform_openpgp::SigningKey;
use runtime::Timestamp;

use crate::server::Weighed;
use crate::{Context, Error, KeyKind, Result};

/// The most keys of one upstream.
const MAX_UPSTREAM_KEYS: usize = 8;

/// The seconds by which a key is backdated, for clients whose clocks are behind.
const CLOCK_SKEW_SECONDS: u64 = 24 * 60 * 60;

/// An owner's signing key. The same input always gives the same signature.
#[derive(Debug)]
pub struct Signer {
    key: SigningKey,
    /// The key that will replace it. It signs nothing yet, because pacman refuses a file that also
    /// has a signature by an unknown key.
    next: Option<SigningKey>,
}

impl Weighed for Signer {
    fn bytes(&self) -> usize {
        4096
    }
}

impl Signer {
    /// Returns the secret of a new key.
    pub(crate) fn generate(owner: &str, now: Timestamp) -> Result<String> {
        let created = now.seconds().saturating_sub(CLOCK_SKEW_SECONDS);
        let key = SigningKey::generate(&format!("Package registry of {owner}"), created);
        (key.and_then(|key| key.secret_text())).map_err(Error::internal)
    }

    pub(crate) fn parse(secret: &str, next: Option<&str>) -> Result<Self> {
        let parse = |text: &str| SigningKey::from_secret_text(text).map_err(Error::internal);
        Ok(Self {
            key: parse(secret)?,
            next: next.map(parse).transpose()?,
        })
    }

    /// Returns the armored keys that a client should trust: this one and, during a rotation, the next.
    pub fn keyring(&self) -> Result<String> {
        let keys = [&self.key].into_iter().chain(&self.next);
        keys.map(|key| key.public_text().map_err(Error::internal))
            .collect()
    }

    /// Returns the armored public key.
    pub fn public_key(&self) -> Result<String> {
        self.key.public_text().map_err(Error::internal)
    }

    /// Returns an armored, detached signature.
    pub fn sign(&self, data: &[u8], time: Timestamp) -> Result<String> {
        self.key.sign(data, time.seconds()).map_err(Error::internal)
    }

    /// Returns a binary, detached signature. It blocks while it reads `data`.
    pub fn sign_binary(&self, data: impl Read, time: Timestamp) -> Result<Vec<u8>> {
        (self.key.sign_binary(data, time.seconds())).map_err(Error::internal)
    }

    /// Returns the key's fingerprint in hexadecimal.
    pub fn fingerprint(&self) -> String {
        self.key.fingerprint()
    }

    /// Returns `text` with a cleartext signature around it.
    pub fn clearsign(&self, text: &str, time: Timestamp) -> Result<String> {
        self.key
            .clearsign(text, time.seconds())
            .map_err(Error::internal)
    }
}

impl Context {
    /// Returns the key of the registry's owner, or a 404 error if the viewer sees nothing of the owner.
    #[boxed::future]
    pub async fn signer(&self) -> Result<Arc<Signer>> {
        self.owner_key(KeyKind::OpenPgp, Signer::parse).await
    }
}

/// Splits a remote's setting into its armored keys, of which a rotating upstream has several.
pub fn split_keyring(text: &str) -> Vec<&str> {
    const END: &str = "-----END PGP PUBLIC KEY BLOCK-----";
    let blocks = text.split_inclusive(END).enumerate();
    let keys = blocks.filter(|(at, block)| *at == 0 || block.contains("-----BEGIN"));
    keys.map(|(_, block)| block).collect()
}

/// Checks the OpenPGP keys that a remote is given.
pub(crate) fn check_keyring(text: &str) -> Result<()> {
    let keys = split_keyring(text);
    if !(1..=MAX_UPSTREAM_KEYS).contains(&keys.len()) {
        return Err(Error::invalid(format!(
            "it must be 1 to {MAX_UPSTREAM_KEYS} armored OpenPGP keys"
        )));
    }
    let check = |key| platform_openpgp::import(key).map(drop);
    keys.into_iter().try_for_each(check).map_err(Error::invalid)
}

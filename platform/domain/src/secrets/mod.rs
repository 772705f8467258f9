//! Encryption of secrets: SSH host keys, the token-signing secret, TOTP seeds and those of modules.
//!
//! The keys are outside the database, which records only the id of the current one. A process
//! encrypts with that key or not at all, so frontends cannot diverge. A process that lacks a
//! key never changes what the key encrypted.

mod host_keys;
mod modules;
mod rotate;
mod service;
mod signing_key;
#[cfg(test)]
mod tests;

pub use platform_openpgp::{PublicKey, SigningKey};
pub use platform_secrets::{Key as EncryptionKey, Keyring};
pub use rotate::{RotateError, Rotation};
pub use service::{SecretError, Secrets};
pub use signing_key::{SIGNER_EMAIL, SIGNER_NAME};

//! OpenPGP public keys, detached signatures, and the keys with which the server signs.
//!
//! The `pgp` crate parses packets and does the cryptography. This crate adds the policy: valid
//! self-signatures, usage flags, expiry, revocation and weak algorithms. Times are seconds since the
//! Unix epoch.
//!
//! Not here: encryption, designated revokers and the web of trust.

mod armor;
mod component;
mod import;
mod key;
mod signature;
mod signing;

pub use component::{Component, Revocation};
pub use import::{ImportError, KEY_TEXT_BYTES, import};
pub use key::PublicKey;
pub use signature::{Signature, VerifyError};
pub use signing::{SigningError, SigningKey};

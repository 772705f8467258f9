//! OpenPGP public keys and detached signatures.
//!
//! The `pgp` crate parses packets and does the cryptography. This crate adds the policy: valid
//! self-signatures, usage flags, expiry, revocation and weak algorithms. Times are seconds since the
//! Unix epoch.
//!
//! Not here: signing, encryption, designated revokers and the web of trust.

mod armor;
mod component;
mod import;
mod key;
mod signature;

pub use component::{Component, Revocation};
pub use import::{ImportError, KEY_TEXT_BYTES, import};
pub use key::PublicKey;
pub use signature::{Signature, VerifyError};

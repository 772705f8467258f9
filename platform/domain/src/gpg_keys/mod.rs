//! OpenPGP public keys of accounts, with which signatures are verified.
//!
//! A key grants no access. Signatures are checked against the keys of one account, so several
//! accounts may hold the same key, and nobody can block a key by adding it first.

mod add;
mod service;
mod verify;

pub use add::{GpgKeyError, NewGpgKey};
pub use platform_openpgp::{Component, ImportError, KEY_TEXT_BYTES, Signature, VerifyError};
pub use service::{GpgKey, GpgKeys};
pub use verify::find_signer;

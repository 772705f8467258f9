//! Authenticated encryption of secrets at rest, and time-based one-time passwords.
//!
//! A [`Key`] encrypts a value for one purpose. The result is text that names the key, so a
//! [`Keyring`] finds the right one after a rotation.
//!
//! Not here: which key is current, and which columns are encrypted (`domain::secrets`).

mod key;
mod key_file;
mod keyring;
mod totp;

pub use key::{DecryptError, Key, ParseKeyError, key_id_of};
pub use key_file::{KeyFileError, append_keys, read_keys};
pub use keyring::Keyring;
pub use totp::TotpSeed;

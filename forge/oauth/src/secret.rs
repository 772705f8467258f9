//! Random secrets and their stored form.

use runtime::Random;
use sha2::{Digest, Sha256};

/// The hexadecimal digits of a secret.
pub(crate) const DIGITS: usize = 40;

/// Returns 160 random bits in hexadecimal.
pub(crate) fn generate(random: &dyn Random) -> String {
    let mut bytes = [0; DIGITS / 2];
    random.fill(&mut bytes);
    hex::encode(bytes)
}

/// Returns what is stored of a secret. It is random, so it needs no slow hash, and the time that a
/// comparison of hashes takes reveals nothing.
pub(crate) fn hash(secret: &str) -> String {
    hex::encode(Sha256::digest(secret))
}

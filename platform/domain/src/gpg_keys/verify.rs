use platform_openpgp::{Component, Signature, VerifyError};
use storage_node_api::Timestamp;

use crate::gpg_keys::GpgKey;

/// Finds the key among an account's keys that made a signature, and the subkey that it used.
pub fn find_signer<'a>(
    keys: &'a [GpgKey],
    signature: &Signature,
    data: &[u8],
    now: Timestamp,
) -> Result<(&'a GpgKey, &'a Component), VerifyError> {
    let verify = |key: &'a GpgKey| Ok((key, signature.verify(&key.public, data, now.seconds())?));
    let mut results = keys.iter().map(verify);
    let named = results.find(|result| !matches!(result, Err(VerifyError::OtherKey)));
    named.unwrap_or(Err(VerifyError::OtherKey))
}

impl GpgKey {
    /// Returns whether the key may sign for one of its account's verified addresses: it lists the
    /// address, or the account has proved that it holds the key.
    pub fn covers(&self, email: &str) -> bool {
        self.is_verified || self.public.emails().contains(&email.to_lowercase())
    }
}

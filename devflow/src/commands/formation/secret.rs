//! The keys that derive from a join secret. The labels are part of the stored format.

use platform_secrets::Key;
use ring::hkdf::{HKDF_SHA256, Prk, Salt};
use runtime::Timestamp;
use storage_node_api::ClusterId;
use storage_node_client::identity::Authority;

use crate::config::ClusterConfig;

/// A join secret, after HKDF's extraction step.
pub(super) struct JoinSecret(Prk);

impl JoinSecret {
    pub(super) fn read(config: &ClusterConfig) -> anyhow::Result<Self> {
        Ok(Self::new(&config.read_secret()?.0))
    }

    fn new(secret: &str) -> Self {
        Self(Salt::new(HKDF_SHA256, b"devflow join secret 1").extract(secret.as_bytes()))
    }

    /// Returns a cluster's authority. Two clusters with one secret do not trust each other.
    pub(super) fn authority(
        &self,
        cluster: ClusterId,
        now: Timestamp,
    ) -> anyhow::Result<Authority> {
        let seed = self.derive(&[b"authority ", &cluster.0]);
        Ok(Authority::from_seed(cluster, &seed, now)?)
    }

    /// Returns the key for secrets at rest. It is the same in every cluster with this secret, so
    /// that a backup can be restored into a new one.
    pub(super) fn encryption_key(&self) -> Key {
        Key::from_bytes(self.derive(&[b"encryption key"]))
    }

    /// Returns a value by which a data directory recognises the secret.
    pub(super) fn fingerprint(&self, cluster: ClusterId) -> String {
        let bytes = self.derive(&[b"fingerprint ", &cluster.0]);
        let digits = bytes[..16].iter().map(|byte| format!("{byte:02x}"));
        digits.collect()
    }

    fn derive(&self, label: &[&[u8]]) -> [u8; 32] {
        let mut bytes = [0; 32];
        let key = self.0.expand(label, HKDF_SHA256);
        key.and_then(|key| key.fill(&mut bytes))
            .expect("SHA-256 has 32 bytes");
        bytes
    }
}

#[cfg(test)]
mod tests {
    use storage_node_api::ClusterId;

    use super::JoinSecret;

    #[test]
    fn derived_keys_do_not_change() {
        // Computed with Python's hmac module.
        let secret = JoinSecret::new("0123456789abcdef0123456789abcdef");
        assert_eq!(
            secret.encryption_key().reveal(),
            "fJdmOfzSQAZRLSHMONCiwoDSb6tj+n/cRy2xkH0zT5Q="
        );
        assert_eq!(
            secret.fingerprint(ClusterId([1; 16])),
            "a53a8fe136538a3f3028f787ad46458b"
        );
    }
}

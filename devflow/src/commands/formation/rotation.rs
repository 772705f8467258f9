//! Carries a cluster from one join secret to the next.
//!
//! The encryption key derives from the secret. The cluster map therefore holds the earlier keys, encrypted with the
//! new one, and a process that has only the new secret can still read what was stored before.

use std::path::Path;

use platform_secrets::{Key, Keyring, append_keys, read_keys};
use runtime::Runtime;
use storage_node_api::ClusterId;
use storage_node_api::map::TrustedAuthority;
use storage_node_client::identity::{Trust, authority_id};

use super::{JoinSecret, Joiner, NodeState, PAUSE};
use crate::commands::status::newest_map;
use crate::commands::{cluster, identity};
use crate::config::{ClusterConfig, default_key_file};

const PURPOSE: &str = "earlier encryption keys";

/// Returns the authority of a new join secret.
pub(in crate::commands) fn next_authority(
    secret_file: &Path,
    data: &Path,
    cluster: ClusterId,
    runtime: &Runtime,
) -> anyhow::Result<TrustedAuthority> {
    let secret = JoinSecret::read(&ClusterConfig::with_secret_file(secret_file.to_owned()))?;
    let keys =
        Vec::from_iter(read_keys(&default_key_file(data))?.iter().map(Key::reveal)).join(",");
    Ok(TrustedAuthority {
        certificate: secret
            .authority(cluster, runtime.clock.now())?
            .certificate_pem()
            .to_owned(),
        wrapped_keys: Some(
            secret
                .encryption_key()
                .encrypt(PURPOSE, &keys, &*runtime.random),
        ),
    })
}

impl Joiner<'_> {
    /// Returns whether the cluster accepts the configured secret, although this directory joined with another.
    pub(super) async fn has_next_secret(&self, cluster: ClusterId) -> anyhow::Result<bool> {
        // A process that was down learns of the new authority through its old certificate, or from a node that has it.
        if let Ok(links) = cluster::links(self.data, self.runtime) {
            drop(newest_map(&*links).await);
        }
        let id = authority_id(
            self.secret
                .authority(cluster, self.runtime.clock.now())?
                .certificate_pem(),
        )?;
        let list = Trust::stored_list(&identity::directory(self.data))?;
        Ok(list
            .authorities
            .iter()
            .any(|it| authority_id(&it.certificate).is_ok_and(|it| it == id))
            || self
                .probe_others()
                .await
                .iter()
                .any(|it| it.1 == NodeState::Member(cluster)))
    }

    /// Writes the encryption keys, with that of the configured secret as the newest.
    pub(super) async fn save_keys(&self, is_founder: bool) -> anyhow::Result<()> {
        let (file, own) = (default_key_file(self.data), self.secret.encryption_key());
        if !is_founder && !file.exists() && !self.data.join("node").exists() {
            // Fetching the map stores its list of authorities.
            let links = cluster::links(self.data, self.runtime)?;
            while let Err(error) = newest_map(&*links).await {
                tracing::warn!("waiting for the cluster: {error}");
                self.runtime.clock.sleep(PAUSE).await;
            }
        }
        let (keyring, list) = (
            Keyring::new(vec![own.clone()]),
            Trust::stored_list(&identity::directory(self.data))?,
        );
        let earlier = list
            .authorities
            .iter()
            .find_map(|it| keyring.decrypt(PURPOSE, it.wrapped_keys.as_ref()?).ok());
        let mut keys = Key::parse_list(&earlier.unwrap_or_default())?;
        keys.push(own);
        Ok(append_keys(&file, &keys)?)
    }
}

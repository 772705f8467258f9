//! Signed URIs of stored packs, for git's `packfile-uris` and `bundle-uri` features.

use std::sync::Arc;
use std::time::Duration;

use domain::Repository;
use frontend_core::auth::Proof;
use frontend_core::signed_token::{Purpose, SigningKey};
use git_id::ObjectId;
use git_pack::StoredPack;
use git_serve::{PackLinks, Policy, ProtocolVersion};
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::GitState;
use crate::limits::PACK_URI_LIFETIME;
use crate::smart_http::PackUriPins;

/// The signed token in a pack URI. It grants access to one pack until it expires, and only while
/// the viewer that it was issued to may read the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PackToken {
    /// The repository's key.
    pub(super) repository: i64,
    /// The pack's checksum.
    pub(super) pack: String,
    /// The tips of a bundle; empty for a plain pack.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ends: Vec<String>,
    /// Identifies the viewer that it was issued to.
    pub(super) proof: Proof,
}

impl PackToken {
    /// Returns the last path segment of the URI.
    pub(super) fn file_name(&self) -> String {
        let extension = match self.ends.is_empty() {
            true => "pack",
            false => "bundle",
        };
        format!("pack-{}.{extension}", self.pack)
    }
}

/// Issues pack URIs of one repository to one viewer.
#[derive(Debug)]
struct PackUriSigner {
    /// `None` until the key is cached; a fetch never waits for it.
    key: Option<SigningKey>,
    /// The common prefix of the URIs.
    prefix: String,
    repository: i64,
    proof: Proof,
    expires_at: Timestamp,
    least_bytes: u64,
    pins: PackUriPins,
    /// The monotonic time at which the request started.
    now: Duration,
}

impl PackUriSigner {
    fn uri(&self, pack: &StoredPack, ends: &[ObjectId]) -> String {
        self.pins.pin(pack, self.now);
        let token = PackToken {
            repository: self.repository,
            pack: pack.checksum().to_string(),
            ends: ends.iter().map(ToString::to_string).collect(),
            proof: self.proof,
        };
        let signed = self
            .key
            .as_ref()
            .map(|key| key.sign(&token, self.expires_at));
        let (prefix, file) = (&self.prefix, token.file_name());
        format!("{prefix}/{file}?pass={}", signed.unwrap_or_default())
    }
}

impl PackLinks for PackUriSigner {
    fn least_bytes(&self) -> u64 {
        match self.key {
            Some(_) => self.least_bytes,
            None => u64::MAX,
        }
    }

    fn pack(&self, pack: &StoredPack) -> String {
        self.uri(pack, &[])
    }

    fn bundle(&self, pack: &StoredPack, ends: &[ObjectId]) -> String {
        self.uri(pack, ends)
    }
}

/// Enables pack URIs in the policy of a fetch by the viewer that `proof` identifies. `base` is the
/// URL at which the client reaches this server. Only protocol v2 supports them.
pub(crate) fn with_pack_uris(
    mut policy: Policy,
    state: &GitState,
    proof: Proof,
    repository: &Repository,
    version: ProtocolVersion,
    base: Option<&str>,
) -> Policy {
    let least_bytes = state.config.linked_pack_bytes;
    // A token names a repository by its key, which a wiki shares.
    let base = base.filter(|_| !repository.is_wiki());
    let Some(base) = base.filter(|_| version == ProtocolVersion::V2 && least_bytes > 0) else {
        return policy;
    };
    policy.upload.links = Some(Arc::new(PackUriSigner {
        key: SigningKey::known(state, Purpose::Pack),
        prefix: format!("{base}/{}.git/git-packs", repository.full_name()),
        repository: repository.key.0,
        proof,
        expires_at: expiry(state.runtime.clock.now()),
        least_bytes,
        pins: state.pack_pins.clone(),
        now: state.runtime.clock.monotonic(),
    }));
    policy
}

/// Returns an expiry time at least half a lifetime away. It is rounded to half lifetimes, so
/// repeated requests get the same URI and HTTP caches can serve it.
fn expiry(now: Timestamp) -> Timestamp {
    let half = u64::try_from(PACK_URI_LIFETIME.as_millis() / 2).unwrap_or(u64::MAX);
    Timestamp((now.millis() / half + 2).saturating_mul(half))
}

#[cfg(test)]
mod tests {
    use storage_node_api::Timestamp;

    use super::expiry;
    use crate::limits::PACK_URI_LIFETIME;

    #[test]
    fn uris_are_stable_and_valid_for_at_least_half_their_lifetime() {
        let lifetime = PACK_URI_LIFETIME.as_millis() as u64;
        for now in [0, 1, lifetime / 2 - 1, lifetime / 2, lifetime * 7 + 5] {
            let remaining = expiry(Timestamp(now)).millis() - now;
            assert!(
                remaining > lifetime / 2 && remaining <= lifetime,
                "{now}: {remaining}"
            );
        }
        assert_eq!(expiry(Timestamp(0)), expiry(Timestamp(lifetime / 2 - 1)));
    }
}

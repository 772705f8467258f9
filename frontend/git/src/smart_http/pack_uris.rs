use std::sync::Arc;
use std::time::Duration;

use domain::Repository as Row;
use git_id::ObjectId;
use git_pack::StoredPack;
use git_serve::{PackLinks, Policy, ProtocolVersion};
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use crate::GitState;
use crate::limits::PACK_LINK_LIFE;
use crate::smart_http::PackUriPins;
use frontend_core::auth::Proof;
use frontend_core::signed_token::{Purpose, SigningKey};

/// What the address of a stored pack lets its holder have, for a while: as long as whoever was given it
/// may read the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pass {
    /// The repository's key.
    pub(super) repository: i64,
    /// The pack's checksum.
    pub(super) pack: String,
    /// For a bundle, the commits that it names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) ends: Vec<String>,
    /// Whose it is.
    pub(super) proof: Proof,
}

impl Pass {
    /// The last part of the address.
    pub(super) fn file_name(&self) -> String {
        let extension = match self.ends.is_empty() {
            true => "pack",
            false => "bundle",
        };
        format!("pack-{}.{extension}", self.pack)
    }
}

/// Addresses of one repository's packs, for one viewer.
#[derive(Debug)]
struct Links {
    /// None before the secret was read, which no fetch waits for.
    key: Option<SigningKey>,
    /// What they begin with.
    directory: String,
    repository: i64,
    proof: Proof,
    until: Timestamp,
    least_bytes: u64,
    given: PackUriPins,
    /// When the request began, by the clock of this process.
    now: Duration,
}

impl Links {
    fn address(&self, pack: &StoredPack, ends: &[ObjectId]) -> String {
        self.given.hold(pack, self.now);
        let pass = Pass {
            repository: self.repository,
            pack: pack.checksum().to_string(),
            ends: ends.iter().map(ToString::to_string).collect(),
            proof: self.proof,
        };
        let sealed = self.key.as_ref().map(|key| key.sign(&pass, self.until));
        let (directory, file) = (&self.directory, pass.file_name());
        format!("{directory}/{file}?pass={}", sealed.unwrap_or_default())
    }
}

impl PackLinks for Links {
    fn least_bytes(&self) -> u64 {
        match self.key {
            Some(_) => self.least_bytes,
            None => u64::MAX,
        }
    }

    fn pack(&self, pack: &StoredPack) -> String {
        self.address(pack, &[])
    }

    fn bundle(&self, pack: &StoredPack, ends: &[ObjectId]) -> String {
        self.address(pack, ends)
    }
}

/// The policy for a fetch by whoever has that proof. Its client may be sent to stored packs below `base`,
/// the address at which it reaches this server. Only protocol v2 can tell of them.
pub(crate) fn with_links(
    mut policy: Policy,
    state: &GitState,
    proof: Proof,
    row: &Row,
    version: ProtocolVersion,
    base: Option<&str>,
) -> Policy {
    let least_bytes = state.config.linked_pack_bytes;
    let Some(base) = base.filter(|_| version == ProtocolVersion::V2 && least_bytes > 0) else {
        return policy;
    };
    policy.upload.links = Some(Arc::new(Links {
        key: SigningKey::known(state, Purpose::Pack),
        directory: format!("{base}/{}.git/git-packs", row.full_name()),
        repository: row.key.0,
        proof,
        until: until(state.runtime.clock.now()),
        least_bytes,
        given: state.pack_pins.clone(),
        now: state.runtime.clock.monotonic(),
    }));
    policy
}

/// For at least half of their life from now on. All that are given within half of it end together, so that who
/// asks twice gets the same address, and a cache on the way can answer.
fn until(now: Timestamp) -> Timestamp {
    let half = u64::try_from(PACK_LINK_LIFE.as_millis() / 2).unwrap_or(u64::MAX);
    Timestamp((now.millis() / half + 2).saturating_mul(half))
}

#[cfg(test)]
mod tests {
    use storage_node_api::Timestamp;

    use super::until;
    use crate::limits::PACK_LINK_LIFE;

    #[test]
    fn addresses_last_and_stay_the_same_for_a_while() {
        let life = PACK_LINK_LIFE.as_millis() as u64;
        for now in [0, 1, life / 2 - 1, life / 2, life * 7 + 5] {
            let left = until(Timestamp(now)).millis() - now;
            assert!(left > life / 2 && left <= life, "{now}: {left}");
        }
        assert_eq!(until(Timestamp(0)), until(Timestamp(life / 2 - 1)));
    }
}

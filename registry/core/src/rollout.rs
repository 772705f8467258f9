//! Rollouts: a tag sends a share of its clients to another version.
//!
//! A package's rollouts are JSON in its own row, so a download needs no further query.

use chunking::BlobId;
use domain::Viewer;
use frontend_core::permission::Write;
use frontend_core::request::Peer;
use platform_db::{Batch, DbError, Guard, sql};
use serde::{Deserialize, Serialize};

use crate::{Authorized, Change, PackageId, Registry, RegistryError};

/// A rollout of a version on an image tag or an alias.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rollout {
    /// The tag or alias.
    pub tag: String,
    /// The tag's own version. The rollout applies only while the tag points at it.
    pub from: String,
    /// The new version.
    pub version: String,
    /// The share of clients that get the new version, from 0 to 100.
    pub percent: u8,
    /// Whether clients are identified by address even if they are signed in.
    pub by_address: bool,
}

impl Rollout {
    /// Whether a client gets the new version. A higher percentage keeps those that already do.
    pub fn includes(&self, viewer: &Viewer, peer: Peer) -> bool {
        let client = match viewer.account().filter(|_| !self.by_address) {
            Some(account) => account.0.to_string(),
            None => peer.network().0.to_string(),
        };
        let hash = BlobId::of(format!("{}\n{}\n{client}", self.tag, self.version).as_bytes());
        let bytes = hash.as_bytes();
        u32::from_be_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]) % 100 < u32::from(self.percent)
    }
}

/// The rollouts of a package, as they are stored.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(transparent)]
pub struct Rollouts(String);

impl Rollouts {
    /// Returns the rollouts.
    pub fn list(&self) -> Vec<Rollout> {
        if self.0.is_empty() {
            return Vec::new();
        }
        serde_json::from_str(&self.0).unwrap_or_default()
    }
}

impl Registry {
    /// Reads the rollouts of a package.
    #[boxed::future]
    pub async fn rollouts(&self, package: PackageId) -> Result<Rollouts, RegistryError> {
        let query = "SELECT rollouts FROM registry_packages WHERE id = $1";
        let text: Option<String> = self.db.fetch_optional(sql!(query, package)).await?;
        Ok(Rollouts(text.unwrap_or_default()))
    }

    /// Replaces the rollouts of a package, together with the caller's statements. Returns `false`
    /// if they are no longer `old`.
    #[boxed::future]
    pub async fn replace_rollouts(
        &self,
        target: &Authorized<Write>,
        old: &Rollouts,
        new: &[Rollout],
        mut batch: Batch,
    ) -> Result<bool, RegistryError> {
        let package = target.package()?.id;
        let text = if new.is_empty() {
            String::new()
        } else {
            serde_json::to_string(new).map_err(|error| DbError::Encode(error.to_string()))?
        };
        let update = "UPDATE registry_packages SET rollouts = $1 WHERE id = $2 AND rollouts = $3";
        batch.push(sql!(update, text, package, old.0).guarded(Guard::Rows(1)));
        self.record_change(&mut batch, &target.viewer, (package, None), Change::Updated)?;
        self.try_execute(batch).await
    }
}

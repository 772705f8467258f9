//! The minimum age of upstream manifests.
//!
//! A manifest is as old as its first arrival, its `Last-Modified`, or an index that lists it. The
//! dates inside an image are its publisher's claims, and are never used.

use registry_upstream::Policy;
use runtime::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::remote::{RemoteImage, RemoteManifest};
use crate::digest::Digest;
use crate::error::{Code, OciError};
use crate::limits::{MAX_DATED_ENTRIES, MAX_TAG_HISTORY};
use crate::name::Reference;

/// Returns the key of the record of a time at which a manifest is known to have existed.
pub(super) fn listed_key(digest: &Digest) -> String {
    format!("listed {digest}")
}

impl RemoteImage<'_> {
    /// Returns `current` if it existed at `cutoff`, or else the tag's last manifest that did.
    pub(super) async fn old_enough(
        &self,
        reference: &Reference,
        current: RemoteManifest,
        cutoff: Timestamp,
        policy: &Policy,
    ) -> Result<RemoteManifest, OciError> {
        let earlier = match reference {
            Reference::Tag(tag) => self.record_tag(tag, current.digest).await?,
            Reference::Digest(_) => Vec::new(),
        };
        if self.admit(&current, cutoff).await? {
            return Ok(current);
        }
        for digest in earlier {
            if let Some(manifest) = self.manifest(&Reference::Digest(digest)).await?
                && self.admit(&manifest, cutoff).await?
            {
                return Ok(manifest);
            }
        }
        let (name, hours) = (&self.name, policy.minimum_age().as_secs() / 3600);
        Err(Code::Denied.error(format!(
            "this manifest of {name} is newer than this registry's minimum age of {hours} hours"
        )))
    }

    /// Adds a manifest to a tag's history, and returns the earlier ones, the latest first.
    async fn record_tag(&self, tag: &str, current: Digest) -> Result<Vec<Digest>, OciError> {
        let key = format!("history {tag}");
        let mut history: Vec<Digest> = self.load(&key).await?.unwrap_or_default();
        if history.first() != Some(&current) {
            history.retain(|digest| *digest != current);
            history.insert(0, current);
            history.truncate(MAX_TAG_HISTORY);
            self.save(&key, &history).await?;
        }
        Ok(history.split_off(1))
    }

    /// Whether a manifest existed at `cutoff`. If so, the entries of an index get its date.
    pub(super) async fn admit(
        &self,
        manifest: &RemoteManifest,
        cutoff: Timestamp,
    ) -> Result<bool, OciError> {
        let own = manifest.entry.existed();
        let listed = self
            .load::<Timestamp>(&listed_key(&manifest.digest))
            .await?;
        let existed = listed.map_or(own, |listed| listed.min(own));
        if existed > cutoff {
            return Ok(false);
        }
        for entry in manifest.parsed.manifests.iter().take(MAX_DATED_ENTRIES) {
            let key = listed_key(&entry.digest);
            let listed = self.load::<Timestamp>(&key).await?;
            if listed.is_none_or(|listed| listed > existed) {
                self.save(&key, &existed).await?;
            }
        }
        Ok(true)
    }

    fn record_key(&self, key: &str) -> String {
        format!("{key} {} {}", self.remote.settings.url, self.path)
    }

    /// Reads a record about this image from the remote's cache.
    pub(super) async fn load<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>, OciError> {
        let (upstreams, key) = (&self.context.upstreams, self.record_key(key));
        Ok(match upstreams.cached(&self.remote.scope, &key).await? {
            Some(entry) => serde_json::from_slice(&self.content(&entry).await?).ok(),
            None => None,
        })
    }

    pub(super) async fn save(
        &self,
        key: &str,
        value: &(impl Serialize + Sync),
    ) -> Result<(), OciError> {
        let (upstreams, key) = (&self.context.upstreams, self.record_key(key));
        let bytes = serde_json::json!(value).to_string().into();
        Ok(upstreams
            .cache_bytes(&self.remote.scope, &key, "", bytes)
            .await?)
    }
}

//! Keeping a tag pullable for each platform that has pulled it, while the upstream is unavailable.
//!
//! The tag serves its latest manifest that is cached whole for all those platforms. If there is none, an index
//! is composed of each platform's latest cached image. Nobody has signed that one, so it is the last resort.

use std::collections::BTreeSet;

use runtime::Timestamp;
use serde_json::Value;

use super::age::listed_key;
use super::remote::{RemoteImage, RemoteManifest};
use crate::digest::{Algorithm, Digest};
use crate::error::OciError;
use crate::limits::MAX_FALLBACK_MANIFESTS;
use crate::manifest::Descriptor;
use crate::name::Reference;

/// A manifest that a tag has stood for.
struct Candidate {
    manifest: RemoteManifest,
    /// The platforms that are cached whole. A manifest that is no index has the empty one.
    platforms: BTreeSet<String>,
}

fn platform_of(entry: &Descriptor) -> Option<String> {
    entry.platform.as_ref()?.label()
}

fn sha256_of(descriptor: &Descriptor) -> String {
    descriptor.digest.to_string().replace("sha256:", "")
}

impl RemoteImage<'_> {
    /// Returns the manifest that a tag serves in place of `current`. An earlier one must have existed at `cutoff`.
    pub(super) async fn most_complete(
        &self,
        tag: &str,
        current: RemoteManifest,
        cutoff: Option<Timestamp>,
    ) -> Result<RemoteManifest, OciError> {
        let upstreams = &self.context.upstreams;
        let denials = upstreams.denials(self.remote).await?;
        let history =
            upstreams.manifests_of_tag(self.remote, (&self.name, tag), MAX_FALLBACK_MANIFESTS);
        let mut history = history.await?;
        history
            .retain(|it| *it != current.digest.to_string() && self.denial(&denials, it).is_none());
        if history.is_empty() {
            return Ok(current);
        }
        let mut candidates = vec![self.candidate(current).await?];
        for digest in history {
            let Some(manifest) = self.cached_manifest(digest.parse()?).await? else {
                continue;
            };
            if let Some(cutoff) = cutoff
                && !self.admit(&manifest, cutoff).await?
            {
                continue;
            }
            candidates.push(self.candidate(manifest).await?);
        }
        // Clients of any platform would get that image from the upstream too.
        let latest = candidates
            .iter()
            .position(|it| !it.platforms.is_empty())
            .unwrap_or(0);
        if candidates[latest].platforms.contains("") {
            return Ok(candidates.swap_remove(latest).manifest);
        }
        let mut pulled = BTreeSet::from_iter(candidates.iter().flat_map(|it| it.platforms.clone()));
        pulled.remove("");
        if let Some(at) = candidates
            .iter()
            .position(|it| it.platforms.is_superset(&pulled))
        {
            return Ok(candidates.swap_remove(at).manifest);
        }
        // A firewall may demand the signature that a composed index lacks.
        let composed = match self.is_firewalled().await? {
            true => None,
            false => Box::pin(self.compose(&candidates[latest..], cutoff)).await?,
        };
        Ok(composed.unwrap_or_else(|| candidates.swap_remove(latest).manifest))
    }

    async fn candidate(&self, manifest: RemoteManifest) -> Result<Candidate, OciError> {
        let (entries, mut platforms) = (&manifest.parsed.manifests, BTreeSet::new());
        if entries.is_empty() && self.has_blobs(&manifest).await? {
            platforms.insert(String::new());
        }
        let digests = Vec::from_iter(entries.iter().map(sha256_of));
        let cached = self
            .context
            .upstreams
            .cached_digests(self.remote, &digests)
            .await?;
        for entry in entries {
            if cached.contains(&sha256_of(entry))
                && let Some(platform) = platform_of(entry)
                && let Some(image) = self.cached_manifest(entry.digest).await?
                && self.has_blobs(&image).await?
            {
                platforms.insert(platform);
            }
        }
        Ok(Candidate {
            manifest,
            platforms,
        })
    }

    async fn cached_manifest(&self, digest: Digest) -> Result<Option<RemoteManifest>, OciError> {
        let reference = Reference::Digest(digest);
        let fetch = self.manifest_request(&reference);
        match self
            .context
            .upstreams
            .is_cached(self.remote, &fetch)
            .await?
        {
            true => Box::pin(self.manifest(&reference)).await,
            false => Ok(None),
        }
    }

    /// Whether the configuration and all distributable layers of an image are cached.
    async fn has_blobs(&self, image: &RemoteManifest) -> Result<bool, OciError> {
        let digests = Vec::from_iter(
            image
                .parsed
                .blobs()
                .filter(|it| !it.is_foreign())
                .map(sha256_of),
        );
        let cached = self
            .context
            .upstreams
            .cached_digests(self.remote, &digests)
            .await?;
        Ok(digests.iter().all(|it| cached.contains(it)))
    }

    /// Caches a copy of the first index in which each platform has the entries of the first candidate that has it
    /// whole. `None` means that it could not be stored.
    async fn compose(
        &self,
        candidates: &[Candidate],
        cutoff: Option<Timestamp>,
    ) -> Result<Option<RemoteManifest>, OciError> {
        let source_of = |entry: &Descriptor| {
            let platform = platform_of(entry)?;
            candidates
                .iter()
                .position(|it| it.platforms.contains(&platform))
        };
        let (mut index, mut entries) = (Value::Null, Vec::new());
        for (at, Candidate { manifest, .. }) in candidates.iter().enumerate() {
            let content = self.content(&manifest.entry).await?;
            let document: Value =
                serde_json::from_slice(&content).map_err(|it| self.remote.failed(it))?;
            for (position, entry) in manifest.parsed.manifests.iter().enumerate() {
                if source_of(entry).unwrap_or(0) == at {
                    entries.push(document["manifests"][position].clone());
                }
            }
            if at == 0 {
                index = document;
            }
        }
        index["manifests"] = entries.into();
        let content = index.to_string();
        let digest = Digest::compute(Algorithm::Sha256, content.as_bytes());
        let fetch = self.manifest_request(&Reference::Digest(digest));
        let media_type = candidates[0].manifest.parsed.media_type;
        let upstreams = &self.context.upstreams;
        upstreams
            .cache_response((self.remote, &fetch), media_type, content.into())
            .await?;
        if let Some(cutoff) = cutoff {
            // Clients request it by its digest next, and all its parts have the minimum age.
            self.save(&listed_key(&digest), &cutoff).await?;
        }
        self.cached_manifest(digest).await
    }

    /// During an outage, leaves only the tags that were pulled. If none was, only an offline remote drops them.
    pub(super) async fn keep_cached_tags(
        &self,
        tags: &mut BTreeSet<String>,
    ) -> Result<(), OciError> {
        let (upstreams, name) = (&self.context.upstreams, self.name.as_str());
        if upstreams.is_unavailable(self.remote).await {
            let inventory = upstreams.inventory(self.remote, Some(name)).await?;
            if inventory.has(name) || self.remote.settings.offline {
                tags.retain(|tag| !inventory.files(name, tag).is_empty());
            }
        }
        Ok(())
    }
}

//! One image of one upstream, read through its remote's cache.

use std::collections::BTreeSet;

use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderValue, header};
use registry_core::Checksums;
use registry_upstream::{Cached, Fetch, Policy, REMOVED_HEADER, Remote};
use serde::Deserialize;

use super::{LIBRARY, Pull};
use crate::classify::archive_layers;
use crate::context::Context;
use crate::digest::{Algorithm, Digest};
use crate::endpoint::Endpoint;
use crate::error::OciError;
use crate::limits::{
    MAX_MANIFEST_BYTES, MAX_UPSTREAM_TAG_PAGES, MAX_UPSTREAM_TAGS, UPSTREAM_TAGS_PER_PAGE,
};
use crate::manifest::{Manifest, OCI_INDEX};
use crate::name::{Reference, tag_subject, validate_tag};
use crate::{lists, pull};

/// All kinds of manifest. It is the same for every client, so that they share the cache.
const ACCEPT: &str = "application/vnd.oci.image.index.v1+json, \
    application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.docker.distribution.manifest.v2+json";

/// Docker Hub's names, the first of which clients use.
const DOCKER_HUB: [&str; 4] = [
    "docker.io",
    "index.docker.io",
    "registry-1.docker.io",
    "registry.hub.docker.com",
];

/// Whether a remote's upstream is the registry at `host`, which may have a port.
pub(super) fn mirrors(remote: &Remote, host: &str) -> bool {
    let (Ok(url), host) = (remote.url(""), host.to_ascii_lowercase()) else {
        return false;
    };
    let own = url.authority();
    own == host || DOCKER_HUB.contains(&own) && DOCKER_HUB.contains(&host.as_str())
}

/// An image that an upstream may have.
pub(super) struct RemoteImage<'a> {
    pub(super) context: &'a Context,
    pub(super) remote: &'a Remote,
    /// Its name at the upstream.
    pub(super) name: String,
    /// The absolute path of its endpoints.
    pub(super) path: String,
}

/// A cached manifest that is known to be valid.
pub(super) struct RemoteManifest {
    /// The entry for its digest, which dates it.
    pub(super) entry: Cached,
    pub(super) digest: Digest,
    pub(super) parsed: Manifest,
    /// Whether it came by a tag that the upstream has removed.
    is_removed: bool,
}

#[derive(Deserialize)]
struct TagList {
    tags: Option<Vec<String>>,
}

impl<'a> RemoteImage<'a> {
    /// Locates an image. A path in the remote's URL is a prefix of names, unless it has `/v2`.
    pub(super) fn new(
        context: &'a Context,
        remote: &'a Remote,
        name: &str,
    ) -> Result<Self, OciError> {
        let url = remote.url("")?;
        let name = match url.path() == "/" && mirrors(remote, DOCKER_HUB[0]) && !name.contains('/')
        {
            true => format!("{LIBRARY}/{name}"),
            false => name.to_owned(),
        };
        let api = if url.path().contains("/v2/") {
            ""
        } else {
            "/v2"
        };
        Ok(Self {
            context,
            remote,
            path: format!("{api}{}{name}", url.path()),
            name,
        })
    }

    pub(super) async fn exists(&self) -> Result<bool, OciError> {
        // An image that the upstream has removed stays with the remote that has it cached.
        let fetch = Fetch {
            keeps_removed: self.remote.keeps_removed(),
            ..self.tags_request(None)
        };
        let upstreams = &self.context.upstreams;
        Ok(self.read_tags(&fetch).await?.is_some()
            || self.remote.settings.offline
                && upstreams.has_served(self.remote, &self.name, None).await?)
    }

    /// Responds to a pull. `None` means that the upstream does not have the content.
    pub(super) async fn serve(
        &self,
        pull: &Pull<'_>,
        policy: &Policy,
    ) -> Result<Option<Response>, OciError> {
        let (context, caller) = (self.context, &pull.caller);
        match pull.endpoint {
            Endpoint::Manifest(reference) => {
                self.check_denied(reference).await?;
                self.serve_manifest(pull, &reference.parse::<Reference>()?, policy)
                    .await
            }
            Endpoint::Blob(digest) => {
                Box::pin(self.check_blob(digest)).await?;
                let (fetch, digest) = (self.by_digest("blobs", digest), digest.to_string());
                let Some(content) = context.upstreams.open(self.remote, &fetch).await? else {
                    return Ok(None);
                };
                if let Some(response) = content.stream(&context.parts, &digest) {
                    return Ok(Some(
                        ([(pull::CONTENT_DIGEST, digest)], response).into_response(),
                    ));
                }
                let entry = content.finish().await?;
                let served = pull::serve(context, caller, &entry.blob, &digest).await;
                served.map(Some)
            }
            Endpoint::Tags => (self.tags().await?)
                .map(|tags| lists::upstream_tags(context, pull.image, tags))
                .transpose(),
            Endpoint::Referrers(subject) => self.referrers(subject).await,
            Endpoint::Uploads | Endpoint::Upload(_) => Ok(None),
        }
    }

    async fn serve_manifest(
        &self,
        pull: &Pull<'_>,
        reference: &Reference,
        policy: &Policy,
    ) -> Result<Option<Response>, OciError> {
        let Some(mut manifest) = self.manifest(reference).await? else {
            return Ok(None);
        };
        let (current, now) = (manifest.digest, self.context.registry.db.now());
        let is_removed = manifest.is_removed;
        // Clients ask for a signature only once they have the image, so it would always be too new.
        let has_subject = matches!(reference, Reference::Tag(tag) if tag_subject(tag).is_some());
        let cutoff = policy.cutoff_of(&self.name, now);
        if let Some(cutoff) = cutoff
            && !(has_subject && archive_layers(self, &manifest.parsed).await?.is_empty())
        {
            manifest = self.old_enough(reference, manifest, cutoff, policy).await?;
        }
        let allowed = manifest.digest;
        if let Reference::Tag(tag) = reference
            && self.context.upstreams.is_unavailable(self.remote).await
        {
            manifest = Box::pin(self.most_complete(tag, manifest, cutoff)).await?;
        }
        Box::pin(self.check_manifest(reference, &manifest)).await?;
        let (blob, digest) = (&manifest.entry.blob, manifest.digest.to_string());
        let mut response = pull::serve(self.context, &pull.caller, blob, &digest).await?;
        let media_type = HeaderValue::from_static(manifest.parsed.media_type);
        response
            .headers_mut()
            .insert(header::CONTENT_TYPE, media_type);
        if is_removed {
            (response.headers_mut()).insert(REMOVED_HEADER, HeaderValue::from_static("true"));
        }
        if manifest.digest != current {
            let warning = match manifest.digest == allowed {
                true => "299 - \"The tag has a newer image that is below the minimum age\"",
                false => {
                    "299 - \"The tag has a newer image that is not cached, and the upstream is unavailable\""
                }
            };
            (response.headers_mut()).insert(header::WARNING, HeaderValue::from_static(warning));
        }
        Ok(Some(response))
    }

    /// Fetches a manifest. One that came by tag is cached by digest too, as clients ask for that next.
    pub(super) async fn manifest(
        &self,
        reference: &Reference,
    ) -> Result<Option<RemoteManifest>, OciError> {
        let Some((mut entry, content)) = self.read(&self.manifest_request(reference)).await? else {
            return Ok(None);
        };
        let is_removed = entry.removed.take().is_some();
        let parsed = Manifest::parse(&content, Some(&entry.content_type));
        let parsed = parsed.map_err(|error| self.remote.failed(error))?;
        let (digest, entry) = match reference {
            Reference::Digest(digest) => (*digest, entry),
            Reference::Tag(_) => {
                let digest = Digest::compute(Algorithm::Sha256, &content);
                let fetch = self.by_digest("manifests", &digest).accept(ACCEPT);
                let upstreams = &self.context.upstreams;
                (
                    digest,
                    upstreams
                        .cache_copy(self.remote, &fetch, (&entry, content))
                        .await?,
                )
            }
        };
        Ok(Some(RemoteManifest {
            entry,
            digest,
            parsed,
            is_removed,
        }))
    }

    pub(super) fn manifest_request(&self, reference: &Reference) -> Fetch {
        let fetch = match reference {
            Reference::Tag(tag) => Fetch {
                keeps_removed: self.remote.keeps_removed(),
                ..Fetch::index(format!("{}/manifests/{tag}", self.path))
            },
            Reference::Digest(digest) => self.by_digest("manifests", digest),
        };
        fetch.accept(ACCEPT)
    }

    /// Returns the upstream's index unfiltered, which tells the client to apply its filter itself.
    async fn referrers(&self, subject: &Digest) -> Result<Option<Response>, OciError> {
        let fetch = Fetch::index(format!("{}/referrers/{subject}", self.path));
        let Some((_, content)) = self.read(&fetch.accept(OCI_INDEX)).await? else {
            return Ok(None);
        };
        Manifest::parse(&content, Some(OCI_INDEX)).map_err(|error| self.remote.failed(error))?;
        Ok(Some(
            ([(header::CONTENT_TYPE, OCI_INDEX)], content).into_response(),
        ))
    }

    /// Reads all pages of tags. Upstreams cap their pages, so only one without a new tag is the last.
    pub(super) async fn tags(&self) -> Result<Option<BTreeSet<String>>, OciError> {
        let Some(mut page) = self.tags_after(None).await? else {
            return Ok(None);
        };
        let mut all = BTreeSet::new();
        for _ in 0..MAX_UPSTREAM_TAG_PAGES {
            let (last, is_full) = (page.last().cloned(), page.len() == UPSTREAM_TAGS_PER_PAGE);
            let before = all.len();
            all.extend(page);
            if all.len() == before {
                let denials = self.context.upstreams.denials(self.remote).await?;
                all.retain(|tag| self.denial(&denials, tag).is_none());
                self.keep_cached_tags(&mut all).await?;
                return Ok(Some(all));
            }
            if all.len() > MAX_UPSTREAM_TAGS {
                break;
            }
            page = match self.tags_after(last.as_deref()).await {
                // Some upstreams accept only cursors of their own in `last`.
                Err(_) if !is_full => Vec::new(),
                next => next?.unwrap_or_default(),
            };
        }
        Err(self
            .remote
            .failed("the image has too many tags to list")
            .into())
    }

    async fn tags_after(&self, last: Option<&str>) -> Result<Option<Vec<String>>, OciError> {
        self.read_tags(&self.tags_request(last)).await
    }

    fn tags_request(&self, last: Option<&str>) -> Fetch {
        let last = last.map(|tag| format!("&last={tag}")).unwrap_or_default();
        let location = format!("{}/tags/list?n={UPSTREAM_TAGS_PER_PAGE}{last}", self.path);
        Fetch::index(location)
    }

    async fn read_tags(&self, fetch: &Fetch) -> Result<Option<Vec<String>>, OciError> {
        let Some((_, content)) = self.read(fetch).await? else {
            return Ok(None);
        };
        let list = serde_json::from_slice::<TagList>(&content);
        let list = list.map_err(|_| self.remote.failed("it sent an invalid list of tags"))?;
        let mut tags = list.tags.unwrap_or_default();
        tags.retain(|tag| validate_tag(tag).is_ok());
        Ok(Some(tags))
    }

    pub(super) fn by_digest(&self, endpoint: &str, digest: &Digest) -> Fetch {
        let mut expected = Checksums::default();
        match digest {
            Digest::Sha256(hash) => expected.sha256 = hex::encode(hash),
            Digest::Sha512(hash) => expected.sha512 = hex::encode(hash),
        }
        Fetch::file(format!("{}/{endpoint}/{digest}", self.path), expected)
    }

    async fn fetch(&self, fetch: &Fetch) -> Result<Option<Cached>, OciError> {
        Ok(self.context.upstreams.fetch(self.remote, fetch).await?)
    }

    pub(super) async fn read(&self, fetch: &Fetch) -> Result<Option<(Cached, Bytes)>, OciError> {
        let Some(entry) = self.fetch(fetch).await? else {
            return Ok(None);
        };
        let content = self.content(&entry).await?;
        Ok(Some((entry, content)))
    }

    pub(super) async fn content(&self, entry: &Cached) -> Result<Bytes, OciError> {
        let (blobs, limit) = (&self.context.state.forge.blobs, MAX_MANIFEST_BYTES as u64);
        if entry.blob.size > limit {
            let cause = format!("it sent a document of more than {limit} bytes");
            return Err(self.remote.failed(cause).into());
        }
        Ok(blobs.read_to_bytes(&entry.blob, limit).await?)
    }
}

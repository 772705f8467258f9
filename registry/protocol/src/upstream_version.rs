//! The documents of one upstream version, for types whose indexes do not list every file.

use bytes::Bytes;
use registry_upstream::{Cached, Remote};
use runtime::Timestamp;
use serde::de::DeserializeOwned;

use crate::package::Origin;
use crate::{Context, Error, Fetch, Package, Result};

/// The largest JSON document or note.
const MAX_DOCUMENT_BYTES: u64 = 8 << 20;

/// A version that comes from a remote.
#[derive(Debug)]
pub struct UpstreamVersion<'a> {
    context: &'a Context,
    remote: &'a Remote,
    name: &'a str,
}

impl Context {
    /// Returns a version unless it is local or missing. Unlisted files that the request downloads
    /// afterwards belong to it, so they are refused, kept and purged with it.
    pub fn upstream_version<'a>(
        &'a self,
        package: &'a Package,
        version: &str,
    ) -> Option<UpstreamVersion<'a>> {
        let Origin::Remote(remote) = package.origin_of(Some(package.release(version)?)) else {
            return None;
        };
        self.resolution().version = Some(version.to_owned());
        Some(UpstreamVersion {
            context: self,
            remote,
            name: &package.name,
        })
    }
}

impl UpstreamVersion<'_> {
    /// Whether the remote still serves what its upstream has removed.
    pub fn keeps_removed(&self) -> bool {
        self.remote.keeps_removed()
    }

    /// Whether the upstream is unavailable, so that clients should be offered what is cached.
    #[boxed::future]
    pub async fn is_in_outage(&self) -> bool {
        self.context.is_steered(self.remote).await
    }

    /// Returns the error that the upstream has failed.
    pub fn failed(&self, cause: &str) -> Error {
        self.remote.failed(cause).into()
    }

    /// Fails if something that was added to the version at `time` lacks the minimum age.
    pub fn check_age(&self, what: &str, time: Timestamp) -> Result<()> {
        match self
            .context
            .source
            .policy
            .cutoff_of(self.name, self.context.now())
        {
            Some(cutoff) if time > cutoff => Err(self.context.too_new(what)),
            _ => Ok(()),
        }
    }

    /// Returns the message for a revision of the version, if the remote denies it by that name.
    #[boxed::future]
    pub async fn denial(&self, revision: &str) -> Result<Option<String>> {
        let denials = self.context.server.upstreams.denials(self.remote).await?;
        Ok(denials.refusal(self.name, revision))
    }

    /// Reads a document through the cache, also a removed one if the remote keeps those.
    #[boxed::future]
    pub async fn read(&self, mut fetch: Fetch, limit: u64) -> Result<Option<Bytes>> {
        fetch.keeps_removed = self.keeps_removed();
        let found = self
            .context
            .server
            .upstreams
            .fetch(self.remote, &fetch)
            .await?;
        self.content(found, limit).await
    }

    /// Like [`read`](Self::read) for JSON.
    pub async fn json<T: DeserializeOwned + Send + 'static>(
        &self,
        location: &str,
    ) -> Result<Option<T>> {
        self.parse(
            self.read(Fetch::index(location), MAX_DOCUMENT_BYTES)
                .await?,
        )
        .await
    }

    /// Like [`json`](Self::json), but `None` once the upstream has removed it. If `is_urgent`, it is
    /// revalidated before its maximum age, as after a miss.
    pub async fn current_json<T: DeserializeOwned + Send + 'static>(
        &self,
        location: &str,
        is_urgent: bool,
    ) -> Result<Option<T>> {
        self.parse(self.read_current(location, is_urgent).await?)
            .await
    }

    #[boxed::future]
    async fn read_current(&self, location: &str, is_urgent: bool) -> Result<Option<Bytes>> {
        let (upstreams, mut fetch) = (&self.context.server.upstreams, Fetch::index(location));
        fetch.keeps_removed = true;
        let found = match is_urgent {
            true => {
                upstreams
                    .revalidate(self.remote, &fetch, self.context.now())
                    .await?
            }
            false => upstreams.fetch(self.remote, &fetch).await?,
        };
        self.content(found.filter(|it| it.removed.is_none()), MAX_DOCUMENT_BYTES)
            .await
    }

    /// Returns what [`save_note`](Self::save_note) has stored, or nothing.
    #[boxed::future]
    pub async fn note(&self, key: &str) -> Result<Bytes> {
        let found = self
            .context
            .server
            .upstreams
            .cached(&self.remote.scope, &self.note_key(key))
            .await?;
        Ok(self
            .content(found, MAX_DOCUMENT_BYTES)
            .await?
            .unwrap_or_default())
    }

    /// Stores a type's own text in the remote's cache.
    #[boxed::future]
    pub async fn save_note(&self, key: &str, text: String) -> Result<()> {
        let (upstreams, key) = (&self.context.server.upstreams, self.note_key(key));
        Ok(upstreams
            .cache_bytes(&self.remote.scope, &key, "", text.into())
            .await?)
    }

    fn note_key(&self, key: &str) -> String {
        format!("note {} {key}", self.remote.settings.url)
    }

    async fn content(&self, entry: Option<Cached>, limit: u64) -> Result<Option<Bytes>> {
        let blobs = &self.context.registry().state.forge.blobs;
        match entry {
            Some(entry) if entry.blob.size > limit => {
                Err(self.failed(&format!("it sent a document of more than {limit} bytes")))
            }
            Some(entry) => Ok(Some(blobs.read_to_bytes(&entry.blob, limit).await?)),
            None => Ok(None),
        }
    }

    async fn parse<T: DeserializeOwned + Send + 'static>(
        &self,
        bytes: Option<Bytes>,
    ) -> Result<Option<T>> {
        let parse = |it: Bytes| {
            serde_json::from_slice::<T>(it.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&it))
        };
        let parsed = self
            .context
            .blocking(move || Ok(bytes.map(parse).transpose()))
            .await?;
        parsed.map_err(|cause| self.failed(&format!("it sent an invalid document: {cause}")))
    }
}

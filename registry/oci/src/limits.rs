//! Limits of the OCI registry. docs/packages/container.md lists them.

use std::time::Duration;

/// The longest image name, including the owner.
pub(crate) const MAX_NAME_BYTES: usize = 255;

/// The longest tag.
pub(crate) const MAX_TAG_BYTES: usize = 128;

/// The largest manifest or index.
pub(crate) const MAX_MANIFEST_BYTES: usize = 4 << 20;

/// The most layers of a manifest, and the most manifests of an index.
pub(crate) const MAX_DESCRIPTORS: usize = 1000;

/// The longest media type (RFC 6838).
pub(crate) const MAX_MEDIA_TYPE_BYTES: usize = 255;

/// The largest image configuration that is read for its platform and labels.
pub(crate) const MAX_CONFIG_BYTES: u64 = 1 << 20;

/// The most platforms kept in the summary of an index.
pub(crate) const MAX_SUMMARY_PLATFORMS: usize = 32;

/// The longest platform, in characters, kept in a summary.
pub(crate) const MAX_PLATFORM_CHARS: usize = 64;

/// The most tags or image names in one response.
pub(crate) const MAX_LIST_ENTRIES: u32 = 5000;

/// The most referrers in one response.
pub(crate) const MAX_REFERRERS: u32 = 100;

/// The most scopes of one registry token.
pub(crate) const MAX_SCOPES: usize = 64;

/// The largest body of a token request.
pub(crate) const MAX_TOKEN_FORM_BYTES: usize = 64 << 10;

/// How long a registry token is valid. Every request checks the credential behind it again.
pub(crate) const TOKEN_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// The tags that one request to an upstream asks for.
pub(crate) const UPSTREAM_TAGS_PER_PAGE: usize = 1000;

/// The most tags of an upstream's image that are listed.
pub(crate) const MAX_UPSTREAM_TAGS: usize = 100_000;

/// The most requests to an upstream for one list of tags.
pub(crate) const MAX_UPSTREAM_TAG_PAGES: usize = 200;

/// The manifests of an upstream's tag among which one of the minimum age is sought.
pub(crate) const MAX_TAG_HISTORY: usize = 100;

/// The manifests of an upstream's tag among which a cached image is sought during an outage.
pub(crate) const MAX_FALLBACK_MANIFESTS: u32 = 32;

/// The entries of an upstream's index that are dated by it.
pub(crate) const MAX_DATED_ENTRIES: usize = 100;

/// The most blobs of an upstream's manifest that are purged with it, and that a firewall serves.
pub(crate) const MAX_RECORDED_BLOBS: usize = 256;

/// The most tags and digests with one blob of an upstream that are judged, until one of them passes.
pub(crate) const MAX_JUDGED_VERSIONS: u32 = 1000;

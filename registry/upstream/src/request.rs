//! Requests for content of an upstream.

use registry_core::Checksums;
use url::Url;

use crate::{Cached, Remote, UpstreamError};

/// Whether the content at an address can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// It never changes, like a published file.
    Immutable,
    /// It is revalidated after the remote's maximum age, like an index.
    Revalidate,
}

/// A request for content of an upstream.
#[derive(Clone, Debug)]
pub struct Fetch {
    /// An absolute URL, or a percent-encoded path below the upstream's address.
    pub location: String,
    /// The `Accept` header; may be empty.
    pub accept: &'static str,
    /// A response header that counts as the content if the upstream sends it; may be empty.
    pub header: &'static str,
    /// Whether the content can change.
    pub freshness: Freshness,
    /// Hashes that the content must have. Cached content that differs is fetched again.
    pub expected: Checksums,
    /// The key in the cache, if several addresses have this content; may be empty.
    pub key: String,
    /// Whether the upstream responds with 401 to an anonymous request for content that it lacks.
    pub hides_missing: bool,
    /// Whether cached content is returned although the upstream has removed it.
    pub keeps_removed: bool,
    /// Whether it is known to have one of the remote's [marks](Remote::index_marks), so that a reply without
    /// one does not replace a stored absence either.
    pub is_marked: bool,
    /// The version that the content belongs to, which is stored together with it.
    pub record: Option<std::sync::Arc<crate::VersionRecord>>,
}

impl Fetch {
    /// Requests content that can change.
    pub fn index(location: impl Into<String>) -> Self {
        Self {
            location: location.into(),
            accept: "",
            header: "",
            freshness: Freshness::Revalidate,
            expected: Checksums::default(),
            key: String::new(),
            hides_missing: false,
            keeps_removed: false,
            is_marked: false,
            record: None,
        }
    }

    /// Requests content that never changes.
    pub fn file(location: impl Into<String>, expected: Checksums) -> Self {
        Self {
            freshness: Freshness::Immutable,
            expected,
            ..Self::index(location)
        }
    }

    /// Sets the `Accept` header.
    #[must_use]
    pub fn accept(self, accept: &'static str) -> Self {
        Self { accept, ..self }
    }

    /// Also accepts cached content that the upstream has removed.
    #[must_use]
    pub fn keep_removed(self) -> Self {
        Self {
            keeps_removed: true,
            ..self
        }
    }

    pub(crate) fn has_checksum(&self) -> bool {
        self.expected != Checksums::default()
    }

    /// Returns the URL and the key in the cache.
    pub(crate) fn locate(&self, remote: &Remote) -> Result<(Url, String), UpstreamError> {
        let url = remote.url(&self.location)?;
        let key = match self.key.as_str() {
            "" => format!("{url} {}", self.accept),
            key => format!("{} {key}", remote.settings.url),
        };
        Ok((url, key))
    }

    /// Returns whether an entry has the expected hashes. A SHA-256 makes up for those that it was stored without.
    pub(crate) fn accepts(&self, entry: &Cached) -> bool {
        let sums = &entry.checksums;
        sums.verify(&self.expected).is_ok()
            || sums.kinds() != chunking::DigestSet::CHECKSUMS
                && sums.sha256.eq_ignore_ascii_case(&self.expected.sha256)
    }
}

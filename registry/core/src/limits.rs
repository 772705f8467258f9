//! Limits shared by all package types.

use std::time::Duration;

/// The longest package name, version or file name.
pub(crate) const MAX_NAME_BYTES: usize = 255;

/// The most files, parts or dependencies that one publish adds.
pub(crate) const MAX_VERSION_ITEMS: usize = 1024;

/// The most files of a commit or an imported version. Their rows fit in one batch.
pub const MAX_COMMIT_FILES: usize = 4000;

/// The largest type-specific metadata of one version or file.
pub(crate) const MAX_METADATA_BYTES: usize = 256 << 10;

/// The most tags set by one publish.
pub(crate) const MAX_TAGS_PER_PUBLISH: usize = 32;

/// The most versions deleted or restored together: a version with its tags, parts and signatures.
pub(crate) const MAX_VERSIONS_PER_CHANGE: usize = 1500;

/// The most immutable-tag patterns of one package.
pub(crate) const MAX_TAG_PATTERNS: usize = 32;

/// The longest reason for deprecating or yanking a version.
pub(crate) const MAX_REASON_BYTES: usize = 1000;

/// How often a write is planned again after a concurrent change invalidated it.
pub(crate) const MAX_ATTEMPTS: usize = 8;

/// The rows of one `INSERT`, which keeps it below the limit on parameters.
pub(crate) const INSERT_ROWS: usize = 256;

/// How often the purge job looks for expired versions and blobs.
pub(crate) const PURGE_INTERVAL: Duration = Duration::from_secs(60);

/// The versions purged by one batch.
pub(crate) const PURGE_VERSIONS: u32 = 16;

/// The deleted versions whose undelete window one batch ends.
pub(crate) const EXPIRE_ROWS: u32 = 1000;

/// The versions or digests that one query names when freed space is computed.
pub(crate) const FREED_KEYS: usize = 500;

/// The files that such a query returns.
pub(crate) const FREED_FILES: usize = 5000;

/// The unused blobs released by one batch.
pub(crate) const PURGE_BLOBS: u32 = 256;

/// The most versions with download counts waiting in memory. Further downloads are not counted.
pub(crate) const MAX_PENDING_COUNTS: usize = 100_000;

/// The statements that write the download count of one version.
pub(crate) const STATEMENTS_PER_COUNT: usize = 3;

/// The versions whose download counts one batch writes.
pub(crate) const FLUSH_VERSIONS: usize =
    storage_node_api::limits::MAX_STATEMENTS / STATEMENTS_PER_COUNT;

/// How long untagged versions of a new package count as parts of its first push, such as the
/// platform images that precede their index.
pub(crate) const ONE_PUSH_MILLIS: u64 = 3_600_000;

/// The most aliases, such as npm's dist-tags, of one package.
pub(crate) const MAX_ALIASES: usize = 1000;

/// The length at which a README is cut.
pub(crate) const MAX_README_BYTES: usize = 128 << 10;

/// The length at which a description, a licence, a link, a keyword or an author is cut.
pub(crate) const MAX_DETAIL_BYTES: usize = 500;

/// The most keywords or authors that are kept.
pub(crate) const MAX_DETAIL_ITEMS: usize = 32;

/// The most properties of a version that are kept.
pub(crate) const MAX_PROPERTIES: usize = 128;

/// The most rows that one query of an index reads by id.
pub(crate) const INDEX_ROWS: usize = 1000;

/// The most characters of metadata that one query of an index reads.
pub(crate) const INDEX_CHARS: u64 = 3 << 20;

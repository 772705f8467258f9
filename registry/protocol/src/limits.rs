//! Limits of all package types.

use std::time::Duration;

/// The largest download that is admitted as an ordinary request instead of as a fetch.
pub(crate) const SMALL_DOWNLOAD_BYTES: u64 = 1 << 20;

/// The largest index of an upstream, as it is transferred.
pub(crate) const MAX_UPSTREAM_INDEX_BYTES: u64 = 256 << 20;

/// The most documents that one package or catalog of an upstream consists of.
pub(crate) const MAX_UPSTREAM_DOCUMENTS: usize = 512;

/// The most parts of a multipart body.
pub(crate) const MAX_PARTS: usize = 2000;

/// The most bytes in the text fields of a multipart body.
pub(crate) const MAX_FIELD_BYTES: usize = 16 << 20;

/// The most files in a multipart body.
pub(crate) const MAX_FILE_PARTS: usize = 8;

/// The bytes that are read or written at once.
pub(crate) const BLOCK_BYTES: usize = 1 << 20;

/// The most results of one search.
pub(crate) const MAX_SEARCH_RESULTS: u32 = 250;

/// The most matches of a search that a type filters and pages itself.
pub(crate) const MAX_FILTERED_RESULTS: u64 = 5000;

/// The packages whose indexes are read together.
pub(crate) const INDEX_PACKAGES: usize = 500;

/// The smallest document that is also kept compressed.
pub(crate) const GZIP_FROM_BYTES: usize = 2048;

/// How long a superseded index file that is named by its hash stays available.
pub(crate) const RETAINED_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// How long a signed URL works.
pub(crate) const SIGNED_URL_LIFETIME: Duration = Duration::from_secs(10 * 60);

/// The largest file of an upstream that holds a download address.
pub(crate) const MAX_POINTER_BYTES: u64 = 16 << 10;

/// The most tags of a repository that are read as the versions of one package.
pub(crate) const MAX_TAGS: usize = 10_000;

/// The most files and directories of a tagged tree.
pub(crate) const MAX_TREE_ENTRIES: usize = 500_000;

/// The most levels of directories in a tagged tree.
pub(crate) const MAX_TREE_DEPTH: usize = 64;

/// The largest `.gitattributes` file of a tagged tree.
pub(crate) const MAX_ATTRIBUTES_BYTES: u64 = 512 << 10;

/// How long an unused file that was built from a tag is kept.
pub(crate) const BUILT_FILES_KEPT_FOR: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// The longest error message.
pub(crate) const MAX_MESSAGE_BYTES: usize = 1000;

/// How often a catalog is read again because a package changed meanwhile.
pub(crate) const MAX_CATALOG_ATTEMPTS: usize = 16;

/// How long a grant works. A client may get those of all its files before it sends the first.
pub(crate) const GRANT_LIFETIME: Duration = Duration::from_secs(12 * 60 * 60);

/// How long a piece stays once it is being joined.
pub(crate) const JOINED_PIECE_LIFETIME: Duration = Duration::from_secs(2 * 60 * 60);

/// The smallest file of an upstream whose response can start before it is cached.
pub(crate) const SLOW_FILE_BYTES: u64 = 4 << 20;

/// The time between two bytes of such a response.
pub(crate) const TRICKLE_INTERVAL: Duration = Duration::from_secs(2);

/// The most bytes that are sent like that, which outlast the longest download.
pub(crate) const TRICKLE_BYTES: u64 = 4096;

/// The most upstream indexes that one request keeps track of.
pub(crate) const MAX_CONSULTED_INDEXES: usize = 256;

/// The most versions of a branch among which a cached one is sought.
pub(crate) const MAX_EARLIER_REVISIONS: u32 = 100;

/// The largest description of a cached file that is kept in case the upstream removes it.
pub(crate) const MAX_FILE_RECORD_BYTES: usize = 512 << 10;

/// The most bytes of such descriptions that are put back into one index.
pub(crate) const MAX_REMOVED_BYTES: usize = 64 << 20;

/// The descriptions that one query reads.
pub(crate) const REMOVED_FILE_ROWS: usize = 32;

/// How long an index with removed files is used before it is compared with the cache again.
pub(crate) const REMOVED_FILES_PERIOD: Duration = Duration::from_secs(60 * 60);

/// The largest body with files inside that is parsed in memory.
pub(crate) const ENVELOPE_MEMORY_BYTES: usize = 8 << 20;

/// The size of an owner's running and rejected uploads from which further ones wait in temporary files.
pub(crate) const MAX_UNPUBLISHED_BYTES: u64 = 1 << 30;

//! Limits of remote and virtual registries.

use std::time::Duration;

/// The most remote and virtual registries of one owner.
pub(crate) const MAX_REGISTRIES: u64 = 200;

/// The longest name of a registry.
pub(crate) const MAX_NAME_BYTES: usize = 64;

/// The most owners or remotes of a virtual registry.
pub(crate) const MAX_MEMBERS: usize = 16;

/// The most patterns of one list.
pub(crate) const MAX_PATTERNS: usize = 200;

/// The longest URL, user name, password or pattern.
pub(crate) const MAX_TEXT_BYTES: usize = 4096;

/// The most downloads from upstreams that one frontend runs at once.
pub(crate) const MAX_FLIGHTS: usize = 4096;

/// The most of those downloads that are for one owner's remotes.
pub(crate) const MAX_OWNER_FLIGHTS: usize = 512;

/// The longest single response of an upstream. A longer download is resumed.
pub(crate) const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(2 * 60 * 60);

/// The number of results that a frontend remembers.
pub(crate) const RECENT_RESULTS: usize = 100_000;

/// How long a frontend remembers a result, "not found" included.
pub(crate) const RECENT_PERIOD: Duration = Duration::from_secs(60);

/// The number of failing remotes that a frontend remembers.
pub(crate) const FAILING_REMOTES: usize = 1000;

/// The least time between two revalidations at an upstream that fails.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_secs(5);

/// The most "not found" responses that are kept for one remote.
pub(crate) const MAX_ABSENCES: u64 = 500_000;

/// How long after a failure no client waits for a revalidation.
pub(crate) const FAILURE_PAUSE: Duration = Duration::from_secs(30);

/// How long a failed download counts as an outage at most.
pub(crate) const FAILED_DOWNLOAD_PERIOD: Duration = Duration::from_secs(5 * 60);

/// How often expired cache entries are removed.
pub(crate) const EXPIRY_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// The cache entries that one batch removes.
pub(crate) const EXPIRY_ROWS: u32 = 256;

/// The number of container registries' tokens that a frontend remembers.
pub(crate) const TOKENS: usize = 2000;

/// The largest response of a token service.
pub(crate) const MAX_TOKEN_RESPONSE_BYTES: u64 = 64 << 10;

/// The largest manifest of an artifact that an index names.
pub(crate) const MAX_ARTIFACT_MANIFEST_BYTES: u64 = 4 << 20;

/// The longest time for which a token is used.
pub(crate) const MAX_TOKEN_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// How long before its expiry a token is replaced.
pub(crate) const TOKEN_MARGIN: Duration = Duration::from_secs(10);

/// The longest package name or version that is recorded or denied.
pub(crate) const MAX_COORDINATE_BYTES: usize = 512;

/// The most cached files that are compared with one index.
pub(crate) const MAX_LISTED_FILES: u32 = 50_000;

/// How long a frontend remembers that a cached file's version is recorded.
pub(crate) const RECORD_MEMORY: Duration = Duration::from_secs(10 * 60);

/// How often the record of a file in use is renewed, and records without a file are removed.
pub(crate) const RECORD_CHECK_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

/// The most denied versions of one remote.
pub(crate) const MAX_DENIED_VERSIONS: u64 = 2000;

/// The longest reason for a denial.
pub(crate) const MAX_REASON_BYTES: usize = 200;

/// The number of remotes whose denied versions a frontend remembers.
pub(crate) const DENIAL_LISTS: usize = 256;

/// The least time between two forced revalidations of one entry.
pub(crate) const FORCED_INTERVAL: Duration = Duration::from_secs(10);

/// The wait for a response to begin, unless the remote sets one.
pub(crate) const DEFAULT_RESPONSE_TIMEOUT: Duration = Duration::from_secs(120);

/// The wait for the next piece of a body, unless the remote sets one.
pub(crate) const DEFAULT_IDLE_TIMEOUT: Duration = Duration::from_secs(20);

/// The longest time limit that a remote can set.
pub(crate) const MAX_TIMEOUT_SECONDS: u32 = 3600;

/// The most redirects of one request.
pub(crate) const MAX_REDIRECTS: u32 = 10;

/// The longest pause that an upstream can demand.
pub(crate) const MAX_RETRY_AFTER: Duration = Duration::from_secs(5 * 60);

/// The most times that one download is resumed.
pub(crate) const MAX_RESUMES: usize = 100;

/// The largest body that is verified before its response begins.
pub(crate) const BUFFERED_BYTES: u64 = 1 << 20;

/// The time after which a smaller body is passed on too.
pub(crate) const BUFFERED_PERIOD: Duration = Duration::from_secs(2);

/// The start of a gzip body that is examined before it is decoded.
pub(crate) const SNIFFED_BYTES: usize = 2048;

/// The bytes that are decoded at once.
pub(crate) const BLOCK_BYTES: usize = 128 << 10;

/// The bytes that a response keeps back until its file is verified.
pub(crate) const HELD_BYTES: u64 = 4096;

/// The silence after which a response sends one of those bytes.
pub(crate) const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(2);

/// The most responses of one frontend that follow running downloads. Others wait for the end.
pub(crate) const MAX_FOLLOWERS: usize = 1024;

/// The size from which a file's clients do not wait until it is stored.
pub(crate) const EARLY_BYTES: u64 = 16 << 20;

/// How long content that could not be cached stays available to further requests.
pub(crate) const RELAY_PERIOD: Duration = Duration::from_secs(10);

/// The precision of the time at which a file was last used.
pub(crate) const USE_PRECISION: Duration = Duration::from_secs(24 * 3600);

/// The size from which a file may be evicted.
pub(crate) const EVICTED_BYTES: u64 = 32 << 10;
/// The cached addresses that are requested to confirm a remote's access after a denial.
pub(crate) const ACCESS_SAMPLES: u32 = 3;

/// The most bytes of text that store one item of a bundle.
pub(crate) const MAX_ITEM_BYTES: usize = 1008 << 10;

/// The bytes of text after which an import starts another batch.
pub(crate) const IMPORT_BATCH_BYTES: usize = 512 << 10;

/// The statements after which an import starts another batch.
pub(crate) const IMPORT_BATCH_STATEMENTS: usize = 200;

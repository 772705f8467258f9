//! Limits and intervals. docs/packages/lifecycle.md lists those that users meet.

use std::time::Duration;

/// The time between two scheduled runs of a rule.
pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// How often rules that are due are started.
pub(crate) const SCHEDULE_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// The most rules of one kind that an owner has.
pub(crate) const MAX_RULES: u32 = 50;

/// The longest list of patterns, address or token.
pub(crate) const MAX_TEXT_BYTES: usize = 500;

/// The packages that one query lists, and that one run of a job handles.
pub(crate) const PACKAGES_PER_BATCH: u32 = 50;

/// The versions that one query lists.
pub(crate) const VERSIONS_PER_QUERY: u32 = 2000;

/// The ids that one query names.
pub(crate) const IDS_PER_QUERY: usize = 500;

/// The versions that one run of the retention job deletes, unless their package is large.
pub(crate) const DELETIONS_PER_RUN: usize = 100;

/// The runs into which the job divides a large package.
pub(crate) const BATCHES_PER_PACKAGE: usize = 10;

/// The days for which a version stays after its last use, unless a rule sets `not_downloaded_days`.
pub(crate) const IN_USE_DAYS: u32 = 7;

/// The most packages that a preview examines.
pub(crate) const MAX_PREVIEW_PACKAGES: usize = 2000;

/// How long an untagged image is spared, because the index that lists it may still be pushed.
pub(crate) const PUSH_DURATION: Duration = Duration::from_secs(60 * 60);

/// The most aliases of a package that are sent, removed ones included.
pub(crate) const MAX_ALIASES: u32 = 5000;

/// The largest JSON entry of a bundle.
pub(crate) const MAX_RECORD_BYTES: u64 = 16 << 20;

/// The most hashes that an export remembers, to write each file once.
pub(crate) const MAX_WRITTEN_HASHES: usize = 400_000;

/// The most parts of a bundle of caches: an owner's remotes, the advisories and the actions.
pub(crate) const MAX_PARTS: usize = 202;

/// The items of a cache that an export compares at once with those that it has exported.
pub(crate) const ITEMS_PER_SCAN: usize = 500;

/// The most items of a cache in one entry of a bundle.
pub(crate) const ITEMS_PER_ENTRY: usize = 50;

/// The most bytes of their data, unless there is only one.
pub(crate) const BYTES_PER_ENTRY: u64 = 2 << 20;

/// The most problems that the report of an import lists. It counts all of them.
pub(crate) const MAX_PROBLEMS: usize = 200;

/// The bytes that are discarded after an import has ended, so that the client gets the response.
pub(crate) const MAX_DISCARDED_BYTES: u64 = 64 << 20;

/// The versions or deletions that one request of a replication carries.
pub(crate) const VERSIONS_PER_REQUEST: usize = 16;

/// The bytes of a file that one request carries. An upload has at most 10,000 of them.
pub(crate) const PIECE_BYTES: u64 = 12 << 20;

/// The time limit of a request to a target.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The time limit of the request after which a target joins the pieces of a file.
pub(crate) const JOIN_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The time after which a rule lets other jobs run.
pub(crate) const RUN_DURATION: Duration = Duration::from_secs(5 * 60);

/// The delay after a replication's first failure. It doubles with each further one.
pub(crate) const MIN_RETRY: Duration = Duration::from_secs(10);

/// The longest delay between two attempts of a replication.
pub(crate) const MAX_RETRY: Duration = Duration::from_secs(15 * 60);

/// The length at which a stored message is cut, in characters.
pub(crate) const MAX_MESSAGE_CHARS: usize = 600;

/// The files that one query lists.
pub(crate) const FILES_PER_QUERY: u32 = 5000;

/// The most files of a version whose builds are listed.
pub(crate) const MAX_BUILD_FILES: usize = 500_000;

/// The most manifests of one promotion: an image with its platforms and signatures.
pub(crate) const MAX_PROMOTED_VERSIONS: usize = 500;

/// The most tags that one promotion sets.
pub(crate) const MAX_PROMOTED_TAGS: usize = 32;

/// The longest time until a replication judges a withheld version again.
pub(crate) const MAX_RECHECK: Duration = Duration::from_secs(60 * 60);

//! Limits and intervals.

use std::time::Duration;

/// The most push mirrors of a repository.
pub(crate) const PUSH_MIRRORS: u64 = 10;

/// The longest user name or password.
pub(crate) const CREDENTIAL_BYTES: usize = 4096;

/// The number of syncs that one frontend runs at once for an owner.
pub(crate) const CONCURRENT_SYNCS: u32 = 8;

/// How often mirrors are checked for an elapsed interval, a due retry or an expired lease.
pub(crate) const SCHEDULE_INTERVAL: Duration = Duration::from_secs(60);

/// The most mirrors that one statement marks as due.
pub(crate) const SCHEDULED_MIRRORS: usize = 200;

/// How long a sync's lease lasts without renewal, and so how long a crash delays the mirror.
pub(crate) const LEASE: Duration = Duration::from_secs(90);

/// How often a sync renews its lease. It also notices then that its mirror was changed or deleted.
pub(crate) const LEASE_RENEWAL: Duration = Duration::from_secs(30);

/// The time limit of a sync.
pub(crate) const SYNC_TIMEOUT: Duration = Duration::from_secs(12 * 3600);

/// The number of retries after a temporary failure.
pub(crate) const RETRIES: u32 = 6;

/// The delay before the first retry. It doubles with each further one.
pub(crate) const MIN_BACKOFF: Duration = Duration::from_secs(60);

/// The longest stored error or warning, in characters.
pub(crate) const MESSAGE_CHARS: usize = 2000;

/// The most attempts to start a sync before the waiting owners are listed again.
pub(crate) const STARTS_PER_RUN: u32 = 32;

/// The most held updates that are shown, and so confirmed, at once.
pub(crate) const HELD_UPDATES: usize = 500;

/// The most refs that an error, a warning or an audit event names.
pub(crate) const NAMED_REFS: usize = 5;

/// The number of a mirror's pushed refs that one query reads, or that one statement purges.
pub(crate) const PUSHED_REFS_PER_QUERY: usize = 5000;

/// The number of pushed refs that one statement names.
pub(crate) const PUSHED_REFS_PER_STATEMENT: usize = 500;

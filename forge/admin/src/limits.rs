//! Limits and intervals.

use std::time::Duration;

/// Audit events that an export reads at once.
pub(crate) const EXPORT_BATCH: usize = 1000;

/// Audit events on a web page.
pub(crate) const AUDIT_PAGE: usize = 50;

/// Pushed repositories that wait to be measured; further ones are left to the sweep.
pub(crate) const PUSHED_REPOSITORIES: usize = 10_000;

/// The largest pack of the server's own refs, such as `refs/pull/*`, that no quota refuses.
pub(crate) const EXEMPT_PACK_BYTES: u64 = 64 << 10;

/// How often repositories with an unknown or old size are measured.
pub(crate) const SIZE_SWEEP_INTERVAL: Duration = Duration::from_secs(600);

/// How often storage is sampled. Each interval keeps one sample.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_secs(3600);

/// How long samples are kept.
pub(crate) const SAMPLE_LIFE: Duration = Duration::from_secs(90 * 24 * 3600);

/// Owners in the list of the largest.
pub(crate) const LARGEST_OWNERS: usize = 20;

/// Badges of one user.
pub(crate) const BADGES_PER_USER: usize = 100;

/// The longest name of a badge, in bytes.
pub(crate) const BADGE_SLUG: usize = 64;

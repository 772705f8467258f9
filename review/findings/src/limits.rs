//! Limits of scans and findings.

use std::time::Duration;

/// The most findings that one report stores. The most severe are kept.
pub const FINDINGS_PER_REPORT: usize = 5000;
/// The most skipped files that a scan lists.
pub const LISTED_SKIPS: usize = 100;
/// The most files that one scan reads.
pub const FILES_PER_SCAN: usize = 100_000;
/// The most bytes that one scan reads.
pub const BYTES_PER_SCAN: u64 = 1 << 30;
/// The most characters of a title or a rule.
pub const TITLE_CHARS: usize = 300;
/// The most characters of a path or an address.
pub const PATH_CHARS: usize = 1000;
/// The most characters of a description, a remediation, a fix or the comment of a dismissal.
pub const TEXT_CHARS: usize = 2000;

/// The most findings that one batch writes.
pub(crate) const FINDINGS_PER_BATCH: usize = 25;
/// The most bytes of a batch that several results share.
pub(crate) const SHARED_BATCH_BYTES: usize = 256 << 10;
/// The most pull requests whose gates one query reads, and whose scans one batch requests.
pub(crate) const GATES_PER_QUERY: usize = 100;
/// The most rows that one query reads. So many of the largest findings fit in a result.
pub(crate) const ROWS_PER_QUERY: u32 = 300;
/// The most commits that are searched for the one that fixed a finding.
pub(crate) const FIX_COMMITS: usize = 50;
/// The most scans that one frontend runs at a time.
pub(crate) const CONCURRENT_SCANS: usize = 2;
/// The time after which a run shows its progress.
pub(crate) const SHORT_SCAN_TIME: Duration = Duration::from_secs(5);
/// The time limit of one scanner.
pub(crate) const SCAN_TIME: Duration = Duration::from_secs(15 * 60);
/// The time limit of all scanners of a scope together.
pub(crate) const SCOPE_TIME: Duration = Duration::from_secs(2 * 3600);
/// The seconds before each further attempt at a failed scan.
pub(crate) const RETRY_SECONDS: [u64; 3] = [15, 120, 900];

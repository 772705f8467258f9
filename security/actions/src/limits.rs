//! Fixed limits.

use std::time::Duration;

/// The time for reading and scanning an action of this server.
pub(crate) const SCAN_TIMEOUT: Duration = Duration::from_secs(5 * 60);
/// The packages of an action that are checked against advisories.
pub(crate) const SCANNED_PACKAGES: usize = 20_000;
/// The findings that are kept of an action.
pub(crate) const LISTED_FINDINGS: usize = 20;
/// The most that is unpacked of an archive.
pub(crate) const UNPACKED_BYTES: u64 = 512 << 20;
/// The characters that are kept of each field of a finding.
pub(crate) const TEXT_CHARS: usize = 300;

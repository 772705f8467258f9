//! Limits of image scans.

use std::time::Duration;

/// The most bytes that the layers of an image, and the archives in them, unpack to.
pub(crate) const UNPACKED_BYTES: u64 = 32 << 30;
/// The most entries of all layers of an image.
pub(crate) const ENTRIES: usize = 5_000_000;
/// The most bytes of the headers of one entry.
pub(crate) const HEADER_BYTES: u64 = 1 << 20;
/// The most memory for the results of all files of an image.
pub(crate) const KEPT_BYTES: usize = 128 << 20;
/// The largest configuration, and the most bytes of a Go program's build information.
pub(crate) const METADATA_BYTES: u64 = 1 << 20;
/// The largest text file that is read.
pub(crate) const TEXT_BYTES: u64 = 16 << 20;
/// The largest Java archive or rpm database.
pub(crate) const BINARY_BYTES: u64 = 256 << 20;
/// The most packages of an image.
pub(crate) const PACKAGES: usize = 20_000;
/// The most stored vulnerabilities of an image. The most severe are kept.
pub(crate) const VULNERABILITIES: usize = 5000;
/// The most characters of a name, a version, a path or a summary.
pub(crate) const TEXT_CHARS: usize = 200;
/// The most files that warnings name.
pub(crate) const WARNINGS: usize = 10;
/// The largest compressed inventory or list of vulnerabilities. It has to fit in a batch.
pub(crate) const DOCUMENT_BYTES: usize = 800 << 10;
/// The most environment variables, and the most build steps, that are checked.
pub(crate) const CONFIG_ENTRIES: usize = 1000;
/// The most images of an index that its page and its repository show.
pub(crate) const PLATFORMS: u32 = 32;
/// The most accepted advisories of an owner.
pub(crate) const ACCEPTED: usize = 500;
/// The longest time to read the layers of an image.
pub(crate) const READ_TIME: Duration = Duration::from_secs(30 * 60);
/// The most scans after pushes, and the most of older images, that one frontend runs at a time.
pub(crate) const CONCURRENT_SCANS: usize = 1;
/// The most packages, or images to match again, that one run of a job handles.
pub(crate) const ROUND: u32 = 10;
/// The time for which a frontend remembers that an owner has no gate.
pub(crate) const UNGATED_TIME: Duration = Duration::from_secs(2);
/// The most such owners that it remembers.
pub(crate) const CACHED_OWNERS: usize = 4096;

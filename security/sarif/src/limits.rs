//! Limits of SARIF logs and outside tools.

use std::time::Duration;

/// The largest compressed log.
pub const GZIP_BYTES: usize = 10 << 20;
/// The largest log, and the most bytes of text in its results once their rules are filled in.
pub const LOG_BYTES: usize = 64 << 20;
/// The most opening braces and commas in a log. It bounds the memory of parsing.
pub const LOG_VALUES: usize = 2_000_000;
/// The most runs of a log.
pub const RUNS: usize = 20;
/// The most results of a run or a report, and the most rules of a run.
pub const RESULTS: usize = 25_000;
/// The most tool extensions of a run.
pub const EXTENSIONS: usize = 100;
/// The most locations of a result.
pub const LOCATIONS: usize = 1000;
/// The most tags of a rule.
pub const TAGS: usize = 20;
/// The most characters of a source's name.
pub const SOURCE_CHARS: usize = 200;
/// The most uploaded sources of the default branch or of one pull request.
pub const SOURCES_PER_SCOPE: usize = 50;
/// The most uploads of a repository that wait to be processed.
pub const PENDING_UPLOADS: u32 = 100;
/// The time for which an upload's status is kept.
pub const RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);
/// The time for which an analysis is listed.
pub const ANALYSIS_RETENTION: Duration = Duration::from_secs(90 * 24 * 3600);
/// The largest file that is read to place results, or given to an outside tool.
pub const FILE_BYTES: u64 = 16 << 20;
/// The longest time limit of an outside tool.
pub const TOOL_TIMEOUT: Duration = Duration::from_secs(600);

/// The most logs that one frontend parses at a time.
pub(crate) const CONCURRENT_PARSES: u32 = 2;
/// The time limit of placing the results of one source.
pub(crate) const PLACE_TIMEOUT: Duration = Duration::from_secs(120);

//! Fixed limits on documents and on the work that they cause.

use std::time::Duration;

/// The largest diagram that is drawn, in bytes.
pub const MAX_DIAGRAM_BYTES: usize = 64 << 10;

/// The largest AsciiDoc or reStructuredText file that is rendered, in bytes.
pub const MAX_TEXT_BYTES: usize = 1 << 20;

/// The largest PDF file that is shown, in bytes.
pub const MAX_PDF_BYTES: u64 = 32 << 20;

/// The most output of one task, in bytes. A scanned page contains its image.
pub const MAX_OUTPUT_BYTES: usize = 32 << 20;

/// The most memory of one child process, in bytes.
pub const MAX_CHILD_MEMORY_BYTES: u64 = 768 << 20;

/// The most tasks of a tenant that run at once. A frontend with fewer cores runs one for each, but at least two.
pub const MAX_RUNNING_TASKS: u32 = 4;

/// The longest that a task waits for its turn.
pub const QUEUE_TIMEOUT: Duration = Duration::from_secs(20);

/// The longest that a task runs, including the time in which it gets no CPU.
pub const DEADLINE: Duration = Duration::from_secs(30);

/// The capacity of the cache of results, in bytes.
pub const CACHE_BYTES: u64 = 64 << 20;

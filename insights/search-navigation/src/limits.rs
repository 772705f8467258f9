//! The limits of a lookup.

use std::time::Duration;

/// The time after which a lookup shows what it has found.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// The largest file that is parsed.
pub(crate) const MAX_FILE_BYTES: u64 = 1 << 20;

/// The most files and directories that are listed.
pub(crate) const MAX_TREE_ENTRIES: usize = 500_000;

/// The most source that one lookup parses for references, and again for definitions.
pub(crate) const MAX_PARSED_BYTES: usize = 8 << 20;

/// The most definitions that are shown.
pub(crate) const MAX_SHOWN_DEFINITIONS: usize = 50;

/// The most lines with references that are shown.
pub(crate) const MAX_SHOWN_REFERENCES: usize = 300;

/// The most definitions in other repositories that are shown.
pub(crate) const MAX_FOREIGN_DEFINITIONS: usize = 10;

/// The most results of the index that are examined for them.
pub(crate) const MAX_FOREIGN_CANDIDATES: u32 = 100;

/// The most bytes of a line that are shown on each side of a name.
pub(crate) const EXCERPT_BYTES: usize = 60;

/// The most bytes that an outline spends on repeating the address of its file.
pub(crate) const MAX_OUTLINE_URL_BYTES: usize = 4 << 20;

/// The memory for parsed files.
pub(crate) const CACHE_BYTES: u64 = 32 << 20;

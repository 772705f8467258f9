//! Full-text search on a local SQLite FTS5 index.
//!
//! An [`Index`] is one file in a frontend's cache, derived from the database. It remembers the
//! [`Position`] up to which it has applied its source's changes, and its owner applies the later
//! ones before a search. After any error the file is discarded, so the position starts again.
//!
//! The index knows nothing of permissions: filter its results. All calls block.

mod checksums;
mod index;
mod text;

pub use checksums::open_with_checksums;
pub use index::{Document, Index, Matches, Position, SearchError};
pub use text::Query;

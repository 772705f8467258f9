//! The query language of code search, and its index.
//!
//! An [`Index`] is one SQLite file. It stores each distinct blob once, as compressed blocks of whole
//! lines, with its definitions. FTS5 maps n-grams to blocks and to paths. A [`Query`] becomes a
//! filter of n-grams, and a regular expression verifies the blocks that pass it.
//!
//! The caller names the repositories of each search. Other repositories influence no result, order,
//! count or cursor. The crate knows nothing of git or permissions, and all calls block.

pub mod limits;

mod error;
mod grams;
mod line;
mod query;
mod search;
mod store;

pub use error::IndexError;
pub use line::Line;
pub use query::{Mode, Query, QueryError};
pub use search::{FileHit, Hit, Hits, Request, Source, SymbolHit};
pub use store::{
    BlobKey, Content, FORMAT, FileChange, FileKind, Index, NewFile, RepositoryState, Symbol,
    Totals, Writer,
};

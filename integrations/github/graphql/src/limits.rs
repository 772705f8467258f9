//! The limits of a GraphQL request.

use std::time::Duration;

/// The most bytes of a request, whose variables may hold the files of a commit.
pub(crate) const REQUEST_BYTES: usize = frontend_core::limits::FILES_JSON_BYTES;
/// The most values in the variables of a request.
pub(crate) const INPUT_VALUES: usize = 100_000;
/// The most bytes of a query's text.
pub(crate) const QUERY_BYTES: usize = 128 << 10;
/// The deepest nesting of brackets in a query's text, and of fields and fragments once expanded.
pub(crate) const DEPTH: usize = 40;
/// The most fields and fragments of an operation once its fragments are expanded.
pub(crate) const SELECTIONS: usize = 10_000;
/// The most mutations in a request.
pub(crate) const MUTATIONS: usize = 100;
/// The most items of a page, and the most values of a filter.
pub(crate) const PAGE: u32 = 100;
/// The most items of a page of a pull request's commits or of a timeline.
pub(crate) const LONG_PAGE: u32 = 250;
/// The most items that the pages of an operation could hold together.
pub(crate) const NODES: u64 = 500_000;
/// The most values of a response.
pub(crate) const VALUES: usize = 500_000;
/// The most bytes of text that a request loads and returns.
pub(crate) const TEXT_BYTES: usize = 64 << 20;
/// The most batches of rows and reads of git data that a request loads.
pub(crate) const LOADS: usize = 5000;
/// The time after which a request starts no further load.
pub(crate) const DURATION: Duration = Duration::from_secs(30);
/// The most errors that a response lists.
pub(crate) const ERRORS: usize = 100;
/// The most ids in one query for small rows.
pub(crate) const IDS_PER_QUERY: usize = 500;
/// The most rows that one query for the ids of pages returns.
pub(crate) const ROWS_PER_QUERY: usize = 10_000;
/// The loads that a search is charged.
pub(crate) const SEARCH_LOADS: usize = 50;
/// The most repositories whose git data a request keeps open.
pub(crate) const OPEN_VIEWS: usize = 32;
/// The most bytes of a blob's `text`.
pub(crate) const BLOB_TEXT_BYTES: usize = 1 << 20;
/// The bytes that a loaded git object, asset or check counts towards [`TEXT_BYTES`].
pub(crate) const GIT_NODE_BYTES: usize = 512;

//! Code search over the default branches of all repositories.
//!
//! The binary creates one [`CodeSearch`], mounts it as a module, and passes clones to the modules
//! that search. A test does the same, and calls [`CodeSearch::update`] after its pushes.
//!
//! Each frontend keeps an index in its cache, and updates it from the storage tier's push feed. The
//! index holds no names and no permissions: every search reads them from the database.

mod api;
mod config;
mod error;
mod indexer;
mod languages;
mod limits;
mod metrics;
mod models;
mod readable;
mod request;
mod results;
mod service;

pub use config::Config;
pub use error::{IndexingError, SearchError};
pub use request::{CodeRequest, NameMatch, Scope};
pub use results::{CodeMatch, Coverage, File, Results, SymbolMatch};
pub use search_index::Line;
pub use search_symbols::SymbolKind;
pub use service::CodeSearch;

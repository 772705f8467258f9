//! The errors of searching and indexing.

use std::io;

use domain::permissions::Reason;
use domain::repositories::ContentError;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::ViewError;
use platform_blobs::BlobError;
use runtime::TaskFailed;
use search_index::{IndexError, QueryError};

/// The reason why a search has no results. Use `public_message` or `ApiError::from` to show it.
#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    /// The operator has turned the index off.
    #[error("code search across repositories is turned off on this site")]
    Disabled,
    /// The viewer's credentials may not read code.
    #[error(transparent)]
    Forbidden(Reason),
    /// The query is invalid.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// The query names a language that no file has.
    #[error("`{0}` is not a known language: use a name such as Python or C++, or path:*.ext")]
    UnknownLanguage(String),
    /// Too many searches are running.
    #[error("too many searches are running: try again in a moment")]
    Busy,
    /// The database could not be read.
    #[error(transparent)]
    Db(#[from] DbError),
    /// The index was damaged and has been discarded.
    #[error("the code index was damaged and is being built again: try again in a moment")]
    Damaged,
    /// The index could not be read.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// The search's thread failed.
    #[error(transparent)]
    Task(#[from] TaskFailed),
}

impl ToFailure for SearchError {
    /// [`Failure::Invalid`] means that the query is wrong, and the message says how to correct it.
    fn failure(&self) -> Failure {
        match self {
            Self::Disabled => Failure::NotFound,
            Self::Forbidden(_) => Failure::Forbidden,
            Self::Query(_) | Self::UnknownLanguage(_) => Failure::Invalid,
            Self::Busy => Failure::Overloaded,
            Self::Damaged => Failure::Unavailable,
            Self::Db(error) => error.failure(),
            Self::Index(_) | Self::Task(_) => Failure::Internal,
        }
    }
}

/// The reason why the index could not be updated.
#[derive(Debug, thiserror::Error)]
pub enum IndexingError {
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
    /// A repository's record or the push feed could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// A repository's objects could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The index failed.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// The snapshot could not be stored or loaded.
    #[error(transparent)]
    Blob(#[from] BlobError),
    /// A file in the cache directory could not be used.
    #[error("access the directory of the code index")]
    Io(#[from] io::Error),
    /// The indexer's thread failed.
    #[error(transparent)]
    Task(#[from] TaskFailed),
}

impl From<git_pack::ReadError> for IndexingError {
    fn from(error: git_pack::ReadError) -> Self {
        Self::View(error.into())
    }
}

use domain::Failure;
use domain::repositories::ContentError;
use frontend_core::error::ToFailure;
use git_store::ViewError;
use platform_db::DbError;
use platform_jobs::JobError;

use crate::limits::{BLOCKED_OBJECTS, NAMED_ITEMS, UNFINISHED_PURGES};

/// An error from previewing or starting a purge.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PurgeError {
    #[error("name at least one commit, file, LFS object or secret finding")]
    Empty,
    #[error("a purge can name at most {NAMED_ITEMS} items")]
    TooManyItems,
    #[error(
        "the selection has more than {BLOCKED_OBJECTS} files: name only those that have leaked, or use several purges"
    )]
    TooManyObjects,
    #[error("this repository has no {noun} {value:?}")]
    Unknown {
        /// The field of the request.
        field: &'static str,
        noun: &'static str,
        value: String,
    },
    #[error(
        "rewrite or delete the refs that still reach the content, such as {first} ({count} in all); the preview has the commands"
    )]
    Reachable { first: String, count: usize },
    #[error("this repository has {UNFINISHED_PURGES} unfinished purges: wait until one ends")]
    Busy,
    #[error("the purge does not exist")]
    NotFound,
    #[error("find what holds the content")]
    Step(#[source] JobError),
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl PurgeError {
    /// Returns the field of the request that is wrong, or an empty string.
    pub(crate) fn field(&self) -> &'static str {
        match self {
            Self::Unknown { field, .. } => field,
            _ => "",
        }
    }
}

impl ToFailure for PurgeError {
    fn failure(&self) -> Failure {
        match self {
            Self::Empty | Self::TooManyItems | Self::TooManyObjects | Self::Unknown { .. } => {
                Failure::Invalid
            }
            Self::Reachable { .. } | Self::Busy => Failure::Conflict,
            Self::NotFound => Failure::NotFound,
            Self::Step(error) => error
                .downcast_ref()
                .map_or(Failure::Internal, DbError::failure),
            Self::View(error) => error.failure(),
            Self::Content(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }
}

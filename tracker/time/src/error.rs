//! The crate's error type.

use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use http::StatusCode;
use tracker_core::TrackerError;

use crate::limits::{ENTRIES, ENTRY_HOURS};

/// An error from a use case of time tracking.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TimeError {
    #[error("the time must be at least one second and at most {ENTRY_HOURS} hours")]
    OutOfRange,
    #[error("a user has at most {ENTRIES} time entries on one issue")]
    TooManyEntries,
    #[error("there is no such tracked time")]
    NoEntry,
    #[error("your stopwatch is already running on this issue")]
    Running,
    #[error("your stopwatch is not running on this issue")]
    NotRunning,
    #[error(transparent)]
    Tracker(#[from] TrackerError),
}

pub(crate) type Result<T, E = TimeError> = std::result::Result<T, E>;

impl From<DbError> for TimeError {
    /// A failed guard or constraint means that another request came first.
    fn from(error: DbError) -> Self {
        match error.failed_guard().is_some() || error.failed_constraint().is_some() {
            true => Self::Tracker(TrackerError::Changed),
            false => Self::Tracker(error.into()),
        }
    }
}

impl ToFailure for TimeError {
    fn failure(&self) -> Failure {
        match self {
            Self::OutOfRange | Self::TooManyEntries => Failure::Invalid,
            Self::NoEntry => Failure::NotFound,
            Self::Running | Self::NotRunning => Failure::Conflict,
            Self::Tracker(error) => error.failure(),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::Tracker(error) => error.status(),
            _ => frontend_core::error::status(self.failure()),
        }
    }
}

//! The module's error type.

use domain::Failure;
use domain::repositories::CreateWikiError;
use frontend_core::error::{ToFailure, status};
use git_store::{CommitWriteError, ViewError};
use http::StatusCode;

use crate::limits::PAGE_BYTES;

/// An error from reading or changing a wiki.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WikiError {
    #[error("{message}")]
    Invalid {
        field: &'static str,
        message: String,
    },
    #[error("the wiki page does not exist")]
    NotFound,
    #[error("the page is larger than {} MiB; clone the wiki to read it", PAGE_BYTES >> 20)]
    TooLarge,
    #[error("the page was changed or deleted while you were editing it")]
    Conflict,
    #[error(transparent)]
    Create(#[from] CreateWikiError),
    #[error(transparent)]
    Write(#[from] CommitWriteError),
    #[error(transparent)]
    View(#[from] ViewError),
}

impl WikiError {
    pub(crate) fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Invalid { field, message }
    }
}

impl ToFailure for WikiError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooLarge => Failure::Invalid,
            Self::NotFound => Failure::NotFound,
            Self::Conflict => Failure::Conflict,
            Self::Create(error) => error.failure(),
            Self::Write(error) => error.failure(),
            Self::View(error) => error.failure(),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            // As in Gitea.
            Self::Invalid { .. } => StatusCode::BAD_REQUEST,
            _ => status(self.failure()),
        }
    }
}

//! The module's error type.

use domain::repositories::ContentError;
use domain::{DbError, Failure};
use frontend_core::error::ToFailure;
use git_store::{CommitWriteError, ViewError};
use http::StatusCode;
use platform_blobs::BlobError;

use crate::limits::{ASSET_BYTES, ASSETS_PER_RELEASE};

/// An error from reading or changing a release or an asset.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReleaseError {
    #[error("{message}")]
    Invalid {
        /// The name of the field in REST and in forms.
        field: &'static str,
        message: String,
    },
    #[error("the release or asset does not exist")]
    NotFound,
    #[error("a release for the tag {0:?} already exists")]
    TagTaken(String),
    #[error("the target {0:?} is not a branch, tag or commit of this repository")]
    UnknownTarget(String),
    #[error(
        "the target {0:?} is not on a branch or tag; tagging it needs write access to the code"
    )]
    UntrustedTarget(String),
    #[error("the release was changed or deleted meanwhile; load it again")]
    Changed,
    #[error("the release already has an asset {0:?}; delete it or choose another name")]
    AssetNameTaken(String),
    #[error("a release has at most {ASSETS_PER_RELEASE} assets")]
    TooManyAssets,
    #[error("an asset has at most {} GiB", ASSET_BYTES >> 30)]
    AssetTooLarge,
    #[error(transparent)]
    Tag(#[from] CommitWriteError),
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Blob(BlobError),
    #[error(transparent)]
    Quota(#[from] domain::quotas::QuotaError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ReleaseError {
    pub(crate) fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Invalid { field, message }
    }

    /// Returns the field that caused the error, if one did.
    pub(crate) fn field(&self) -> Option<&'static str> {
        match self {
            Self::Invalid { field, .. } => Some(*field),
            Self::TagTaken(_) => Some("tag_name"),
            Self::UnknownTarget(_) | Self::UntrustedTarget(_) => Some("target_commitish"),
            _ => None,
        }
    }
}

impl From<BlobError> for ReleaseError {
    fn from(error: BlobError) -> Self {
        match error {
            BlobError::TooLarge { .. } => Self::AssetTooLarge,
            error => Self::Blob(error),
        }
    }
}

impl ToFailure for ReleaseError {
    fn failure(&self) -> Failure {
        match self {
            Self::Invalid { .. } | Self::TooManyAssets | Self::AssetTooLarge => Failure::Invalid,
            // Gitea reports an unknown target with 404.
            Self::NotFound | Self::UnknownTarget(_) => Failure::NotFound,
            Self::TagTaken(_) | Self::Changed | Self::AssetNameTaken(_) => Failure::Conflict,
            Self::UntrustedTarget(_) => Failure::Forbidden,
            Self::Tag(error) => error.failure(),
            Self::View(error) => error.failure(),
            Self::Content(error) => error.failure(),
            Self::Blob(error) => error.failure(),
            Self::Quota(error) => error.failure(),
            Self::Db(error) => error.failure(),
        }
    }

    fn status(&self) -> StatusCode {
        match self {
            Self::AssetTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            _ => frontend_core::error::status(self.failure()),
        }
    }
}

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
pub enum ReleaseError {
    /// A field is not acceptable.
    #[error("{message}")]
    Invalid {
        /// The name of the field in REST and in forms.
        field: &'static str,
        /// The problem.
        message: String,
    },
    /// The release or asset is missing or hidden.
    #[error("the release or asset does not exist")]
    NotFound,
    /// The tag has a release.
    #[error("a release for the tag {0:?} already exists")]
    TagTaken(String),
    /// The target does not exist.
    #[error("the target {0:?} is not a branch, tag or commit of this repository")]
    UnknownTarget(String),
    /// The user may not tag the target.
    #[error(
        "the target {0:?} is not on a branch or tag; tagging it needs write access to the code"
    )]
    UntrustedTarget(String),
    /// Another change came first.
    #[error("the release was changed or deleted meanwhile; load it again")]
    Changed,
    /// The release has an asset of that name.
    #[error("the release already has an asset {0:?}; delete it or choose another name")]
    AssetNameTaken(String),
    /// The release is full.
    #[error("a release has at most {ASSETS_PER_RELEASE} assets")]
    TooManyAssets,
    /// The file exceeds the limit.
    #[error("an asset has at most {} GiB", ASSET_BYTES >> 30)]
    AssetTooLarge,
    /// The tag could not be written.
    #[error(transparent)]
    Tag(#[from] CommitWriteError),
    /// The repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
    /// The refs could not be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// A file could not be stored.
    #[error(transparent)]
    Blob(BlobError),
    /// The owner's quota is used up.
    #[error(transparent)]
    Quota(#[from] domain::quotas::QuotaError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
}

impl ReleaseError {
    pub(crate) fn invalid(field: &'static str, message: impl Into<String>) -> Self {
        let message = message.into();
        Self::Invalid { field, message }
    }

    /// Returns the field that caused the error, if one did.
    pub fn field(&self) -> Option<&'static str> {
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

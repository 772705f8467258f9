//! The error type of the blob service.

use platform_db::{CommitError, DbError, Failure};
use platform_recipes::DamagedRecipe;
use runtime::TaskFailed;
use storage_node_api::blob::{DownloadError, UploadError};
use storage_node_api::content::{BeginError, GetError, PutError};
use storage_node_api::order::ReadError;

use crate::limits::SESSION_PARTS;

/// An error from storing or reading a blob.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BlobError {
    /// The content has another digest than announced. Both are written as `algorithm:hex`.
    #[error("the content has the digest {actual}, not {expected}")]
    DigestMismatch {
        /// The announced digest.
        expected: String,
        /// The digest of the content.
        actual: String,
    },
    /// The content has another size than announced.
    #[error("received {actual} bytes, but {expected} were announced")]
    SizeMismatch {
        /// The announced size.
        expected: u64,
        /// The bytes received when the mismatch was noticed.
        actual: u64,
    },
    /// The content exceeds the caller's limit.
    #[error("the content is larger than the limit of {limit} bytes")]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The caller's stream failed.
    #[error("the request body could not be read: {0}")]
    Body(String),
    /// The session never existed, has ended, or belongs to another owner.
    #[error("the upload session does not exist or has expired; start a new upload")]
    UnknownSession,
    /// The part does not start where the session ends, or another request changed the session.
    #[error("the upload session has {expected} bytes; continue at that offset")]
    WrongOffset {
        /// The offset of the next part.
        expected: u64,
    },
    /// The session has reached [`SESSION_PARTS`].
    #[error("an upload has at most {SESSION_PARTS} parts; send larger parts")]
    TooManyParts,
    /// The parts of a session leave a gap or overlap.
    #[error("no part of the upload starts at byte {offset}")]
    MissingPart {
        /// The end of the contiguous parts.
        offset: u64,
    },
    /// The blob is not stored.
    #[error("the blob does not exist")]
    NotFound,
    /// No storage node has an intact copy of a part of it.
    #[error(
        "this file is lost from storage: an administrator can repair it from a backup, or upload the same file again"
    )]
    Lost,
    /// The upload took longer than the grace period to commit.
    #[error("the upload was collected before it was committed; send it again")]
    Expired,
    /// A converted blob could not be restored.
    #[error(transparent)]
    Recipe(#[from] DamagedRecipe),
    /// A temporary file could not be read or written.
    #[error("use a temporary file: {0}")]
    Spool(std::io::ErrorKind),
    /// The process is shutting down.
    #[error("the server is shutting down; try again")]
    ShuttingDown,
    /// A query or batch failed. Statement indexes refer to the caller's statements.
    #[error(transparent)]
    Db(#[from] DbError),
    /// An owner record could not be written.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// A manifest or the cluster map could not be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// No storage node accepted an upload.
    #[error(transparent)]
    Begin(#[from] BeginError),
    /// Chunks could not be written.
    #[error(transparent)]
    Put(#[from] PutError),
    /// Chunks could not be read.
    #[error(transparent)]
    Get(#[from] GetError),
}

impl BlobError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::DigestMismatch { .. }
            | Self::SizeMismatch { .. }
            | Self::TooLarge { .. }
            | Self::Body(_)
            | Self::TooManyParts => Failure::Invalid,
            Self::UnknownSession | Self::NotFound => Failure::NotFound,
            Self::WrongOffset { .. } | Self::MissingPart { .. } => Failure::Conflict,
            Self::Db(error) => error.failure(),
            Self::Commit(error) => error.failure(),
            Self::Put(PutError::Full) | Self::Spool(std::io::ErrorKind::StorageFull) => {
                Failure::Full
            }
            Self::Lost | Self::Recipe(_) => Failure::Lost,
            Self::Expired
            | Self::Spool(_)
            | Self::ShuttingDown
            | Self::Read(_)
            | Self::Begin(_)
            | Self::Put(_)
            | Self::Get(_) => Failure::Unavailable,
        }
    }
}

impl From<UploadError> for BlobError {
    fn from(error: UploadError) -> Self {
        match error {
            UploadError::Put(error) => Self::Put(error),
            UploadError::Source(kind) => Self::Body(kind.to_string()),
            UploadError::ShuttingDown => Self::ShuttingDown,
        }
    }
}

impl From<DownloadError> for BlobError {
    fn from(error: DownloadError) -> Self {
        Self::Get(error.source)
    }
}

impl From<TaskFailed> for BlobError {
    fn from(_: TaskFailed) -> Self {
        Self::ShuttingDown
    }
}

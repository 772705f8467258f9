use std::io;
use std::path::PathBuf;

use chunking::BlobId;
use domain::Failure;
use storage_node_api::RepositoryId;
use storage_node_api::blob::DownloadError;
use storage_node_api::content::GetError;
use storage_node_api::order::ReadError;

/// An error while loading a repository's refs or packs.
#[derive(Debug, thiserror::Error)]
pub enum CacheError {
    /// The repository was deleted from its Raft group.
    #[error("repository {0} does not exist")]
    NotFound(RepositoryId),
    /// The repository's Raft group could not be read.
    #[error("read the repository's refs or packs: the storage is unavailable; try again")]
    Read(#[from] ReadError),
    /// The response type does not match the query.
    #[error("read a repository: unexpected response type from the storage")]
    UnexpectedResponse,
    /// The pack list references a blob that has no manifest.
    #[error("fetch blob {0}: not found in the storage")]
    NoManifest(BlobId),
    /// A pack could not be downloaded.
    #[error("fetch a pack: the storage is unavailable; try again")]
    Download(#[from] DownloadError),
    /// No storage node has an intact copy of a pack or index that the repository lists.
    #[error("{}", git_serve::RepositoryError::Lost)]
    Lost,
    /// A cached pack failed verification. The next request downloads it again.
    #[error("{}", git_serve::DAMAGED_FILE)]
    Damaged,
    /// A downloaded file failed hash verification.
    #[error("fetch blob {0}: hash mismatch")]
    HashMismatch(BlobId),
    /// The disk has no room for a pack.
    #[error(transparent)]
    Full(#[from] platform_resources::DiskFull),
    /// The cache directory could not be read or written.
    #[error("use the cache at {path}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        #[source]
        source: io::Error,
    },
    /// Pack downloads were interrupted repeatedly.
    #[error("fetch the packs of repository {0}: the download was incomplete; try again")]
    DownloadInterrupted(RepositoryId),
    /// Another frontend uses the directory.
    #[error("the cache directory {0} is used by another process: give each frontend its own")]
    InUse(PathBuf),
    /// The packs could not be opened.
    #[error("open the packs of repository {id}")]
    Open {
        /// The repository.
        id: RepositoryId,
        /// The cause.
        #[source]
        source: git_pack::OpenError,
    },
    /// The process is shutting down.
    #[error("the server is shutting down; try again")]
    ShuttingDown,
    /// The repository is confined to other regions.
    #[error(transparent)]
    Confined(#[from] storage_node_api::residency::Confined),
}

impl CacheError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::NotFound(_) => Failure::NotFound,
            Self::Read(_)
            | Self::Download(_)
            | Self::DownloadInterrupted(_)
            | Self::Damaged
            | Self::ShuttingDown => Failure::Unavailable,
            Self::Lost => Failure::Lost,
            Self::Confined(_) => Failure::Forbidden,
            Self::Full(_) => Failure::Full,
            Self::Io { source, .. } if source.kind() == io::ErrorKind::StorageFull => Failure::Full,
            Self::UnexpectedResponse
            | Self::NoManifest(_)
            | Self::HashMismatch(_)
            | Self::Io { .. }
            | Self::InUse(_)
            | Self::Open { .. } => Failure::Internal,
        }
    }

    /// Returns the blob of which no storage node has a chunk, if that is the error.
    pub(super) const fn missing_blob(&self) -> Option<BlobId> {
        match self {
            Self::Download(DownloadError {
                blob,
                source: GetError::Missing { .. },
            }) => Some(*blob),
            _ => None,
        }
    }

    /// Returns a function for `map_err` that attaches the path to an I/O error.
    pub fn io(path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Io { path, source }
    }
}

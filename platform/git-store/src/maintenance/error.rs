use std::io;
use std::path::PathBuf;

use domain::Failure;
use git_pack::MaintainError;
use storage_node_api::Retry;
use storage_node_api::blob::UploadError;
use storage_node_api::order::Refusal;

use crate::CacheError;
use crate::pack_store::StoreError;

/// An error during maintenance. The repository is unchanged, unless the commit's outcome is
/// unknown; both outcomes are valid states.
#[derive(Debug, thiserror::Error)]
pub(super) enum MaintenanceError {
    #[error(transparent)]
    Cache(#[from] CacheError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Commit(#[from] domain::CommitError),
    #[error(transparent)]
    Db(#[from] domain::DbError),
    #[error(transparent)]
    Maintain(#[from] MaintainError),
    #[error("copy {path} to be maintained")]
    Copy {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("{0} is not the name of a pack")]
    Name(PathBuf),
}

impl From<Refusal> for MaintenanceError {
    fn from(refusal: Refusal) -> Self {
        Self::Commit(refusal.into())
    }
}

impl MaintenanceError {
    /// Classifies the error.
    pub(super) fn failure(&self) -> Failure {
        match self {
            Self::Cache(error) | Self::Store(StoreError::Cache(error)) => error.failure(),
            // A backup is running.
            Self::Commit(domain::CommitError::Refused(Refusal::Held { .. })) => {
                Failure::Unavailable
            }
            Self::Commit(error) => error.failure(),
            Self::Db(error) => error.failure(),
            Self::Store(error) if !error.is_permanent() => Failure::Unavailable,
            Self::Store(_) | Self::Maintain(_) | Self::Copy { .. } | Self::Name(_) => {
                Failure::Internal
            }
        }
    }

    /// Returns whether a replacement was refused because the repository has a newer version.
    pub(super) const fn is_version_change(&self) -> bool {
        matches!(
            self,
            Self::Commit(domain::CommitError::Refused(Refusal::VersionChanged { .. }))
        )
    }

    /// Returns whether a retry on the current state may succeed.
    pub(super) fn is_retryable(&self) -> bool {
        match self {
            Self::Commit(domain::CommitError::Refused(refusal)) => matches!(
                refusal,
                Refusal::PacksChanged(_)
                    | Refusal::VersionChanged { .. }
                    | Refusal::SessionExpired
                    | Refusal::NotDurable { .. }
                    | Refusal::NotStaged { .. }
            ),
            // After a garbage collection cycle, a frontend's first session has usually expired.
            Self::Store(StoreError::Upload(UploadError::Put(error))) => {
                error.retry() != Retry::Never
            }
            _ => false,
        }
    }
}

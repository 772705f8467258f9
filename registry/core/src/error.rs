//! Errors of the registry's operations.

use domain::Access;
use platform_blobs::BlobError;
use platform_db::{DbError, Failure};

/// Why an operation on a package failed.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// The package does not exist, or the viewer may not see it.
    #[error("package not found")]
    PackageNotFound,
    /// The operation needs an account.
    #[error("sign in with a password or access token")]
    SignIn,
    /// The viewer may see the package but not do this.
    #[error(transparent)]
    Forbidden(domain::permissions::Reason),
    /// No such version.
    #[error("version not found")]
    VersionNotFound,
    /// No such repository, or the viewer may not link to it.
    #[error("repository not found")]
    RepositoryNotFound,
    /// A new version needs a blob or another version that the package lacks.
    #[error("{0} is not in this package; upload it first")]
    MissingContent(String),
    /// The version was published before.
    #[error("version {0} already exists; a deleted version keeps its name until it is purged")]
    VersionExists(String),
    /// The version has a file of that name.
    #[error("the file {0} already exists; published files cannot be replaced")]
    FileExists(String),
    /// The version has no file of that name.
    #[error("the version has no file {0}")]
    FileNotFound(String),
    /// The owner has a package whose name is easily confused with the new one.
    #[error("the name differs only in case or in '-', '_' and '.' from the existing package {0}")]
    SimilarName(String),
    /// An immutability rule forbids changing or deleting a version.
    #[error("version {0} is immutable and cannot be changed or deleted")]
    ImmutableVersion(String),
    /// Another package has the name of the one to restore.
    #[error("another package now has this name; delete it first")]
    NameTaken,
    /// A live version needs the blob or version to delete.
    #[error("it is still used by {0}; delete that first")]
    InUse(String),
    /// An immutable-tag rule forbids moving or deleting a tag.
    #[error("the tag {0} is immutable and cannot be moved or deleted")]
    ImmutableTag(String),
    /// A package with immutable-tag rules cannot be deleted.
    #[error("the package has immutable-tag rules; remove them before deleting it")]
    ImmutablePackage,
    /// A value is empty, too long or malformed.
    #[error("invalid {field}: {rule}")]
    Invalid {
        /// The name of the value.
        field: &'static str,
        /// The rule that it breaks.
        rule: &'static str,
    },
    /// A request exceeds a limit.
    #[error("too many {items}: the limit is {limit}")]
    TooMany {
        /// The items that were counted.
        items: &'static str,
        /// The limit.
        limit: usize,
    },
    /// Concurrent writes invalidated every attempt.
    #[error("the package is being changed by other requests; try again")]
    Contended,
    /// The owner's quota is exceeded, or could not be checked.
    #[error(transparent)]
    Quota(#[from] domain::quotas::QuotaError),
    /// The database failed.
    #[error(transparent)]
    Db(#[from] DbError),
    /// The blob store failed or rejected the content.
    #[error(transparent)]
    Blob(#[from] BlobError),
}

impl RegistryError {
    /// Turns a permission decision into a result.
    pub fn require(access: Access) -> Result<(), Self> {
        match access {
            Access::Granted => Ok(()),
            Access::Hidden => Err(Self::PackageNotFound),
            Access::SignIn => Err(Self::SignIn),
            Access::Forbidden(reason) => Err(Self::Forbidden(reason)),
        }
    }

    pub(crate) fn check_count(items: &'static str, count: usize, limit: usize) -> Result<(), Self> {
        if count > limit {
            return Err(Self::TooMany { items, limit });
        }
        Ok(())
    }
}

impl frontend_core::error::ToFailure for RegistryError {
    fn failure(&self) -> Failure {
        match self {
            Self::PackageNotFound
            | Self::VersionNotFound
            | Self::FileNotFound(_)
            | Self::RepositoryNotFound => Failure::NotFound,
            Self::SignIn => Failure::Unauthenticated,
            Self::Forbidden(_) => Failure::Forbidden,
            Self::MissingContent(_) | Self::Invalid { .. } | Self::TooMany { .. } => {
                Failure::Invalid
            }
            Self::VersionExists(_)
            | Self::FileExists(_)
            | Self::SimilarName(_)
            | Self::ImmutableVersion(_)
            | Self::NameTaken
            | Self::InUse(_)
            | Self::ImmutableTag(_)
            | Self::ImmutablePackage => Failure::Conflict,
            Self::Contended => Failure::Unavailable,
            Self::Quota(error) => error.failure(),
            Self::Db(error) => error.failure(),
            Self::Blob(error) => error.failure(),
        }
    }
}

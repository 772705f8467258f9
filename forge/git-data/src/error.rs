//! The module's error type.

use domain::quotas::QuotaError;
use domain::{DbError, Failure};
use frontend_core::admission::AdmissionError;
use frontend_core::error::ToFailure;
use git_id::ObjectId;
use git_pack::{ConnectivityError, DraftError, Kind, ReadError, TooManyPaths};
use git_store::{CommitWriteError, ViewError};
use platform_blobs::BlobError;

use crate::limits::{
    MAX_DEPTH, MAX_ENTRIES, MAX_NEW_OBJECTS, MAX_PENDING_BYTES, MAX_PENDING_OBJECTS,
};

/// An error from creating an object or changing a ref. Clients of GitHub's API compare the
/// capitalised messages, so they must not change.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages describe the variants")]
pub enum GitDataError {
    #[error("Reference already exists")]
    RefExists,
    #[error("Reference does not exist")]
    RefNotFound,
    #[error("Update is not a fast forward")]
    NotFastForward,
    #[error("Object does not exist")]
    ObjectNotFound,
    #[error("{0:?} is not a valid ref name; use one such as refs/heads/main")]
    InvalidName(String),
    #[error("{id} is not a {kind} of this repository")]
    WrongObject { id: ObjectId, kind: Kind },
    #[error("the object {0} expired before a ref took it; create it again")]
    Expired(ObjectId),
    #[error(
        "one request names at most {MAX_ENTRIES} objects and creates at most {MAX_NEW_OBJECTS}; build the tree in steps"
    )]
    TooManyObjects,
    #[error(
        "at most {MAX_DEPTH} objects without a ref can build on each other; move a ref to an earlier commit first"
    )]
    TooDeep,
    #[error(
        "a repository keeps at most {MAX_PENDING_OBJECTS} objects and {} MiB that no ref reaches; \
         move a ref to them, or push with git",
        MAX_PENDING_BYTES >> 20
    )]
    Full,
    #[error(transparent)]
    TooManyPaths(TooManyPaths),
    #[error(transparent)]
    Admission(#[from] AdmissionError),
    #[error(transparent)]
    Write(#[from] CommitWriteError),
    #[error(transparent)]
    View(#[from] ViewError),
    #[error(transparent)]
    Quota(#[from] QuotaError),
    #[error(transparent)]
    Blob(#[from] BlobError),
    #[error(transparent)]
    Db(#[from] DbError),
}

impl From<ReadError> for GitDataError {
    fn from(error: ReadError) -> Self {
        Self::View(error.into())
    }
}

impl From<ConnectivityError> for GitDataError {
    fn from(error: ConnectivityError) -> Self {
        match error {
            ConnectivityError::TooManyPaths(tree) => Self::TooManyPaths(tree),
            ConnectivityError::Missing { .. } => Self::ObjectNotFound,
            ConnectivityError::WrongKind { id, expected, .. } => {
                Self::WrongObject { id, kind: expected }
            }
            ConnectivityError::Read(error) => error.into(),
            ConnectivityError::Cancelled => ReadError::Cancelled.into(),
        }
    }
}

impl From<DraftError> for GitDataError {
    fn from(error: DraftError) -> Self {
        Self::Write(error.into())
    }
}

impl ToFailure for GitDataError {
    fn failure(&self) -> Failure {
        match self {
            Self::Write(error) => match error.failure() {
                // Such as a path that a tree lacks, or a branch below the name of another.
                Failure::NotFound | Failure::Conflict => Failure::Invalid,
                failure => failure,
            },
            Self::View(error) => error.failure(),
            Self::Admission(error) => error.failure(),
            Self::Quota(error) => error.failure(),
            Self::Blob(error) => error.failure(),
            Self::Db(error) => error.failure(),
            _ => Failure::Invalid,
        }
    }
}

//! A module's part in removing leaked content from a repository. `forge/purge` runs the steps.

use std::collections::HashSet;
use std::fmt::Debug;

use async_trait::async_trait;
use domain::Repository;
use git_id::{ObjectId, RefName};
pub use platform_jobs::{ContentReaders, ReaderKind};
use platform_jobs::{JobError, Progress};

use crate::api::ApiError;

/// The git objects that a purge removes from one repository. Each fork has its own.
#[derive(Clone, Debug)]
pub struct PurgedContent {
    /// The repository, or its wiki.
    pub repository: Repository,
    /// The commits and annotated tags that were named, or that reach a named object.
    pub commits: HashSet<ObjectId>,
    /// The files that were named, or that only those commits have.
    pub blobs: HashSet<ObjectId>,
}

/// Something that holds content to be purged, as the preview lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// Its kind in snake case, such as `pull_request`.
    pub kind: &'static str,
    /// A short description, which never quotes the content.
    pub description: String,
    /// The path of its page from the site's root, if it has one.
    pub path: Option<String>,
}

/// Finds and removes a module's copies of git content.
///
/// `release` and `remove` are called until they report [`Progress::Done`]. Each call does a bounded amount, and is safe
/// to repeat and to run in two processes at once.
#[async_trait]
pub trait ContentPurgeStep: Debug + Send + Sync {
    /// Returns whether the step is called for a repository or a wiki. A wiki has its repository's key, by which most
    /// steps would find the rows of the code.
    fn applies_to(&self, repository: &Repository) -> bool {
        !repository.is_wiki()
    }

    /// Lists what holds the content, and changes nothing. Many things of one kind may be one entry.
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError>;

    /// Returns those of `refs` that [`release`](Self::release) deletes. Users must rewrite all others.
    async fn own_refs(
        &self,
        _repository: &Repository,
        _refs: &[RefName],
    ) -> Result<Vec<RefName>, JobError> {
        Ok(Vec::new())
    }

    /// Deletes the module's refs that reach the content. The objects can still be read.
    async fn release(&self, _content: &PurgedContent) -> Result<Progress, JobError> {
        Ok(Progress::Done)
    }

    /// Removes what the module has stored of the content. The objects can no longer be read. A purge repeats this after
    /// the requests and jobs that were in progress have ended, so these need no guard against storing a copy late.
    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError>;

    /// Deletes this frontend's caches and indexes of a repository, on disk and in memory. Every frontend calls it after
    /// `remove` is done.
    async fn evict(&self, _repository: &Repository) -> Result<(), JobError> {
        Ok(())
    }
}

/// Finds the files of secret findings, so that a purge can name a finding.
#[async_trait]
pub trait FindingSource: Debug + Send + Sync {
    /// Returns every version of the finding's file that has the secret. The list is empty if the repository has no such
    /// finding.
    async fn files(&self, repository: &Repository, id: i64) -> Result<Vec<ObjectId>, JobError>;
}

/// Starts the purge that the maintenance extent `drop` asks for.
#[async_trait]
pub trait UnreachablePurge: Debug + Send + Sync {
    /// Starts removing everything that no ref reaches, and returns the id of the purge.
    async fn start(&self, repository: &Repository) -> Result<i64, ApiError>;
}

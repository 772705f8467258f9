/// The reason why a repository was not restored. Nothing that existed before is changed.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// The repository's name lacks its owner.
    #[error("name the repository as OWNER/NAME, not {0:?}")]
    Name(String),
    /// The searched backups do not have it.
    #[error("found no backup with the repository {0}; use the name that it had at the time")]
    NotFound(String),
    /// The live site lacks the new owner.
    #[error(
        "there is no user or organisation {0:?}: create it, or name another with --as OWNER/NAME"
    )]
    NoOwner(String),
    /// The owner's name has passed to another account.
    #[error(
        "{0:?} is not the account that owned this repository: to give it to that account, use --as {0}/NAME"
    )]
    OtherOwner(String),
    /// The new name is in use.
    #[error("the repository {0} exists: choose another name with --as")]
    Exists(String),
    /// The repository was confined, and its owner's new content is not confined alike.
    #[error(
        "the repository was confined to {0}, and its owner is not: run `devflow cluster residency assign` first, or accept that with --change-regions"
    )]
    Unconfined(String),
    /// The backup has migrations that this release lacks.
    #[error("a newer release took this backup: restore it with that release")]
    NewerBackup,
    /// The backup's metadata names content that it lacks.
    #[error("the backup lacks {0}")]
    MissingContent(String),
    /// The temporary copy of the metadata failed.
    #[error("work on the backup's metadata in the temporary directory (TMPDIR)")]
    Snapshot(#[from] rusqlite::Error),
    /// The backup could not be opened.
    #[error(transparent)]
    Find(#[from] backup::FindError),
    /// A part of the backup could not be read.
    #[error(transparent)]
    Object(#[from] backup::ObjectError),
    /// Refs and packs could not be restored.
    #[error(transparent)]
    Git(#[from] backup::RestoreError),
    /// The new repository was refused.
    #[error(transparent)]
    Create(#[from] domain::repositories::CreateRepositoryError),
    /// The new repository could not be read.
    #[error(transparent)]
    Content(#[from] domain::repositories::ContentError),
    /// An LFS object could not be stored.
    #[error(transparent)]
    Lfs(#[from] domain::lfs::StoreError),
    /// A file could not be stored.
    #[error(transparent)]
    Blob(#[from] platform_blobs::BlobError),
    /// A custom property could not be set.
    #[error(transparent)]
    Property(#[from] domain::properties::PropertyError),
    /// The live database failed.
    #[error(transparent)]
    Db(#[from] platform_db::DbError),
}

//! The errors of unpacking and restoring.

/// The reason why a file gets no recipe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unsupported {
    /// It has another format, or breaks the rules of its own.
    #[error("it is not a well-formed gzip or zip file")]
    Malformed,
    /// It ends too early.
    #[error("it is truncated")]
    Truncated,
    /// Another stream or other bytes follow its end.
    #[error("it continues after its end")]
    TrailingBytes,
    /// It, or one of its blocks, unpacks to too many bytes.
    #[error("it unpacks to more than the limit")]
    TooLarge,
}

/// A recipe that does not restore its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DamagedRecipe {
    /// A later release wrote it.
    #[error("the file's recipe has the format {0}, which needs a later release")]
    Version(u8),
    /// It cannot be decoded, or does not fit the contents.
    #[error("the file's recipe is malformed")]
    Malformed,
    /// The restored bytes have another hash than the original.
    #[error("the file's recipe restores other bytes than were stored")]
    Mismatch,
}

//! The errors of the index.

use std::io;

use rusqlite::ErrorCode;

/// An error while reading or writing the index.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// SQLite failed.
    #[error("access the code index")]
    Sqlite(#[from] rusqlite::Error),
    /// A block could not be compressed or decompressed.
    #[error("convert a block of the code index")]
    Block(#[from] io::Error),
    /// A row refers to one that does not exist.
    #[error("the code index lacks a row")]
    MissingRow,
    /// A search was told to stop. Searches report this in their results instead.
    #[error("the search was stopped")]
    Stopped,
}

impl IndexError {
    /// Returns whether the file is damaged, so that it must be replaced.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Sqlite(error) => matches!(
                error.sqlite_error_code(),
                Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase)
            ),
            Self::Block(_) | Self::MissingRow => true,
            Self::Stopped => false,
        }
    }
}

pub(crate) type Result<T> = std::result::Result<T, IndexError>;

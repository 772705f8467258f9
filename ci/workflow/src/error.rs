//! Errors that name a place in a file.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A place in a file. Both numbers start at 1; the default stands for the whole file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    /// The line.
    pub line: u32,
    /// The column, in characters.
    pub column: u32,
}

/// A fault in a file, found while parsing or evaluating it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub struct Error {
    /// The place.
    pub position: Position,
    /// The cause, without the place.
    pub message: String,
}

impl Error {
    /// Creates an error.
    pub fn new(position: Position, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { position, message }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Position { line, column } = self.position;
        match line {
            0 => f.write_str(&self.message),
            _ => write!(f, "line {line}, column {column}: {}", self.message),
        }
    }
}

/// The faults of one file. There is at least one.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Vec::from_iter(.0.iter().map(Error::to_string)).join("\n"))]
pub struct Errors(pub Vec<Error>);

impl From<Error> for Errors {
    fn from(error: Error) -> Self {
        Self(vec![error])
    }
}

use std::sync::Arc;

use storage_node_api::Effect;
use storage_node_api::metadata::{Constraint, ExecuteError, QueryError};

use crate::Failure;
use crate::read_only::Window;

/// An error from reading or writing the database.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DbError {
    /// A query failed.
    #[error(transparent)]
    Query(#[from] QueryError),
    /// A batch did not commit.
    #[error(transparent)]
    Execute(#[from] ExecuteError),
    /// A result does not fit the requested type.
    #[error("decode a database row: {0}")]
    Decode(String),
    /// A value could not be converted for storing.
    #[error("encode a database value: {0}")]
    Encode(String),
    /// A read-only window covers the change.
    #[error("{0}")]
    ReadOnly(Arc<Window>),
}

impl DbError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            // On 503, package and image clients retry without showing the message.
            Self::ReadOnly(_) => Failure::Forbidden,
            Self::Query(QueryError::Unavailable) => Failure::Unavailable,
            Self::Execute(ExecuteError::NoLeader) => Failure::Unavailable,
            Self::Execute(ExecuteError::Full) => Failure::Full,
            Self::Execute(error) if error.effect() == Effect::Unknown => Failure::Uncertain,
            Self::Execute(ExecuteError::Deadline { .. }) => Failure::Unavailable,
            Self::Execute(ExecuteError::Guard { .. } | ExecuteError::Constraint { .. }) => {
                Failure::Conflict
            }
            Self::Query(_) | Self::Execute(_) | Self::Decode(_) | Self::Encode(_) => {
                Failure::Internal
            }
        }
    }

    /// Returns the index of the statement whose guard failed.
    pub fn failed_guard(&self) -> Option<usize> {
        match self {
            Self::Execute(ExecuteError::Guard { statement, .. }) => Some(*statement),
            _ => None,
        }
    }

    /// Returns the index of the statement that violated a constraint, and the kind of constraint.
    pub fn failed_constraint(&self) -> Option<(usize, Constraint)> {
        match self {
            Self::Execute(ExecuteError::Constraint {
                statement, kind, ..
            }) => Some((*statement, *kind)),
            _ => None,
        }
    }
}

impl serde::de::Error for DbError {
    fn custom<T: std::fmt::Display>(message: T) -> Self {
        Self::Decode(message.to_string())
    }
}

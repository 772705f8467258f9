//! Separates the errors that a statement causes from those of the server or the network.

use sqlx::postgres::PgDatabaseError;
use storage_node_api::metadata::{Constraint, ExecuteError};

/// The constraint that limits the size of each table's rows.
pub(crate) const ROW_SIZE_CONSTRAINT: &str = "_devflow_row_size";

/// The reason why a statement did not complete.
#[derive(Debug)]
pub(crate) enum Failure {
    Constraint {
        kind: Constraint,
        what: String,
        /// For a unique or foreign key, the server's description with the key's values.
        violation: Option<String>,
    },
    BadStatement(String),
    TooManyRows,
    /// The server or the connection failed, and another attempt may succeed.
    Server(sqlx::Error),
}

impl Failure {
    /// Returns the refusal of a batch whose statement at this index failed, or the server's error.
    pub(crate) fn into_refusal(self, statement: usize) -> sqlx::Result<ExecuteError> {
        Ok(match self {
            Self::Constraint { kind, what, .. } => ExecuteError::Constraint {
                statement,
                kind,
                what,
            },
            Self::BadStatement(message) => ExecuteError::BadStatement { statement, message },
            Self::TooManyRows => ExecuteError::BadStatement {
                statement,
                message: "the statement returns too many rows; read in pages".to_owned(),
            },
            Self::Server(error) => return Err(error),
        })
    }
}

impl From<sqlx::Error> for Failure {
    fn from(error: sqlx::Error) -> Self {
        let failure = reported(&error).and_then(classify);
        failure.unwrap_or(Self::Server(error))
    }
}

/// Returns the error if it comes from the server.
pub(crate) fn reported(error: &sqlx::Error) -> Option<&PgDatabaseError> {
    error.as_database_error()?.try_downcast_ref()
}

/// Returns whether concurrent transactions made this one fail: it has no place in a serial order, it is in a deadlock,
/// or the server has no memory left to track what they read.
pub(crate) fn is_conflict(error: &sqlx::Error) -> bool {
    reported(error).is_some_and(|error| matches!(error.code(), "40001" | "40P01" | "53200"))
}

/// Returns whether a lock was not granted in time.
pub(crate) fn is_lock_timeout(error: &sqlx::Error) -> bool {
    reported(error).is_some_and(|error| {
        // A time-out that fires just as the lock is granted can be reported as a cancellation.
        error.code() == "55P03" || error.code() == "57014" && is_cancellation(error)
    })
}

fn is_cancellation(error: &PgDatabaseError) -> bool {
    error.message().contains("user request")
}

/// Returns whether the server's disk is full.
pub(crate) fn is_disk_full(error: &sqlx::Error) -> bool {
    reported(error).is_some_and(|error| error.code() == "53100")
}

fn classify(error: &PgDatabaseError) -> Option<Failure> {
    let bad = |message: &str| Some(Failure::BadStatement(message.to_owned()));
    let name = error.constraint().unwrap_or_default();
    let (kind, what) = match error.code() {
        "23505" => (Constraint::Unique, key_columns(error)),
        "23502" => (
            Constraint::NotNull,
            error.column().map(|c| qualify(error, c)),
        ),
        "23503" | "23001" => (Constraint::ForeignKey, None),
        "23514" if name == ROW_SIZE_CONSTRAINT => return bad("the row is too large"),
        "23514" => (Constraint::Check, None),
        "57014" if is_cancellation(error) => return None,
        "57014" => return bad("the statement takes too long"),
        // A migration has changed the result type of a prepared statement.
        "0A000" if error.routine() == Some("RevalidateCachedQuery") => return None,
        code => {
            let classes = ["0A", "21", "22", "2B", "42", "54"];
            let is_bad = classes.iter().any(|class| code.starts_with(class));
            return if is_bad { bad(error.message()) } else { None };
        }
    };
    let what = what.unwrap_or_else(|| name.to_owned());
    let violation = matches!(kind, Constraint::Unique | Constraint::ForeignKey)
        .then(|| format!("{name} {}", error.detail().unwrap_or_default()));
    Some(Failure::Constraint {
        kind,
        what,
        violation,
    })
}

/// Turns `Key (a, b)=(1, 2) already exists` into SQLite's `table.a, table.b`.
fn key_columns(error: &PgDatabaseError) -> Option<String> {
    let (columns, _) = error.detail()?.split_once('(')?.1.split_once(")=(")?;
    let columns = columns.split(", ").map(|column| qualify(error, column));
    Some(columns.collect::<Vec<_>>().join(", "))
}

fn qualify(error: &PgDatabaseError, column: &str) -> String {
    let table = error.table().unwrap_or_default();
    format!("{table}.{}", column.trim_matches('"'))
}

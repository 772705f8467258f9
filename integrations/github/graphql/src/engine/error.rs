//! The errors of a request and of its fields.

use std::sync::Arc;

use async_graphql_parser::Pos;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// An entry of a response's `errors`.
#[derive(Clone, Debug)]
pub(crate) struct Error {
    /// GitHub's `type`, such as `NOT_FOUND`. An invalid query has none.
    pub(crate) kind: Option<&'static str>,
    pub(crate) message: Arc<str>,
    pub(super) position: Option<Pos>,
    /// The type and the field, if the schema lacks that field.
    pub(super) undefined: Option<Arc<[String; 2]>>,
}

impl Error {
    pub(crate) fn new(kind: &'static str, message: impl AsRef<str>) -> Self {
        Self {
            kind: Some(kind),
            message: message.as_ref().into(),
            position: None,
            undefined: None,
        }
    }

    /// Creates the error for something missing or hidden, such as `a User with the login of 'x'`.
    pub(crate) fn not_found(subject: impl AsRef<str>) -> Self {
        Self::new(
            "NOT_FOUND",
            format!("Could not resolve to {}.", subject.as_ref()),
        )
    }

    pub(crate) fn unprocessable(message: impl AsRef<str>) -> Self {
        Self::new("UNPROCESSABLE", message)
    }

    /// Logs a fault of a resolver, and creates its error.
    pub(crate) fn internal(message: impl AsRef<str>) -> Self {
        tracing::error!(error = message.as_ref(), "GraphQL resolver failed");
        Self::new("INTERNAL", message)
    }

    /// Creates the error for a query that is not executed.
    pub(super) fn invalid(message: impl AsRef<str>) -> Self {
        Self {
            kind: None,
            message: message.as_ref().into(),
            position: None,
            undefined: None,
        }
    }

    /// Returns the error for a field that this server does not have.
    pub(super) fn undefined(parent: &str, field: &str) -> Self {
        Self {
            undefined: Some(Arc::new([parent.to_owned(), format!("{field:.100}")])),
            ..Self::invalid(format!(
                "Field '{field:.100}' doesn't exist on type '{parent}'"
            ))
        }
    }

    /// Returns `TYPE.FIELD` for such an error.
    pub(crate) fn undefined_field(&self) -> Option<String> {
        self.undefined.as_ref().map(|it| it.join("."))
    }

    /// Sets the place in the query, unless it is known.
    pub(super) fn at(mut self, position: Pos) -> Self {
        self.position.get_or_insert(position);
        self
    }

    fn of_status(status: u16, message: &str) -> Self {
        let kind = match status {
            401 | 403 | 423 => "FORBIDDEN",
            404 => "NOT_FOUND",
            429 => "RATE_LIMITED",
            503 => "SERVICE_UNAVAILABLE",
            500.. => "INTERNAL",
            _ => "UNPROCESSABLE",
        };
        Self::new(kind, message)
    }
}

impl<E: Into<github_core::Error>> From<E> for Error {
    fn from(error: E) -> Self {
        let error: github_core::Error = error.into();
        Self::of_status(error.status().as_u16(), &error.to_string())
    }
}

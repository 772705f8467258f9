//! The expression language inside `${{ }}`.

use std::fmt;
use std::sync::Arc;

use crate::Value;

/// The implementation of `hashFiles`, which takes the patterns. Only a runner has one.
pub type HashFiles = Arc<dyn Fn(&[String]) -> Result<String, String> + Send + Sync>;

/// The results of the functions `success`, `failure` and `cancelled`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    /// The result of `success()`.
    pub success: bool,
    /// The result of `failure()`.
    pub failure: bool,
    /// The result of `cancelled()`.
    pub cancelled: bool,
}

impl Default for Status {
    fn default() -> Self {
        Self {
            success: true,
            failure: false,
            cancelled: false,
        }
    }
}

/// Everything that an expression can read. A context that is not set is null. `gitea` is another name
/// for `github`.
#[derive(Clone, Default)]
pub struct Contexts {
    /// An object with the contexts by name.
    pub values: Value,
    /// The state of the job, or of the jobs that it needs.
    pub status: Status,
    /// The function `hashFiles`. Calling it without one is an error.
    pub hash_files: Option<HashFiles>,
}

impl Contexts {
    /// Returns a copy with one more context.
    #[must_use]
    pub fn with(&self, name: &str, value: impl Into<Value>) -> Self {
        let mut contexts = self.clone();
        contexts.values.set(name, value);
        contexts
    }
}

impl fmt::Debug for Contexts {
    /// Prints no values, because some are secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.values.entries().map(|(name, _)| name);
        f.debug_set().entries(names).finish()
    }
}

/// A fault in an expression's syntax or evaluation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ExpressionError(pub String);

/// A parsed expression.
#[derive(Clone, Debug)]
pub struct Expression {}

impl Expression {
    /// Parses the text between `${{` and `}}`. Unknown functions and wrong numbers of arguments are
    /// errors; any context name is accepted.
    pub fn parse(_source: &str) -> Result<Self, ExpressionError> {
        unimplemented!()
    }

    /// Returns the names of the contexts that it reads, in lower case.
    pub fn contexts(&self) -> Vec<String> {
        unimplemented!()
    }

    /// Returns the functions that it calls, in lower case, with their numbers of arguments.
    pub fn functions(&self) -> Vec<(String, usize)> {
        unimplemented!()
    }

    /// Computes its value.
    pub fn evaluate(&self, _contexts: &Contexts) -> Result<Value, ExpressionError> {
        unimplemented!()
    }
}

/// A part of a string that may contain expressions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Segment<'a> {
    /// Plain text, never empty.
    Text(&'a str),
    /// The trimmed text between `${{` and `}}`.
    Expression(&'a str),
}

/// Splits a string at its expressions. One that is not closed is an error.
pub fn segments(_text: &str) -> Result<Vec<Segment<'_>>, ExpressionError> {
    unimplemented!()
}

/// Evaluates the expressions in a string. A string that is a single expression keeps that value's type.
pub fn interpolate(_text: &str, _contexts: &Contexts) -> Result<Value, ExpressionError> {
    unimplemented!()
}

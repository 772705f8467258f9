//! The expression language inside `${{ }}`.

mod budget;
mod evaluate;
mod functions;
mod json;
mod syntax;

use std::fmt;
use std::sync::Arc;

use indexmap::IndexSet;

pub(crate) use self::budget::Budget;
use self::evaluate::Evaluator;
use self::syntax::{Kind, Term};
use crate::Value;

/// The most characters of an expression.
pub const MAX_LENGTH: usize = 21_000;

/// The deepest nesting of operators and calls.
pub const MAX_DEPTH: usize = 50;

/// The deepest nesting of arrays and objects in JSON and in the value of a node.
pub const MAX_VALUE_DEPTH: usize = 64;

/// The most bytes that the expressions of one string or node may create and examine together.
pub const MAX_WORK_BYTES: usize = 32 << 20;

/// The largest value of a node, and the largest expanded matrix.
pub const MAX_RESULT_BYTES: usize = 10 << 20;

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
pub struct Expression {
    root: Term,
}

impl Expression {
    /// Parses the text between `${{` and `}}`. Unknown functions and wrong numbers of arguments are
    /// errors; any context name is accepted.
    pub fn parse(source: &str) -> Result<Self, ExpressionError> {
        syntax::parse(source).map(|root| Self { root })
    }

    /// Returns the names of the contexts that it reads, in lower case and with `github` for `gitea`.
    pub fn contexts(&self) -> Vec<String> {
        let names = self.root.terms().filter_map(|term| match &term.kind {
            Kind::Context(name) => Some(name.clone()),
            _ => None,
        });
        Vec::from_iter(IndexSet::<String>::from_iter(names))
    }

    /// Returns the functions that it calls, in lower case, with their numbers of arguments.
    pub fn functions(&self) -> Vec<(String, usize)> {
        let calls = self.root.terms().filter_map(|term| match term.kind {
            Kind::Call(function) => Some((function.name.to_ascii_lowercase(), term.operands.len())),
            _ => None,
        });
        calls.collect()
    }

    /// Computes its value.
    pub fn evaluate(&self, contexts: &Contexts) -> Result<Value, ExpressionError> {
        self.evaluate_within(contexts, MAX_WORK_BYTES)
    }

    /// Computes its value with another limit than [`MAX_WORK_BYTES`].
    pub fn evaluate_within(
        &self,
        contexts: &Contexts,
        max_bytes: usize,
    ) -> Result<Value, ExpressionError> {
        let budget = &mut Budget::new(max_bytes);
        Evaluator { contexts, budget }.value(&self.root)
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

/// Splits a string at its expressions. One that is empty or not closed is an error.
pub fn segments(mut text: &str) -> Result<Vec<Segment<'_>>, ExpressionError> {
    let mut segments = Vec::new();
    while let Some((before, rest)) = text.split_once("${{") {
        let mut is_quoted = false;
        let end = rest.as_bytes().windows(2).position(|pair| {
            is_quoted ^= pair[0] == b'\'';
            !is_quoted && pair == b"}}"
        });
        let Some(end) = end else {
            return fail("the expression is not closed: `${{` has no matching `}}`");
        };
        let source = rest[..end].trim();
        if source.is_empty() {
            return fail("expected an expression between `${{` and `}}`");
        }
        segments.extend([Segment::Text(before), Segment::Expression(source)]);
        text = &rest[end + 2..];
    }
    segments.push(Segment::Text(text));
    segments.retain(|segment| *segment != Segment::Text(""));
    Ok(segments)
}

/// Evaluates the expressions in a string. A string that is a single expression keeps that value's type.
pub fn interpolate(text: &str, contexts: &Contexts) -> Result<Value, ExpressionError> {
    interpolate_within(text, contexts, &mut Budget::new(MAX_WORK_BYTES))
}

/// Evaluates the expressions in a string with a budget that several strings share.
pub(crate) fn interpolate_within(
    text: &str,
    contexts: &Contexts,
    budget: &mut Budget,
) -> Result<Value, ExpressionError> {
    let segments = segments(text)?;
    let mut evaluator = Evaluator { contexts, budget };
    if let [Segment::Expression(source)] = segments[..] {
        return evaluator.value(&syntax::parse(source)?);
    }
    let mut result = String::new();
    for segment in segments {
        match segment {
            Segment::Text(text) => result.push_str(text),
            Segment::Expression(source) => result += &evaluator.text(&syntax::parse(source)?)?,
        }
    }
    Ok(result.into())
}

fn fail<T>(message: impl Into<String>) -> Result<T, ExpressionError> {
    Err(ExpressionError(message.into()))
}

//! The `if` of jobs and steps.

use crate::expression::{self, Expression, ExpressionError, Segment};
use crate::{Contexts, Error, Node, NodeKind};

const STATUS_FUNCTIONS: [&str; 4] = ["success", "failure", "cancelled", "always"];

/// An `if`. The default is `success()`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Condition(pub Node);

impl Condition {
    /// Evaluates it, with or without `${{ }}`. Unless it calls a status function, it also requires
    /// `success()`.
    pub fn evaluate(&self, contexts: &Contexts) -> Result<bool, Error> {
        match &self.0.kind {
            NodeKind::Null => Ok(contexts.status.success),
            NodeKind::Text(text) => {
                evaluate_text(text, contexts).map_err(|error| self.0.error(error.0))
            }
            _ => match self.0.to_value() {
                value if value.is_scalar() => Ok(contexts.status.success && value.is_truthy()),
                value => Err(self.0.error(value.mismatch("a condition"))),
            },
        }
    }
}

fn evaluate_text(text: &str, contexts: &Contexts) -> Result<bool, ExpressionError> {
    if text.trim().is_empty() {
        return Ok(contexts.status.success);
    }
    if !text.contains("${{") {
        let expression = Expression::parse(text)?;
        let applies = contexts.status.success || reads_status(&expression);
        return Ok(applies && expression.evaluate(contexts)?.is_truthy());
    }
    let mut applies = contexts.status.success;
    for segment in expression::segments(text)? {
        if let Segment::Expression(source) = segment {
            applies |= reads_status(&Expression::parse(source)?);
        }
    }
    Ok(applies && expression::interpolate(text, contexts)?.is_truthy())
}

fn reads_status(expression: &Expression) -> bool {
    let functions = expression.functions();
    functions
        .iter()
        .any(|(name, _)| STATUS_FUNCTIONS.contains(&name.as_str()))
}

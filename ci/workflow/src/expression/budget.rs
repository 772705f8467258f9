//! Bounds the memory and the time of an evaluation.

use std::cmp::Ordering;

use super::{ExpressionError, MAX_VALUE_DEPTH, fail};
use crate::Value;

/// The bytes that one value counts for, without its content.
pub(super) const VALUE_BYTES: usize = 32;

/// The bytes that an evaluation may still create or examine.
pub(crate) struct Budget {
    limit: usize,
    spent: usize,
}

impl Budget {
    /// Creates a budget of `limit` bytes.
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, spent: 0 }
    }

    /// Takes bytes from it, and fails if there are too few.
    pub(crate) fn spend(&mut self, bytes: usize) -> Result<(), ExpressionError> {
        self.spent = self.spent.saturating_add(bytes);
        if self.spent > self.limit {
            return fail(format!(
                "the evaluation exceeds the limit of {} KiB of data",
                self.limit >> 10
            ));
        }
        Ok(())
    }

    /// Takes the size of a value that lies inside `depth` arrays and objects.
    pub(crate) fn spend_on(&mut self, value: &Value, depth: usize) -> Result<(), ExpressionError> {
        if depth > MAX_VALUE_DEPTH {
            return fail(format!(
                "the value is nested more than {MAX_VALUE_DEPTH} levels deep"
            ));
        }
        self.spend(shallow_size(value))?;
        if let Value::Array(items) = value {
            return items
                .iter()
                .try_for_each(|item| self.spend_on(item, depth + 1));
        }
        value.entries().try_for_each(|(name, item)| {
            self.spend(name.len())?;
            self.spend_on(item, depth + 1)
        })
    }

    /// Converts a value to a string.
    pub(crate) fn text(&mut self, value: &Value) -> Result<String, ExpressionError> {
        self.spend(shallow_size(value))?;
        Ok(value.to_text())
    }

    /// Compares two values as the operators do.
    pub(crate) fn compare(
        &mut self,
        a: &Value,
        b: &Value,
    ) -> Result<Option<Ordering>, ExpressionError> {
        self.spend(match (a, b) {
            (Value::String(_), Value::String(_)) => shallow_size(a).min(shallow_size(b)),
            _ => shallow_size(a).max(shallow_size(b)),
        })?;
        Ok(a.compare(b))
    }

    /// Looks up a property. Every name is examined unless one is spelled exactly so.
    pub(crate) fn property<'a>(
        &mut self,
        value: &'a Value,
        name: &str,
    ) -> Result<Option<&'a Value>, ExpressionError> {
        let names = match value {
            Value::Object(object) if !object.contains_key(name) => object.len(),
            _ => 0,
        };
        self.spend((names + 1).saturating_mul(name.len() + 1))?;
        Ok(value.property(name))
    }
}

fn shallow_size(value: &Value) -> usize {
    match value {
        Value::String(text) => VALUE_BYTES + text.len(),
        _ => VALUE_BYTES,
    }
}

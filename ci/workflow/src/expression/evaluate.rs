//! Computes the value of a parsed expression.

use std::cmp::Ordering;

use super::budget::{Budget, VALUE_BYTES};
use super::syntax::{Kind, Term};
use super::{Contexts, ExpressionError};
use crate::Value;

/// The state of an evaluation.
pub(super) struct Evaluator<'a> {
    pub(super) contexts: &'a Contexts,
    pub(super) budget: &'a mut Budget,
}

/// An intermediate result.
#[derive(Default)]
pub(super) struct Operand {
    value: Value,
    /// Whether it is an array made by `*`. An index then applies to each item.
    is_filtered: bool,
}

impl<T: Into<Value>> From<T> for Operand {
    fn from(value: T) -> Self {
        Self {
            value: value.into(),
            is_filtered: false,
        }
    }
}

impl Evaluator<'_> {
    /// Evaluates a term.
    pub(super) fn value(&mut self, term: &Term) -> Result<Value, ExpressionError> {
        Ok(self.operand(term)?.value)
    }

    /// Evaluates a term to a string.
    pub(super) fn text(&mut self, term: &Term) -> Result<String, ExpressionError> {
        let value = self.value(term)?;
        self.budget.text(&value)
    }

    /// Evaluates a term, and keeps whether the result is filtered.
    pub(super) fn operand(&mut self, term: &Term) -> Result<Operand, ExpressionError> {
        self.budget.spend(VALUE_BYTES)?;
        let operands = &term.operands[..];
        Ok(match &term.kind {
            Kind::Literal(value) => value.clone().into(),
            Kind::Context(name) => self.contexts.values.get(name).clone().into(),
            Kind::Call(function) => (function.call)(self, operands)?,
            Kind::Index | Kind::Wildcard => self.access(&operands[0], operands.get(1))?,
            Kind::Not => (!self.value(&operands[0])?.is_truthy()).into(),
            Kind::And => self.first_with(false, operands)?,
            Kind::Or => self.first_with(true, operands)?,
            Kind::Compare(test) => self.compare(operands)?.is_some_and(*test).into(),
            Kind::NotEqual => (self.compare(operands)? != Some(Ordering::Equal)).into(),
        })
    }

    fn compare(&mut self, operands: &[Term]) -> Result<Option<Ordering>, ExpressionError> {
        let (left, right) = (self.value(&operands[0])?, self.value(&operands[1])?);
        self.budget.compare(&left, &right)
    }

    /// Returns the first operand with this truth value, or else the last one.
    fn first_with(&mut self, truth: bool, operands: &[Term]) -> Result<Operand, ExpressionError> {
        let mut result = Operand::default();
        for term in operands {
            result = self.operand(term)?;
            if result.value.is_truthy() == truth {
                break;
            }
        }
        Ok(result)
    }

    /// Applies an index, or `*` if there is none.
    fn access(&mut self, target: &Term, index: Option<&Term>) -> Result<Operand, ExpressionError> {
        let Operand { value, is_filtered } = self.operand(target)?;
        let index = match index {
            Some(_) if value.is_scalar() => return Ok(Operand::default()),
            Some(index) => Some(self.value(index)?),
            None => None,
        };
        let targets = if is_filtered {
            value.items()
        } else {
            std::slice::from_ref(&value)
        };
        let mut selected = Vec::new();
        for target in targets {
            let before = selected.len();
            match (&index, target) {
                (Some(index), _) => selected.extend(self.child(target, index)?.cloned()),
                (None, Value::Array(items)) => selected.extend_from_slice(items),
                (None, _) => selected.extend(target.entries().map(|(_, item)| item.clone())),
            }
            self.budget
                .spend((selected.len() - before) * VALUE_BYTES + 1)?;
        }
        if index.is_some() && !is_filtered {
            return Ok(selected.pop().unwrap_or_default().into());
        }
        Ok(Operand {
            value: Value::array(selected),
            is_filtered: true,
        })
    }

    fn child<'v>(
        &mut self,
        target: &'v Value,
        index: &Value,
    ) -> Result<Option<&'v Value>, ExpressionError> {
        let name = self.budget.text(index)?;
        match target {
            Value::Array(items) => {
                let number = index.to_number();
                Ok(items.get(number as usize).filter(|_| number >= 0.0))
            }
            Value::Object(_) if index.is_scalar() => self.budget.property(target, &name),
            _ => Ok(None),
        }
    }
}

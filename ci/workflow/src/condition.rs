//! The `if` of jobs and steps.

use crate::{Contexts, Error, Node};

/// An `if`. The default is `success()`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Condition(pub Node);

impl Condition {
    /// Evaluates it, with or without `${{ }}`. Unless it calls a status function, it also requires
    /// `success()`.
    pub fn evaluate(&self, _contexts: &Contexts) -> Result<bool, Error> {
        unimplemented!()
    }
}

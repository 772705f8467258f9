//! Expands a job's `strategy`.

use crate::{Contexts, Error, Node, Value};

/// The most jobs of one matrix.
pub const MAX_JOBS: usize = 256;

/// An evaluated `strategy`.
#[derive(Clone, Debug, PartialEq)]
pub struct Strategy {
    /// The `matrix` context of each job. A job without a matrix has one, which is null.
    pub combinations: Vec<Value>,
    /// `fail-fast`.
    pub fail_fast: bool,
    /// `max-parallel`.
    pub max_parallel: Option<usize>,
}

impl Strategy {
    /// Evaluates a `strategy`, which may be null. No combination or more than [`MAX_JOBS`] is an error.
    pub fn evaluate(_strategy: &Node, _contexts: &Contexts) -> Result<Self, Error> {
        unimplemented!()
    }
}

/// Returns the values of a combination as they appear in a job's name, such as `linux, 20`.
pub fn describe(_combination: &Value) -> String {
    unimplemented!()
}

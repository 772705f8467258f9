//! Reads and validates workflow files.

use crate::{Errors, Workflow};

impl Workflow {
    /// Parses a file in UTF-8, UTF-16 with a byte order mark, or Latin-1, with any line endings.
    pub fn parse(_content: &[u8]) -> Result<Self, Errors> {
        unimplemented!()
    }

    /// Checks the call of this workflow by `caller`: that it has `workflow_call`, and that the call
    /// gives the required inputs and secrets and no others. Positions are in the caller's file.
    pub fn check_call(&self, _caller: &crate::Call) -> Result<(), Errors> {
        unimplemented!()
    }
}

//! The model's part of a review: its input and tools, its job, its summary and its answers.

mod audience;
mod background;
mod carry;
mod commands;
mod failures;
pub(crate) mod input;
mod quota;
mod report;
mod run;
mod state;
mod summary;
pub(crate) mod tools;

pub(crate) use commands::Respond;

pub(crate) use failures::ExplainFailure;
pub(crate) use state::ModelState;

/// The source of the model's findings.
pub(crate) const SOURCE: &str = "model";

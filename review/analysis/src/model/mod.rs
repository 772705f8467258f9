//! The model's part of a review: its input and tools, its job, its summary and its answers.

mod audience;
mod background;
mod commands;
pub(crate) mod input;
mod quota;
mod run;
mod summary;
pub(crate) mod tools;

pub(crate) use commands::Respond;

pub(crate) use run::ModelState;

/// The source of the model's findings.
pub(crate) const SOURCE: &str = "model";

//! The language of GitHub Actions: workflow and action files, expressions, matrices and filters.
//!
//! The crate does no I/O. [`Workflow::parse`] validates a file and keeps everything that may hold an
//! expression as a [`Node`]. The engine evaluates the nodes of runs and jobs, and the runner those of
//! steps, each with its own [`Contexts`].

pub mod action;
pub mod expression;
pub mod filter;
pub mod matrix;

mod calls;
mod condition;
mod cron;
mod error;
mod inputs;
mod model;
mod node;
mod parse;
mod permissions;
mod uses;
mod value;

pub use calls::{Lookup, MAX_CALL_DEPTH, MAX_CALLED_WORKFLOWS, check_calls};
pub use condition::Condition;
pub use error::{Error, Errors, Position};
pub use expression::{Contexts, Status};
pub use model::{
    Call, Cron, Input, InputType, Job, JobBody, Secrets, Step, StepBody, StepsJob, Trigger, Uses,
    Workflow,
};
pub use node::{Node, NodeKind};
pub use permissions::{PermissionLevel, Permissions};
pub use value::{Object, Value};

/// The directories that hold workflows.
pub const DIRECTORIES: [&str; 3] = [
    ".devflow/workflows",
    ".gitea/workflows",
    ".github/workflows",
];

/// The most jobs of a workflow and those that it calls, before matrices are expanded.
pub const MAX_JOBS: usize = 1000;

/// The largest workflow or action file.
pub const MAX_FILE_BYTES: usize = 500 << 10;

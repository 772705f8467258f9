//! Runs of workflows: their tables, the scheduling of their jobs, and the tasks that runners get.
//!
//! [`Engine::start_run`] stores a run. Every later change, such as a runner's result or a cancellation,
//! enqueues a background job that advances the run: it reads the run's rows, computes their next
//! states, and commits them guarded by the rows' versions. That job also sets its own next time, so no
//! state waits on a process that may die.
//!
//! Methods check no permissions unless they take a viewer.

/// Converts fields to the parameters of a statement.
macro_rules! values {
    ($($value:expr),* $(,)?) => { vec![$(platform_db::ToValue::to_value(&$value)),*] };
}

pub mod limits;
mod managed;
mod restart;
pub mod rules;
pub mod settings;
pub mod workflows;

mod advance;
mod allowed_actions;
mod assign;
mod availability;
mod cleanup;
mod concurrency;
mod config;
mod content_purge;
mod contexts;
mod control;
mod definition;
mod environments;
mod error;
mod gate;
mod job;
mod job_api;
mod job_events;
mod job_limit;
mod job_names;
mod json;
mod module;
mod origin;
mod outside;
mod policy;
mod progress;
mod query;
mod queue_check;
mod required;
mod rerun;
mod run;
mod runtime_token;
mod schema;
mod start;
mod statuses;
mod storage;
mod task;
mod variables;

pub use assign::Assignee;
pub use availability::{CheckMatcher, RequiredChecks, RunnerDirectory, RunnerPool};
pub use cleanup::repository_is_writable;
pub use config::Config;
pub use definition::{UpstreamFiles, read_file};
pub use environments::{DeployingRunAdvanced, Environment, EnvironmentId, EnvironmentRules};
pub use error::{Error, Result};
pub use gate::{DeploymentGate, Verdict};
pub use job::{Job, JobId, Review, Step};
pub use job_api::JobApi;
pub use job_events::JobsChanged;
pub use job_names::{UNKNOWN_TEXT, predict_job_names};
pub use json::Json;
pub use managed::{RETRY_SCRIPT, StandIns};
pub use module::Engine;
pub use outside::{OutsideValues, ValueSource};
pub use policy::{ForkApproval, Policy};
pub use progress::Progress;
pub use query::{select_jobs, select_runs, select_workflows};
pub use required::{CentralFile, required_path};
pub use rerun::Rerun;
pub use run::{Conclusion, Run, RunChanged, RunDeleted, RunId, Status, WorkflowId, WorkflowRow};
pub use runtime_token::RunningJob;
pub use start::NewRun;
pub use statuses::status_context;
pub use storage::StorageMeter;
pub use variables::{SECRET_KIND, Scope, VariableKind, Visibility};

/// The topic that is notified when a job is queued, or a running one must stop.
pub const QUEUE_TOPIC: &str = "ci.queue";

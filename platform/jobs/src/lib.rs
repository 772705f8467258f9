//! Durable background jobs, cron and events, stored in the metadata database.
//!
//! [`Job::enqueue`] and [`Event::publish`] add a statement to the caller's batch, so a job exists
//! exactly when the change that needs it has committed. Every frontend runs a [`Worker`], which claims
//! the jobs that its [`Registry`] has handlers for and relays the storage tier's push feed as events.
//! Delivery is at least once and unordered: handlers must be idempotent.

mod backlog;
mod claim;
mod dead;
mod event;
mod feed_events;
mod job;
pub mod limits;
mod metrics;
mod registry;
mod relay;
mod schedule;
mod schema;
mod status;
mod worker;

pub use backlog::Backlog;
pub use dead::{DeadJob, DeadJobs};
pub use event::Event;
pub use feed_events::{RefCounts, RefUpdate, RefsPushed, RepositoryChange, RepositoryChanged};
pub use job::{Job, JobError, JobId, Progress};
pub use registry::{Lane, Registry};
pub use relay::RelayHint;
pub use schedule::{Schedule, ScheduleError};
pub use schema::SCHEMA;
pub use status::{CronStatus, Queue, QueueDepth};
pub use worker::{Config, InstallError, Role, Worker};

/// The topic that wakes workers.
const TOPIC: &str = "jobs";

/// Formats an error with its causes.
fn error_chain(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    let messages: Vec<_> = causes.map(ToString::to_string).collect();
    messages.join(": ")
}

//! Durable background jobs, cron and events, stored in the metadata database.
//!
//! [`Job::enqueue`] and [`Event::publish`] add a statement to the caller's batch, so the work exists
//! exactly when the change that needs it has committed. Every frontend runs a [`Worker`], which claims
//! the jobs that its [`Registry`] has handlers for, and routes the event log and the storage tier's push
//! feed. Handlers run at least once, so they must be idempotent.

mod backlog;
mod claim;
mod content_readers;
mod dead;
mod events;
mod job;
pub mod limits;
mod metrics;
pub mod payloads;
mod registry;
mod relay;
mod schedule;
mod schema;
mod status;
mod worker;

pub use backlog::Backlog;
pub use content_readers::{ContentReaders, Reader, ReaderHandle, ReaderKind};
pub use dead::{DeadJob, DeadJobs};
pub use events::Event;
pub use events::changes::{ChangeKind, Changes};
pub use events::feed::{RefCounts, RefUpdate, RefsPushed, RepositoryChange, RepositoryChanged};
pub use events::subscriber::Subscription;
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

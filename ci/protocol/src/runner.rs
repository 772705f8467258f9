//! The protocol buffer messages of `runner.v1`.

#![expect(missing_docs, reason = "the fields have the protocol's names")]

use std::collections::BTreeMap;

use prost::{Enumeration, Message};
pub use prost_types::{ListValue, Struct, Timestamp, Value, value::Kind};

/// The result of a task or a step, which is unspecified while it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Enumeration)]
#[repr(i32)]
pub enum TaskResult {
    Unspecified = 0,
    Success = 1,
    Failure = 2,
    Cancelled = 3,
    Skipped = 4,
}

/// The request of `ping.v1.PingService/Ping`, and its response.
#[derive(Clone, PartialEq, Message)]
pub struct PingRequest {
    #[prost(string, tag = "1")]
    pub data: String,
}

/// A registered runner.
#[derive(Clone, PartialEq, Message)]
pub struct Runner {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(string, tag = "2")]
    pub uuid: String,
    #[prost(string, tag = "3")]
    pub token: String,
    #[prost(string, tag = "4")]
    pub name: String,
    #[prost(int32, tag = "5")]
    pub status: i32,
    #[prost(string, tag = "8")]
    pub version: String,
    #[prost(string, repeated, tag = "9")]
    pub labels: Vec<String>,
    #[prost(bool, tag = "10")]
    pub ephemeral: bool,
}

/// The request of `Register`.
#[derive(Clone, PartialEq, Message)]
pub struct RegisterRequest {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(string, tag = "2")]
    pub token: String,
    #[prost(string, repeated, tag = "3")]
    pub agent_labels: Vec<String>,
    #[prost(string, tag = "5")]
    pub version: String,
    #[prost(string, repeated, tag = "6")]
    pub labels: Vec<String>,
    #[prost(bool, tag = "7")]
    pub ephemeral: bool,
}

/// The response of `Register` and `Declare`.
#[derive(Clone, PartialEq, Message)]
pub struct RunnerResponse {
    #[prost(message, optional, tag = "1")]
    pub runner: Option<Runner>,
}

/// The request of `Declare`, which a runner sends when it starts.
#[derive(Clone, PartialEq, Message)]
pub struct DeclareRequest {
    #[prost(string, tag = "1")]
    pub version: String,
    #[prost(string, repeated, tag = "2")]
    pub labels: Vec<String>,
}

/// The request of `FetchTask`.
#[derive(Clone, PartialEq, Message)]
pub struct FetchTaskRequest {
    #[prost(int64, tag = "1")]
    pub tasks_version: i64,
}

/// The response of `FetchTask`.
#[derive(Clone, PartialEq, Message)]
pub struct FetchTaskResponse {
    #[prost(message, optional, tag = "1")]
    pub task: Option<Task>,
    #[prost(int64, tag = "2")]
    pub tasks_version: i64,
}

/// A job for a runner. Its payload is a workflow with that job alone.
#[derive(Clone, PartialEq, Message)]
pub struct Task {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(bytes = "vec", tag = "2")]
    pub workflow_payload: Vec<u8>,
    #[prost(message, optional, tag = "3")]
    pub context: Option<Struct>,
    #[prost(btree_map = "string, string", tag = "4")]
    pub secrets: BTreeMap<String, String>,
    #[prost(btree_map = "string, message", tag = "6")]
    pub needs: BTreeMap<String, TaskNeed>,
    #[prost(btree_map = "string, string", tag = "7")]
    pub vars: BTreeMap<String, String>,
}

/// A job that a task needs.
#[derive(Clone, PartialEq, Message)]
pub struct TaskNeed {
    #[prost(btree_map = "string, string", tag = "1")]
    pub outputs: BTreeMap<String, String>,
    #[prost(enumeration = "TaskResult", tag = "2")]
    pub result: i32,
}

/// The progress of a task.
#[derive(Clone, PartialEq, Message)]
pub struct TaskState {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(enumeration = "TaskResult", tag = "2")]
    pub result: i32,
    #[prost(message, optional, tag = "3")]
    pub started_at: Option<Timestamp>,
    #[prost(message, optional, tag = "4")]
    pub stopped_at: Option<Timestamp>,
    #[prost(message, repeated, tag = "5")]
    pub steps: Vec<StepState>,
}

/// The progress of the step with the index `id`, and its rows of the log.
#[derive(Clone, PartialEq, Message)]
pub struct StepState {
    #[prost(int64, tag = "1")]
    pub id: i64,
    #[prost(enumeration = "TaskResult", tag = "2")]
    pub result: i32,
    #[prost(message, optional, tag = "3")]
    pub started_at: Option<Timestamp>,
    #[prost(message, optional, tag = "4")]
    pub stopped_at: Option<Timestamp>,
    #[prost(int64, tag = "5")]
    pub log_index: i64,
    #[prost(int64, tag = "6")]
    pub log_length: i64,
}

/// The request of `UpdateTask`.
#[derive(Clone, PartialEq, Message)]
pub struct UpdateTaskRequest {
    #[prost(message, optional, tag = "1")]
    pub state: Option<TaskState>,
    #[prost(btree_map = "string, string", tag = "2")]
    pub outputs: BTreeMap<String, String>,
}

/// The response of `UpdateTask`. The result `Cancelled` makes the runner stop the task.
#[derive(Clone, PartialEq, Message)]
pub struct UpdateTaskResponse {
    #[prost(message, optional, tag = "1")]
    pub state: Option<TaskState>,
    #[prost(string, repeated, tag = "2")]
    pub sent_outputs: Vec<String>,
}

/// A line of a log.
#[derive(Clone, PartialEq, Message)]
pub struct LogRow {
    #[prost(message, optional, tag = "1")]
    pub time: Option<Timestamp>,
    #[prost(string, tag = "2")]
    pub content: String,
}

/// The request of `UpdateLog`. `index` is that of the first row.
#[derive(Clone, PartialEq, Message)]
pub struct UpdateLogRequest {
    #[prost(int64, tag = "1")]
    pub task_id: i64,
    #[prost(int64, tag = "2")]
    pub index: i64,
    #[prost(message, repeated, tag = "3")]
    pub rows: Vec<LogRow>,
    #[prost(bool, tag = "4")]
    pub no_more: bool,
}

/// The response of `UpdateLog`, with the number of rows that are stored.
#[derive(Clone, PartialEq, Message)]
pub struct UpdateLogResponse {
    #[prost(int64, tag = "1")]
    pub ack_index: i64,
}

/// Converts milliseconds since the Unix epoch.
pub fn timestamp(millis: u64) -> Timestamp {
    Timestamp {
        seconds: (millis / 1000).cast_signed(),
        nanos: (millis % 1000) as i32 * 1_000_000,
    }
}

/// Returns the milliseconds since the Unix epoch, or `None` for an earlier time.
pub fn millis(time: &Timestamp) -> Option<u64> {
    let seconds = u64::try_from(time.seconds).ok()?;
    seconds
        .checked_mul(1000)?
        .checked_add(u64::try_from(time.nanos).ok()? / 1_000_000)
}

//! Limits and time-outs.

use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);
pub(crate) const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The most jobs of a run, with those of called workflows.
pub const RUN_JOBS: usize = 2000;

/// The most attempts of a run.
pub const RUN_ATTEMPTS: u32 = 50;

/// The largest event payload of a run, as JSON.
pub const PAYLOAD_BYTES: usize = 200 << 10;

/// The largest total of a workflow's file and those that it calls.
pub const DEFINITION_BYTES: usize = 500 << 10;

/// The largest total of a run's inputs.
pub const INPUT_BYTES: usize = 64 << 10;

/// The largest total of the matrix values and inputs of one job's combinations.
pub const PLAN_BYTES: usize = 256 << 10;

/// The largest total of a job's outputs.
pub const OUTPUT_BYTES: usize = 256 << 10;

/// The most labels in `runs-on`.
pub const LABELS: usize = 16;

/// The longest name of a run, a job, a step, a label, an environment or a concurrency group.
pub const NAME_CHARS: usize = 200;

/// The largest secret or variable.
pub const VALUE_BYTES: usize = 48 << 10;

/// The most secrets, and the most variables, of one scope.
pub const VALUES_PER_SCOPE: u32 = 100;

/// The most runs and jobs that wait in a concurrency group with `queue: max`.
pub const GROUP_QUEUE: usize = 100;

/// How long a run can be run again.
pub const RERUN_WINDOW: Duration = DAY.saturating_mul(30);

/// How long a run or a job waits for approval.
pub const APPROVAL_TIMEOUT: Duration = DAY.saturating_mul(30);

/// How long a job waits for a runner.
pub const QUEUE_TIMEOUT: Duration = DAY;

/// The time between two checks of whether the queued jobs have runners.
pub const QUEUE_CHECK_INTERVAL: Duration = MINUTE;

/// The time after which a job whose runner has never reported on it is queued again.
pub const FIRST_REPORT_TIMEOUT: Duration = MINUTE;

/// How often that may happen before the job fails.
pub const DELIVERIES: u32 = 5;

/// How often a runner's contact is written to its job's row.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);

/// The silence after which a runner is suspected to be lost.
pub const SILENCE_TIMEOUT: Duration = MINUTE.saturating_mul(2);

/// The further silence after which its job fails. It starts when the server notices the first, so that
/// an outage of the server fails no job.
pub const SUSPICION_TIMEOUT: Duration = MINUTE;

/// The time that a runner has to stop a job.
pub const STOP_TIMEOUT: Duration = MINUTE.saturating_mul(5);

/// Makes text fit for a name: one trimmed line of at most [`NAME_CHARS`] characters.
pub fn one_line(text: &str) -> String {
    let characters = text.trim().chars().take(NAME_CHARS);
    characters
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

/// Makes text fit for a stored message.
pub(crate) fn message(text: &str) -> String {
    text.chars().filter(|c| *c != '\0').take(2000).collect()
}

//! Limits and intervals.

use std::time::Duration;

/// The most workflows that are read from a commit.
pub(crate) const WORKFLOWS: usize = 300;

/// The size of a commit's workflows after which no further one is read.
pub(crate) const WORKFLOW_BYTES: usize = 16 << 20;

/// The longest name of a workflow's file.
pub(crate) const FILE_NAME_BYTES: usize = 255;

/// The most branches of a push that have events. If it has more, none has.
pub(crate) const BRANCHES_PER_PUSH: usize = 100;

/// The same for tags, so that pushing old tags does not release them all again.
pub(crate) const TAGS_PER_PUSH: usize = 3;

/// The number of runs after which the remaining refs of a push are skipped.
pub(crate) const RUNS_PER_PUSH: usize = 500;

/// The most tips of a push that are searched for workflows before it is committed.
pub(crate) const HINTED_TIPS: usize = 4;

/// The size of the commits in `github.event`. Workflows put the event into a variable, which Linux limits to 128 KiB.
pub(crate) const COMMIT_LIST_BYTES: usize = 48 << 10;

/// The number of commits that are kept whatever their size.
pub(crate) const MIN_LISTED_COMMITS: usize = 20;

/// The most commits of a push to which path filters apply.
pub(crate) const DIFF_COMMITS: usize = 1000;

/// The most changed files to which path filters apply.
pub(crate) const DIFF_FILES: usize = 10_000;

/// The time after which path filters are given up.
pub(crate) const DIFF_TIMEOUT: Duration = Duration::from_secs(60);

/// The most jobs that a change could start. Above it, no required check counts as skipped.
pub(crate) const EXPECTED_CHECKS: usize = 10_000;

/// The size of the cache of those jobs' names.
pub(crate) const EXPECTED_CHECKS_CACHE_BYTES: u64 = 32 << 20;

/// The most schedules of a repository.
pub(crate) const SCHEDULES: usize = 100;

/// The shortest time between two runs of a schedule.
pub(crate) const SCHEDULE_GAP: Duration = Duration::from_secs(5 * 60);

/// The greatest depth of a run that `workflow_run` starts.
pub(crate) const WORKFLOW_RUN_DEPTH: u32 = 3;

/// The greatest depth of a run that a job dispatches.
pub(crate) const DISPATCH_DEPTH: u32 = 10;

/// The longest `event_type` of a repository dispatch.
pub(crate) const EVENT_TYPE_CHARS: usize = 100;

/// The largest `client_payload`, as JSON.
pub(crate) const CLIENT_PAYLOAD_BYTES: usize = 65_535;

/// The most levels of a `client_payload`.
pub(crate) const CLIENT_PAYLOAD_DEPTH: usize = 32;

/// The largest request that dispatches a workflow. Encoding can triple the size of its inputs.
pub const DISPATCH_BODY_BYTES: usize = 256 << 10;

/// The most refs, and the most environments, that the dispatch form suggests.
pub(crate) const SUGGESTIONS: usize = 200;

/// How often an event of a pull request waits for its test merge, before the head is used instead.
pub(crate) const MERGE_REF_WAITS: u32 = 60;

/// The length of each of those waits.
pub(crate) const MERGE_REF_PAUSE: Duration = Duration::from_secs(1);

/// The number of attempts to update an index while the default branch's workflows change.
pub(crate) const INDEX_ATTEMPTS: usize = 10;

/// The most workflows of a repository that get a warning about their triggers.
pub(crate) const TRIGGER_WARNINGS: usize = 20;

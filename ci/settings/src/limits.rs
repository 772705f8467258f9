//! Limits.

/// The most environments of a repository.
pub(crate) const ENVIRONMENTS: u32 = 100;

/// The most users and teams that review an environment.
pub(crate) const REVIEWERS: usize = 20;

/// The longest wait timer: 30 days.
pub(crate) const WAIT_MINUTES: i64 = 30 * 24 * 60;

/// The most bytes of an environment's patterns. Every step of a run reads all rules of its repository.
pub(crate) const PATTERN_BYTES: usize = 4 << 10;

/// The deployments that an environment's page shows.
pub(crate) const SHOWN_DEPLOYMENTS: u32 = 10;

/// The latest jobs of a repository among which deployments are looked for.
pub(crate) const SEARCHED_JOBS: u32 = 10_000;

/// The most running jobs that a page of runners names.
pub(crate) const SHOWN_JOBS: u32 = 200;

/// The runs that one background job makes advance.
pub(crate) const RUNS_PER_STEP: usize = 40;

/// The greatest priority, and the negative of the least.
pub(crate) const PRIORITY: i64 = 1000;

/// The largest quota of minutes.
pub(crate) const MONTHLY_MINUTES: i64 = 1_000_000_000;

/// The largest limit on running jobs.
pub(crate) const RUNNING_JOBS: i64 = 100_000;

/// The last attempt of a run that an interruption starts.
pub(crate) const AUTOMATIC_ATTEMPTS: u32 = 3;

/// The largest form. A browser sends six bytes for each line break of a value.
pub(crate) const FORM_BYTES: usize = 7 * ci_engine::limits::VALUE_BYTES;

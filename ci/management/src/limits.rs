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

/// The runs that one background job makes advance.
pub(crate) const RUNS_PER_STEP: usize = 40;

/// The most repositories that are selected for a secret or a variable.
pub(crate) const SELECTED_REPOSITORIES: usize = 500;

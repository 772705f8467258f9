use crate::limits::{PROGRAMS_PERCENT, REPOSITORY_PERCENT, RESTING, WAITING_OF_TENANT};
use git_store::limits::WAITING;

/// How much of a kind may be under way, and wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// Units of work under way.
    pub working: u32,
    /// Those of one tenant, at most `working`.
    pub(crate) share: u32,
    /// Those on one repository.
    pub repository: u32,
    /// Those of programs.
    pub programs: u32,
    /// Those beside, whose clients are slower than the server; and for each
    /// tenant as much of them as it has of the others.
    pub(crate) resting: u32,
    /// Requests that wait, of people and of programs each.
    pub waiting: usize,
    /// Those of one tenant.
    pub(crate) waiting_of_tenant: usize,
}

impl Limits {
    /// So much at a time, and of one tenant so many percent of it.
    pub(crate) fn of(working: u32, share_percent: u32) -> Self {
        let part = |percent: u32| {
            let part = u64::from(working) * u64::from(percent) / 100;
            u32::try_from(part).unwrap_or(working).clamp(1, working)
        };
        Self {
            working,
            share: part(share_percent),
            repository: part(REPOSITORY_PERCENT),
            programs: part(PROGRAMS_PERCENT),
            resting: working.saturating_mul(RESTING),
            waiting: WAITING,
            waiting_of_tenant: WAITING_OF_TENANT,
        }
    }
}

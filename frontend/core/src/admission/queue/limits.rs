use crate::limits::{
    LENT_PER_UNIT, PROGRAMS_PERCENT, REPOSITORY_PERCENT, WAITING, WAITING_OF_TENANT,
};

/// The capacity and queue limits of one kind of request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// Running units of work.
    pub working: u32,
    /// Units of one tenant, at most `working`.
    pub(crate) share: u32,
    /// Units of one repository.
    pub repository: u32,
    /// Units of all programs.
    pub programs: u32,
    /// Additional units whose clients are slow. A tenant gets the same fraction of them as of
    /// `working`.
    pub(crate) lent: u32,
    /// Queued requests per rank.
    pub waiting: usize,
    /// Queued requests of one tenant.
    pub(crate) waiting_of_tenant: usize,
}

impl Limits {
    /// Returns limits under which one tenant can use all `workers`, and another still starts at once.
    pub(crate) fn of_workers(workers: u32) -> Self {
        Self {
            share: workers,
            programs: workers + 1,
            ..Self::of(workers + 1, 100)
        }
    }

    /// Derives all limits from the capacity and a tenant's share of it.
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
            lent: working.saturating_mul(LENT_PER_UNIT),
            waiting: WAITING,
            waiting_of_tenant: WAITING_OF_TENANT,
        }
    }
}

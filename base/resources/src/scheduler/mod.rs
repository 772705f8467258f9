//! The measured usage of all tenants of one process.

mod meter;
mod pacing;
mod tasks;
#[cfg(test)]
mod tests;
mod usage;
mod work;

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use runtime::Clock;

pub use self::meter::{Probe, Reading, metered};
use self::usage::Ledger;
pub use self::usage::TenantUsage;
pub use self::work::{Class, Work};
use crate::lock;

/// The time after the start of a tenant's work during which heavy tenants yield to it.
const CONTENTION: Duration = Duration::from_secs(3);

/// The number of ledgers from which the lighter half of the idle ones is dropped.
const MAX_LEDGERS: usize = 10_000;

/// The party that work is charged to: an account's id, or one of the constants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TenantId(pub i64);

impl TenantId {
    /// The site's own work, such as cron jobs.
    pub const SITE: Self = Self(0);
    /// All anonymous clients.
    pub const ANONYMOUS: Self = Self(-1001);
    /// Anonymous clients on the pages for signing in.
    pub const SIGNING_IN: Self = Self(-1003);
    /// Clients whose credentials or signed links are checked later.
    pub const UNIDENTIFIED: Self = Self(-1002);
}

/// Measures and paces the work of tenants. Clones share their state.
#[derive(Clone, Debug)]
pub struct Scheduler(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    clock: Arc<dyn Clock>,
    cores: u32,
    probe: Option<Probe>,
    ledgers: Mutex<HashMap<TenantId, Arc<Mutex<Ledger>>>>,
    /// The last two tenants that started work, the latest first, with the times.
    arrivals: Mutex<[Option<(TenantId, Duration)>; 2]>,
}

impl Scheduler {
    /// Creates a scheduler. Without a probe it paces nothing, and knows only the time that is charged explicitly.
    pub fn new(clock: Arc<dyn Clock>, cores: u32, probe: Option<Probe>) -> Self {
        Self(Arc::new(Shared {
            clock,
            cores: cores.max(1),
            probe,
            ledgers: Mutex::default(),
            arrivals: Mutex::default(),
        }))
    }

    /// Returns the number of processors.
    pub fn cores(&self) -> u32 {
        self.0.cores
    }

    /// Returns the time that a tenant has used recently. Queues serve the tenant with the least first.
    pub fn recent_time(&self, tenant: TenantId) -> Duration {
        let ledger = lock(&self.0.ledgers).get(&tenant).cloned();
        ledger.map_or(Duration::ZERO, |it| lock(&it).recent_time(self.now()))
    }

    /// Counts a request that was refused.
    pub fn count_refusal(&self, tenant: TenantId) {
        lock(&self.ledger(tenant)).totals.refused += 1;
    }

    /// Returns the `count` tenants that have used the most time recently, the heaviest first.
    pub fn heaviest(&self, count: usize) -> Vec<(TenantId, TenantUsage)> {
        let ledgers = lock(&self.0.ledgers).clone();
        let mut usages = Vec::from_iter(
            ledgers
                .iter()
                .map(|(id, it)| (*id, lock(it).usage(self.now()))),
        );
        usages.sort_by_key(|(id, it)| (std::cmp::Reverse((it.recent_time, it.requests)), *id));
        usages.truncate(count);
        usages
    }

    fn now(&self) -> Duration {
        self.0.clock.monotonic()
    }

    fn ledger(&self, tenant: TenantId) -> Arc<Mutex<Ledger>> {
        let mut ledgers = lock(&self.0.ledgers);
        if ledgers.len() >= MAX_LEDGERS {
            let idle = ledgers.iter().filter(|(_, it)| Arc::strong_count(it) == 1);
            let mut idle =
                Vec::from_iter(idle.map(|(id, it)| (lock(it).recent_time(self.now()), *id)));
            idle.sort_unstable();
            for (_, id) in &idle[..idle.len() / 2] {
                ledgers.remove(id);
            }
        }
        Arc::clone(ledgers.entry(tenant).or_default())
    }

    fn note_arrival(&self, tenant: TenantId) {
        let mut arrivals = lock(&self.0.arrivals);
        if arrivals[0].is_some_and(|(last, _)| last != tenant) {
            arrivals[1] = arrivals[0];
        }
        arrivals[0] = Some((tenant, self.now()));
    }

    /// Returns whether a tenant is heavy while another one wants the server.
    fn must_yield(&self, tenant: TenantId, ledger: &mut Ledger) -> bool {
        let now = self.now();
        ledger.is_heavy(now, self.0.cores)
            && lock(&self.0.arrivals)
                .iter()
                .flatten()
                .any(|(other, time)| *other != tenant && now < *time + CONTENTION)
    }
}

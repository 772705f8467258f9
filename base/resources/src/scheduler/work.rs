//! A request or a run of a job, and its entry in its tenant's ledger.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::pacing::{Entry, IDLE_AFTER, Line, Position, Window};
use super::usage::Ledger;
use super::{Reading, Scheduler, TenantId};
use crate::lock;

/// The CPU time per processor that a tenant's requests in progress may need. It bounds the wait of a newcomer.
const WINDOW: Duration = Duration::from_millis(100);

/// The same for a heavy tenant while others want the server.
const YIELDING_WINDOW: Duration = Duration::from_millis(1);

/// The interval at which the first waiting request checks whether earlier ones have become idle.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// A kind of work. Only work of the same tenant and class waits for each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Class {
    /// A person's page or API request.
    Interactive,
    /// A program's page or API request.
    Automated,
    /// A clone, a push, a download or an upload, whose pace its client sets.
    Transfer,
    /// A background job. The worker limits their number, so they are not paced.
    Job,
}

/// A request or a run of a job. It ends with its last clone, which a task or blocking call of it may hold.
#[derive(Clone, Debug)]
pub struct Work(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    scheduler: Scheduler,
    is_bulk: AtomicBool,
    is_counted: AtomicBool,
    rendering_cost: Option<AtomicUsize>,
    place: Mutex<Option<Arc<Place>>>,
}

/// An entry in a ledger, removed on drop.
#[derive(Debug)]
pub(super) struct Place {
    tenant: TenantId,
    class: Class,
    position: Position,
    ledger: Arc<Mutex<Ledger>>,
}

impl Place {
    fn with_line<T>(&self, change: impl FnOnce(&mut Line) -> T) -> T {
        change(lock(&self.ledger).lines.entry(self.class).or_default())
    }

    fn with_entry<T>(&self, change: impl FnOnce(&mut Entry) -> T) -> T {
        self.with_line(|line| change(line.entries.entry(self.position).or_default()))
    }

    fn is_request(&self) -> bool {
        matches!(self.class, Class::Interactive | Class::Automated)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.with_line(|line| line.remove(self.position));
    }
}

/// Marks an entry as waiting until it is dropped.
struct Waiting<'a>(&'a Place, &'a Scheduler);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        let now = self.1.now();
        self.0
            .with_entry(|it| (it.waiters, it.resumed, it.changed) = (it.waiters - 1, now, now));
        self.0.with_line(|line| line.wake_first());
    }
}

impl Work {
    /// Starts work that has no tenant yet.
    pub fn new(scheduler: &Scheduler) -> Self {
        Self::start(scheduler, None)
    }

    /// Like [`new`](Self::new), for an HTTP request. It has a [`rendering_cost`](Self::rendering_cost).
    pub fn for_request(scheduler: &Scheduler) -> Self {
        Self::start(scheduler, Some(AtomicUsize::new(0)))
    }

    fn start(scheduler: &Scheduler, rendering_cost: Option<AtomicUsize>) -> Self {
        Self(Arc::new(Shared {
            scheduler: scheduler.clone(),
            is_bulk: AtomicBool::new(false),
            is_counted: AtomicBool::new(false),
            rendering_cost,
            place: Mutex::default(),
        }))
    }

    /// Sets the tenant, and returns whether anything changed. A later call can only identify an unidentified client,
    /// or turn a request into a transfer. `source` tells the tenant's clients apart.
    pub fn assign(&self, tenant: TenantId, class: Class, source: u64) -> bool {
        let (scheduler, old) = (self.scheduler(), self.place());
        let is_same_tenant = old.as_ref().is_some_and(|it| it.tenant == tenant);
        let is_change = old.is_none_or(|old| match is_same_tenant {
            true => old.is_request() && class == Class::Transfer,
            false => old.tenant == TenantId::UNIDENTIFIED,
        });
        if !is_change {
            return false;
        }
        if ![TenantId::SITE, TenantId::UNIDENTIFIED].contains(&tenant) && !self.is_bulk() {
            scheduler.note_arrival(tenant);
        }
        let ledger = scheduler.ledger(tenant);
        let position = {
            let mut ledger = lock(&ledger);
            match class {
                Class::Job => ledger.totals.jobs += 1,
                _ => ledger.totals.requests += u64::from(!is_same_tenant),
            }
            ledger
                .lines
                .entry(class)
                .or_default()
                .push(source, scheduler.now())
        };
        *lock(&self.0.place) = Some(Arc::new(Place {
            tenant,
            class,
            position,
            ledger,
        }));
        true
    }

    /// Returns the tenant of the work that is running on this thread, or else the site.
    pub fn current_tenant() -> TenantId {
        Self::current()
            .and_then(|it| it.place())
            .map_or(TenantId::SITE, |it| it.tenant)
    }

    /// Makes its blocking calls run on threads of low priority.
    pub fn set_bulk(&self) {
        self.0.is_bulk.store(true, Ordering::Relaxed);
    }

    /// Returns true only once, so that a request whose handler runs again counts once against a rate limit.
    pub fn count_once(&self) -> bool {
        !self.0.is_counted.swap(true, Ordering::Relaxed)
    }

    /// Returns the counter to which the renderers of a request's markup add their cost.
    pub fn rendering_cost(&self) -> Option<&AtomicUsize> {
        self.0.rendering_cost.as_ref()
    }

    /// Charges time that no probe sees, such as that of a child process.
    pub fn charge(&self, time: Duration) {
        if let Some(place) = self.place() {
            lock(&place.ledger).charge(self.scheduler().now(), time, false);
        }
    }

    /// Waits until the tenant's earlier requests leave room for this one.
    // Not boxed: called for every request.
    pub async fn pace(&self) {
        let Some(place) = self.place().filter(|it| !self.has_room(it)) else {
            return;
        };
        let wake = place.with_entry(|entry| {
            entry.waiters += 1;
            Arc::clone(&entry.wake)
        });
        let _waiting = Waiting(&place, self.scheduler());
        while !self.has_room(&place) {
            let is_first = place.with_line(|line| {
                line.first_waiting()
                    .is_some_and(|it| *it.0 == place.position)
            });
            let interval = if is_first {
                CHECK_INTERVAL
            } else {
                10 * IDLE_AFTER
            };
            tokio::select! {
                () = wake.notified() => {}
                () = self.scheduler().0.clock.sleep(interval) => {}
            }
        }
    }

    pub(super) fn scheduler(&self) -> &Scheduler {
        &self.0.scheduler
    }

    fn place(&self) -> Option<Arc<Place>> {
        lock(&self.0.place).clone()
    }

    fn is_bulk(&self) -> bool {
        self.0.is_bulk.load(Ordering::Relaxed)
    }

    fn has_room(&self, place: &Place) -> bool {
        let (scheduler, cores) = (self.scheduler(), self.scheduler().cores());
        if scheduler.0.probe.is_none() {
            return true;
        }
        let must_yield = scheduler.must_yield(place.tenant, &mut lock(&place.ledger));
        let (slots, time) = match (place.class, must_yield) {
            (Class::Job, _) | (Class::Transfer, false) => return true,
            (_, true) => ((cores - 1).max(1), YIELDING_WINDOW * cores),
            (_, false) => (2 * cores, WINDOW * cores),
        };
        place.with_line(|line| {
            line.has_room(place.position, Window { slots, time }, scheduler.now())
        })
    }

    /// Returns whether its next blocking call has to wait for [`pace`](Self::pace).
    pub(super) fn must_wait(&self) -> bool {
        self.place()
            .is_some_and(|it| it.is_request() && !self.has_room(&it))
    }

    /// Returns whether its next blocking call gets a thread of low priority. A transfer's calls may wait for its client.
    pub(super) fn has_low_priority(&self) -> bool {
        let yields = |it: Arc<Place>| {
            it.class != Class::Transfer
                && self
                    .scheduler()
                    .must_yield(it.tenant, &mut lock(&it.ledger))
        };
        self.is_bulk() || self.place().is_some_and(yields)
    }

    /// Marks the start of a poll or a blocking call, and returns the entry that has the mark.
    pub(super) fn start_step(&self) -> Option<Arc<Place>> {
        let (place, now) = (self.place()?, self.scheduler().now());
        place.with_entry(|entry| {
            if entry.steps == 0 {
                entry.changed = now;
            }
            entry.steps += 1;
        });
        Some(place)
    }

    /// Charges a step, during which the work may have got its tenant.
    pub(super) fn end_step(&self, marked: Option<Arc<Place>>, used: Reading) {
        if let Some(marked) = marked {
            marked.with_entry(|entry| entry.steps -= 1);
        }
        let (Some(place), now) = (self.place(), self.scheduler().now()) else {
            return;
        };
        let bytes = place.with_entry(|entry| {
            if entry.steps == 0 {
                entry.changed = now;
            }
            entry.cpu += used.cpu;
            // The buffers of other work are freed elsewhere, so their sum would only grow.
            if place.is_request() {
                entry.bytes += used.bytes;
            }
            entry.bytes
        });
        let mut ledger = lock(&place.ledger);
        ledger.charge(now, used.cpu, !self.is_bulk());
        ledger.totals.peak_bytes = ledger.totals.peak_bytes.max(bytes.try_into().unwrap_or(0));
    }
}

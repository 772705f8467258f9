mod limits;
mod tenant_queue;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use platform_resources::{Scheduler, TenantId};
use storage_node_api::RepositoryId;

use self::tenant_queue::{TenantQueue, Waiting};
use super::tenant::{Rank, Share};
use super::{AdmissionError, Claim, Cost, Tenant};
use crate::limits::PEOPLE_IN_A_ROW;

pub(crate) use limits::Limits;

/// Identifies a queued request.
pub(super) type Ticket = u64;

/// The scheduler for one kind of request. Pure: it receives events and returns the tickets to
/// admit.
///
/// People go before programs, but one program is admitted after every few people, and programs
/// never get all capacity. Within a rank, the tenant with the least running work goes first, then
/// the one that has used the least time recently; each tenant's requests are served in order. Cheaper
/// requests cannot overtake the next in line. Other tenants' requests can, but only while it waits
/// for its tenant's or repository's share, so no request starves.
#[derive(Debug)]
pub(super) struct Queue {
    limits: Limits,
    /// Running units: in total, of programs, and per repository.
    working: u32,
    programs: u32,
    repositories: BTreeMap<RepositoryId, u32>,
    /// Running units by [share](Tenant::share).
    shares: BTreeMap<Share, u32>,
    pub(super) scheduler: Option<Scheduler>,
    /// Units whose clients are slower than the server.
    lent: u32,
    tenants: BTreeMap<Tenant, TenantQueue>,
    /// Counts arrivals and admissions.
    sequence: u64,
    people_in_a_row: u32,
}

/// The limit that blocks a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    Share,
    Repository,
    /// Programs are using their whole share.
    Programs,
    Capacity,
}

impl From<Obstacle> for AdmissionError {
    fn from(obstacle: Obstacle) -> Self {
        match obstacle {
            Obstacle::Share => Self::Share,
            Obstacle::Repository => Self::Repository,
            Obstacle::Programs | Obstacle::Capacity => Self::Overloaded,
        }
    }
}

impl Queue {
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            limits,
            working: 0,
            programs: 0,
            repositories: BTreeMap::new(),
            shares: BTreeMap::new(),
            scheduler: None,
            lent: 0,
            tenants: BTreeMap::new(),
            sequence: 0,
            people_in_a_row: 0,
        }
    }

    /// Caps a claim's cost at the smallest share, so that every request can eventually run.
    pub(super) fn capped(&self, claim: Claim) -> Claim {
        let Limits {
            share,
            repository,
            programs,
            ..
        } = self.limits;
        let cost = Cost(claim.cost.0.min(share).min(repository).min(programs));
        Claim { cost, ..claim }
    }

    /// Queues a claim that has been [`capped`](Self::capped). It waits at least until
    /// [`Self::admit`].
    pub(super) fn arrive(&mut self, claim: Claim, now: Duration) -> Ticket {
        self.sequence += 1;
        let ticket = self.sequence;
        let tenant_queue = self.tenants.entry(claim.tenant);
        let tenant_queue = tenant_queue.or_insert_with(|| TenantQueue::new(ticket));
        tenant_queue.waiting.push_back(Waiting {
            ticket,
            claim,
            since: now,
        });
        ticket
    }

    /// Rejects a request that has just arrived and was not admitted, if the queue is full.
    pub(super) fn reject_if_full(
        &mut self,
        tenant: Tenant,
        ticket: Ticket,
    ) -> Option<AdmissionError> {
        let tenant_queue = self.tenants.get(&tenant)?;
        tenant_queue.position_of(ticket)?;
        if tenant_queue.waiting.len() > self.limits.waiting_of_tenant {
            self.give_up(tenant, ticket);
            return Some(AdmissionError::Share);
        }
        // For a client's first waiting request, each other client's backlog counts as one.
        let is_first = tenant_queue.waiting.len() == 1;
        let anonymous_share = |it: &Tenant| (it.id() == TenantId::ANONYMOUS).then(|| it.share());
        let rivals = self
            .tenant_queues(tenant.rank)
            .filter(|it| anonymous_share(it.0) == anonymous_share(&tenant));
        let lengths = rivals.map(|(_, it)| it.waiting.len());
        let waiting: usize = lengths
            .map(|it| if is_first { it.min(1) } else { it })
            .sum();
        if waiting > self.limits.waiting {
            return self.give_up(tenant, ticket);
        }
        None
    }

    /// Admits every request that can run now, and returns their tickets.
    pub(super) fn admit(&mut self) -> Vec<Ticket> {
        let mut admitted = Vec::new();
        while let Some((tenant, place)) = self.next() {
            admitted.extend(self.begin(tenant, place));
        }
        admitted
    }

    /// Releases a running request's capacity.
    pub(super) fn leave(&mut self, claim: Claim, is_lent: bool) {
        match is_lent {
            true => self.count_lent(claim, |count, cost| *count -= cost),
            false => self.count_working(claim, |count, cost| *count -= cost),
        }
        self.forget_idle(claim.tenant);
    }

    /// Lends out the capacity of a request whose client is slow. Returns false if too many are lent
    /// already: their responses still take memory.
    pub(super) fn lend(&mut self, claim: Claim) -> bool {
        let Some(tenant_queue) = self.tenants.get(&claim.tenant) else {
            return false;
        };
        let (most, cost) = (self.limits.lent, claim.cost.0);
        let of_tenant = u64::from(most) * u64::from(self.limits.share);
        let of_tenant = of_tenant / u64::from(self.limits.working.max(1));
        let is_room = self.lent + cost <= most && u64::from(tenant_queue.lent + cost) <= of_tenant;
        if is_room {
            self.count_working(claim, |count, cost| *count -= cost);
            self.count_lent(claim, |count, cost| *count += cost);
        }
        is_room
    }

    /// Changes the cost of a running request.
    pub(super) fn set_cost(&mut self, claim: Claim, cost: Cost) -> Claim {
        let changed = Claim { cost, ..claim };
        self.count_working(claim, |count, cost| *count -= cost);
        self.count_working(changed, |count, cost| *count += cost);
        changed
    }

    /// Takes lent capacity back. Running work may then exceed the limit for a while.
    pub(super) fn resume(&mut self, claim: Claim) {
        self.count_lent(claim, |count, cost| *count -= cost);
        self.count_working(claim, |count, cost| *count += cost);
    }

    /// Removes a queued request and returns why it was waiting; `None` if it has just been
    /// admitted.
    pub(super) fn give_up(&mut self, tenant: Tenant, ticket: Ticket) -> Option<AdmissionError> {
        let tenant_queue = self.tenants.get_mut(&tenant)?;
        let place = tenant_queue.position_of(ticket)?;
        let claim = tenant_queue.waiting.remove(place)?.claim;
        let reason = self.reason(claim);
        self.forget_idle(tenant);
        Some(reason)
    }

    /// Returns the limit that a new request would wait for, if an earlier request has already
    /// waited `timeout` for it.
    pub(super) fn check_capacity(
        &self,
        claim: Claim,
        now: Duration,
        timeout: Duration,
    ) -> Option<AdmissionError> {
        let of = |waiting: &Waiting| {
            let before = waiting.claim;
            if now.saturating_sub(waiting.since) < timeout || before.tenant.rank > claim.tenant.rank
            {
                return None;
            }
            let reason = self.reason(before);
            let concerns = match reason {
                AdmissionError::Share => before.tenant == claim.tenant,
                AdmissionError::Repository => before.repository == claim.repository,
                AdmissionError::Overloaded => true,
            };
            concerns.then_some(reason)
        };
        let waiting = self
            .tenants
            .values()
            .flat_map(|tenant_queue| &tenant_queue.waiting);
        waiting.filter_map(of).next()
    }

    pub(super) fn holds_less_than_is_free(&self, tenant: Tenant) -> bool {
        self.share_of(tenant) + self.working < self.limits.working
    }

    fn tenant_queues(&self, rank: Rank) -> impl Iterator<Item = (&Tenant, &TenantQueue)> {
        let of_rank = move |(tenant, _): &(&Tenant, &TenantQueue)| tenant.rank == rank;
        self.tenants.iter().filter(of_rank)
    }

    /// Returns the next tenant to admit, and the request's position in that tenant's queue.
    fn next(&self) -> Option<(Tenant, usize)> {
        let ranks = match self.people_in_a_row < PEOPLE_IN_A_ROW {
            true => [Rank::Person, Rank::Program],
            false => [Rank::Program, Rank::Person],
        };
        // Repositories that an earlier request waits for; later ones must not overtake it.
        let mut awaited = BTreeSet::new();
        for rank in ranks {
            let mut full_shares = Vec::new();
            let waits =
                |(_, tenant_queue): &(&Tenant, &TenantQueue)| !tenant_queue.waiting.is_empty();
            let mut candidates: Vec<_> = self.tenant_queues(rank).filter(waits).collect();
            candidates.sort_by_cached_key(|(tenant, tenant_queue)| {
                // Whole seconds, so that the clients of one share compare equal.
                let used = self
                    .scheduler
                    .as_ref()
                    .map(|it| it.recent_time(tenant.id()).as_secs());
                (
                    self.share_of(**tenant),
                    used,
                    tenant_queue.working,
                    tenant_queue.last_admitted,
                )
            });
            for (tenant, tenant_queue) in candidates {
                if full_shares.contains(&tenant.share()) {
                    continue;
                }
                let is_free = |waiting: &Waiting| self.is_free(waiting.claim, &mut awaited);
                let first = tenant_queue.waiting.iter().position(is_free);
                let Some(place) = first else { continue };
                match self.obstacle(tenant_queue.waiting[place].claim) {
                    None => return Some((*tenant, place)),
                    Some(Obstacle::Share) => full_shares.push(tenant.share()),
                    Some(Obstacle::Repository) => {}
                    Some(Obstacle::Programs) => break,
                    Some(Obstacle::Capacity) => return None,
                }
            }
        }
        None
    }

    fn begin(&mut self, tenant: Tenant, place: usize) -> Option<Ticket> {
        self.sequence += 1;
        let tenant_queue = self.tenants.get_mut(&tenant)?;
        let Waiting { ticket, claim, .. } = tenant_queue.waiting.remove(place)?;
        tenant_queue.last_admitted = self.sequence;
        self.count_working(claim, |count, cost| *count += cost);
        let waits = |(_, tenant_queue): (&Tenant, &TenantQueue)| !tenant_queue.waiting.is_empty();
        let is_ahead = tenant.rank == Rank::Person && self.tenant_queues(Rank::Program).any(waits);
        self.people_in_a_row = match is_ahead {
            true => self.people_in_a_row + 1,
            false => 0,
        };
        Some(ticket)
    }

    /// Returns whether a request's repository has capacity. If not, adds it to `awaited`.
    fn is_free(&self, claim: Claim, awaited: &mut BTreeSet<RepositoryId>) -> bool {
        let Some(repository) = claim.repository else {
            return true;
        };
        if !awaited.contains(&repository) && self.has_room_on(repository, claim.cost) {
            return true;
        }
        awaited.insert(repository);
        false
    }

    fn share_of(&self, tenant: Tenant) -> u32 {
        self.shares.get(&tenant.share()).copied().unwrap_or(0)
    }

    fn has_room_on(&self, repository: RepositoryId, cost: Cost) -> bool {
        let working = self.repositories.get(&repository).copied();
        working.unwrap_or(0) + cost.0 <= self.limits.repository
    }

    fn obstacle(&self, claim: Claim) -> Option<Obstacle> {
        let (limits, cost) = (self.limits, claim.cost.0);
        let own = self.share_of(claim.tenant);
        let is_program = claim.tenant.rank == Rank::Program;
        let has_room = |repository| self.has_room_on(repository, claim.cost);
        if own + cost > limits.share {
            Some(Obstacle::Share)
        } else if !claim.repository.is_none_or(has_room) {
            Some(Obstacle::Repository)
        } else if is_program && self.programs + cost > limits.programs {
            Some(Obstacle::Programs)
        } else if self.working + cost > limits.working {
            Some(Obstacle::Capacity)
        } else {
            None
        }
    }

    /// Returns why a request waits. Waiting only for its position counts as overload.
    fn reason(&self, claim: Claim) -> AdmissionError {
        self.obstacle(claim)
            .map_or(AdmissionError::Overloaded, AdmissionError::from)
    }

    fn count_working(&mut self, claim: Claim, count: impl Fn(&mut u32, u32)) {
        let cost = claim.cost.0;
        count(&mut self.working, cost);
        let share = self.shares.entry(claim.tenant.share()).or_default();
        count(share, cost);
        if *share == 0 {
            self.shares.remove(&claim.tenant.share());
        }
        if claim.tenant.rank == Rank::Program {
            count(&mut self.programs, cost);
        }
        if let Some(repository) = claim.repository {
            let working = self.repositories.entry(repository).or_default();
            count(working, cost);
            if *working == 0 {
                self.repositories.remove(&repository);
            }
        }
        if let Some(tenant_queue) = self.tenants.get_mut(&claim.tenant) {
            count(&mut tenant_queue.working, cost);
        }
    }

    fn count_lent(&mut self, claim: Claim, count: impl Fn(&mut u32, u32)) {
        count(&mut self.lent, claim.cost.0);
        if let Some(tenant_queue) = self.tenants.get_mut(&claim.tenant) {
            count(&mut tenant_queue.lent, claim.cost.0);
        }
    }

    fn forget_idle(&mut self, tenant: Tenant) {
        if self.tenants.get(&tenant).is_some_and(TenantQueue::is_idle) {
            self.tenants.remove(&tenant);
        }
    }
}

mod limits;
mod standing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use storage_node_api::RepositoryId;

use self::standing::{Standing, Waiting};
use super::tenant::Rank;
use super::{AdmissionError, Claim, Cost, Tenant};
use crate::limits::PEOPLE_IN_A_ROW;

pub(crate) use limits::Limits;

/// One that waits.
pub(super) type Ticket = u64;

/// Who works and who waits for one kind of request. Pure: it is told what
/// happens and answers whose turn it is.
///
/// People go before programs, of which one goes for every few people, and which
/// never have all the room. Among either the turn is the tenant's who has the
/// least under way, then that of who had none for longest; a tenant's own go in
/// the order in which they came. The next one in turn is not overtaken by
/// cheaper ones, only by those of others while it waits for its tenant's or
/// repository's share, so nobody is passed over for ever.
#[derive(Debug)]
pub(super) struct Queue {
    limits: Limits,
    /// Units under way: in all, of programs, on each repository.
    working: u32,
    programs: u32,
    repositories: BTreeMap<RepositoryId, u32>,
    /// Units whose clients are slower than the server.
    resting: u32,
    tenants: BTreeMap<Tenant, Standing>,
    /// Counts arrivals and turns.
    sequence: u64,
    people_in_a_row: u32,
}

/// What stands in the way of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Obstacle {
    Share,
    Repository,
    /// Programs have all that they may.
    Programs,
    Room,
}

impl From<Obstacle> for AdmissionError {
    fn from(obstacle: Obstacle) -> Self {
        match obstacle {
            Obstacle::Share => Self::Share,
            Obstacle::Repository => Self::Repository,
            Obstacle::Programs | Obstacle::Room => Self::Overloaded,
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
            resting: 0,
            tenants: BTreeMap::new(),
            sequence: 0,
            people_in_a_row: 0,
        }
    }

    /// What a request is counted as: never more than may ever be free for it, so
    /// that each is served at some time.
    pub(super) fn counted(&self, claim: Claim) -> Claim {
        let Limits {
            share,
            repository,
            programs,
            ..
        } = self.limits;
        let cost = Cost(claim.cost.0.min(share).min(repository).min(programs));
        Claim { cost, ..claim }
    }

    /// Someone comes, and waits at least until [`Self::admit`]. What they take
    /// has been [`counted`](Self::counted).
    pub(super) fn arrive(&mut self, claim: Claim, now: Duration) -> Ticket {
        self.sequence += 1;
        let ticket = self.sequence;
        let standing = self.tenants.entry(claim.tenant);
        let standing = standing.or_insert_with(|| Standing::new(ticket));
        standing.waiting.push_back(Waiting {
            ticket,
            claim,
            since: now,
        });
        ticket
    }

    /// Turns away one that came just now, was not admitted, and is one too many
    /// to wait.
    pub(super) fn turn_away(&mut self, tenant: Tenant, ticket: Ticket) -> Option<AdmissionError> {
        let standing = self.tenants.get(&tenant)?;
        standing.place_of(ticket)?;
        if standing.waiting.len() > self.limits.waiting_of_tenant {
            self.give_up(tenant, ticket);
            return Some(AdmissionError::Share);
        }
        let of_rank = self.standings(tenant.rank);
        let waiting: usize = of_rank.map(|(_, standing)| standing.waiting.len()).sum();
        if waiting > self.limits.waiting {
            return self.give_up(tenant, ticket);
        }
        None
    }

    /// Lets those whose turn it is begin to work, and says who they are.
    pub(super) fn admit(&mut self) -> Vec<Ticket> {
        let mut admitted = Vec::new();
        while let Some((tenant, place)) = self.next() {
            admitted.extend(self.begin(tenant, place));
        }
        admitted
    }

    /// Someone who worked is done.
    pub(super) fn leave(&mut self, claim: Claim, is_resting: bool) {
        match is_resting {
            true => self.count_resting(claim, |count, cost| *count -= cost),
            false => self.count_working(claim, |count, cost| *count -= cost),
        }
        self.forget_idle(claim.tenant);
    }

    /// The client of someone who works is slower than the server, so that there
    /// is room for others. Says whether it is taken for that: what such clients
    /// are sent takes memory, if nothing else.
    pub(super) fn rest(&mut self, claim: Claim) -> bool {
        let Some(standing) = self.tenants.get(&claim.tenant) else {
            return false;
        };
        let (most, cost) = (self.limits.resting, claim.cost.0);
        let of_tenant = u64::from(most) * u64::from(self.limits.share);
        let of_tenant = of_tenant / u64::from(self.limits.working.max(1));
        let is_room =
            self.resting + cost <= most && u64::from(standing.resting + cost) <= of_tenant;
        if is_room {
            self.count_working(claim, |count, cost| *count -= cost);
            self.count_resting(claim, |count, cost| *count += cost);
        }
        is_room
    }

    /// What someone who works takes turned out to be another thing.
    pub(super) fn weigh(&mut self, claim: Claim, cost: Cost) -> Claim {
        let weighed = Claim { cost, ..claim };
        self.count_working(claim, |count, cost| *count -= cost);
        self.count_working(weighed, |count, cost| *count += cost);
        weighed
    }

    /// It is slower no more. There may be more under way now than should be, for
    /// a while.
    pub(super) fn resume(&mut self, claim: Claim) {
        self.count_resting(claim, |count, cost| *count -= cost);
        self.count_working(claim, |count, cost| *count += cost);
    }

    /// Someone waits no longer. Why they were not served, or nothing if it was
    /// their turn just now.
    pub(super) fn give_up(&mut self, tenant: Tenant, ticket: Ticket) -> Option<AdmissionError> {
        let standing = self.tenants.get_mut(&tenant)?;
        let place = standing.place_of(ticket)?;
        let claim = standing.waiting.remove(place)?.claim;
        let why = self.why(claim);
        self.forget_idle(tenant);
        Some(why)
    }

    /// What one that comes now would wait for, if those before it have waited for
    /// the same for so long already.
    pub(super) fn check_capacity(
        &self,
        claim: Claim,
        now: Duration,
        patience: Duration,
    ) -> Option<AdmissionError> {
        let of = |waiting: &Waiting| {
            let before = waiting.claim;
            if now.saturating_sub(waiting.since) < patience
                || before.tenant.rank > claim.tenant.rank
            {
                return None;
            }
            let why = self.why(before);
            let concerns = match why {
                AdmissionError::Share => before.tenant == claim.tenant,
                AdmissionError::Repository => before.repository == claim.repository,
                AdmissionError::Overloaded => true,
            };
            concerns.then_some(why)
        };
        let waiting = self.tenants.values().flat_map(|standing| &standing.waiting);
        waiting.filter_map(of).next()
    }

    fn standings(&self, rank: Rank) -> impl Iterator<Item = (&Tenant, &Standing)> {
        let of_rank = move |(tenant, _): &(&Tenant, &Standing)| tenant.rank == rank;
        self.tenants.iter().filter(of_rank)
    }

    /// Whose turn it is, and their place among their tenant's own.
    fn next(&self) -> Option<(Tenant, usize)> {
        let ranks = match self.people_in_a_row < PEOPLE_IN_A_ROW {
            true => [Rank::Person, Rank::Program],
            false => [Rank::Program, Rank::Person],
        };
        // Repositories that someone waits for, whom others must not overtake.
        let mut awaited = BTreeSet::new();
        for rank in ranks {
            let waits = |(_, standing): &(&Tenant, &Standing)| !standing.waiting.is_empty();
            let mut in_turn: Vec<_> = self.standings(rank).filter(waits).collect();
            in_turn.sort_by_key(|(_, standing)| (standing.working, standing.last_turn));
            for (tenant, standing) in in_turn {
                let is_free = |waiting: &Waiting| self.is_free(waiting.claim, &mut awaited);
                let first = standing.waiting.iter().position(is_free);
                let Some(place) = first else { continue };
                match self.obstacle(standing.waiting[place].claim) {
                    None => return Some((*tenant, place)),
                    Some(Obstacle::Share | Obstacle::Repository) => {}
                    Some(Obstacle::Programs) => break,
                    Some(Obstacle::Room) => return None,
                }
            }
        }
        None
    }

    fn begin(&mut self, tenant: Tenant, place: usize) -> Option<Ticket> {
        self.sequence += 1;
        let standing = self.tenants.get_mut(&tenant)?;
        let Waiting { ticket, claim, .. } = standing.waiting.remove(place)?;
        standing.last_turn = self.sequence;
        self.count_working(claim, |count, cost| *count += cost);
        let waits = |(_, standing): (&Tenant, &Standing)| !standing.waiting.is_empty();
        let is_ahead = tenant.rank == Rank::Person && self.standings(Rank::Program).any(waits);
        self.people_in_a_row = match is_ahead {
            true => self.people_in_a_row + 1,
            false => 0,
        };
        Some(ticket)
    }

    /// Whether a request need not wait for its repository. If it must, it is
    /// awaited by others too.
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

    fn has_room_on(&self, repository: RepositoryId, cost: Cost) -> bool {
        let working = self.repositories.get(&repository).copied();
        working.unwrap_or(0) + cost.0 <= self.limits.repository
    }

    fn obstacle(&self, claim: Claim) -> Option<Obstacle> {
        let (limits, cost) = (self.limits, claim.cost.0);
        let own = self.tenants.get(&claim.tenant).map_or(0, |s| s.working);
        let is_program = claim.tenant.rank == Rank::Program;
        let has_room = |repository| self.has_room_on(repository, claim.cost);
        if own + cost > limits.share {
            Some(Obstacle::Share)
        } else if !claim.repository.is_none_or(has_room) {
            Some(Obstacle::Repository)
        } else if is_program && self.programs + cost > limits.programs {
            Some(Obstacle::Programs)
        } else if self.working + cost > limits.working {
            Some(Obstacle::Room)
        } else {
            None
        }
    }

    /// What a request waits for; if for its turn alone, for the server.
    fn why(&self, claim: Claim) -> AdmissionError {
        self.obstacle(claim)
            .map_or(AdmissionError::Overloaded, AdmissionError::from)
    }

    fn count_working(&mut self, claim: Claim, count: impl Fn(&mut u32, u32)) {
        let cost = claim.cost.0;
        count(&mut self.working, cost);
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
        if let Some(standing) = self.tenants.get_mut(&claim.tenant) {
            count(&mut standing.working, cost);
        }
    }

    fn count_resting(&mut self, claim: Claim, count: impl Fn(&mut u32, u32)) {
        count(&mut self.resting, claim.cost.0);
        if let Some(standing) = self.tenants.get_mut(&claim.tenant) {
            count(&mut standing.resting, claim.cost.0);
        }
    }

    fn forget_idle(&mut self, tenant: Tenant) {
        if self.tenants.get(&tenant).is_some_and(Standing::is_idle) {
            self.tenants.remove(&tenant);
        }
    }
}

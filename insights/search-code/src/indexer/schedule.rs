//! The indexing state of each repository, and the order of indexing.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use domain::RepositoryKey;
use storage_node_api::DedupDomain;
use storage_node_api::Slot;

use crate::Coverage;
use crate::limits::{INDEXING_WAIT, MAX_RETRY_DELAY, MIN_RETRY_DELAY};

/// The reason for which a repository is queued, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Priority {
    /// It is indexed and has changed, so the work is probably small.
    Update,
    /// It is new, or among the few that somebody searches.
    Wanted,
    /// It is among many that somebody searches.
    Searched,
    Backlog,
}

/// The result of the last work on a repository.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Outcome {
    #[default]
    Unknown,
    Indexed {
        stamp: String,
        unsearched: u64,
        is_truncated: bool,
    },
    /// It does not fit.
    Omitted,
    Failed,
    /// It does not exist any more.
    Gone,
    /// Its domain is confined to other regions.
    Confined(DedupDomain),
}

#[derive(Debug, Default)]
struct Entry {
    slot: Option<Slot>,
    outcome: Outcome,
    /// Its place in the queue.
    queued: Option<(Priority, u64)>,
    is_active: bool,
    /// Whether a change was seen that a lagging replica may not have.
    has_changed: bool,
    /// The time before which it is not tried again, unless it is indexed.
    retry_at: Duration,
    failures: u32,
    /// When a search first waited for its current work.
    awaited_since: Option<Duration>,
}

impl Entry {
    fn is_pending(&self) -> bool {
        let is_busy = self.queued.is_some() || self.is_active;
        is_busy || matches!(self.outcome, Outcome::Unknown | Outcome::Failed)
    }

    fn is_omitted(&self) -> bool {
        matches!(
            self.outcome,
            Outcome::Omitted
                | Outcome::Indexed {
                    is_truncated: true,
                    ..
                }
        )
    }
}

/// The permission to work on a repository, until [`Schedule::finish`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) key: RepositoryKey,
    pub(super) has_changed: bool,
}

#[derive(Debug, Default)]
pub(super) struct Schedule {
    entries: HashMap<RepositoryKey, Entry>,
    queue: BTreeSet<(Priority, u64, RepositoryKey)>,
    last_number: u64,
    active: usize,
}

impl Schedule {
    /// Returns the domain of one of these repositories that only another region may index.
    pub(super) fn confined_domain(&self, keys: &[RepositoryKey]) -> Option<DedupDomain> {
        keys.iter()
            .find_map(|key| match self.entries.get(key)?.outcome {
                Outcome::Confined(domain) => Some(domain),
                _ => None,
            })
    }

    /// Queues a repository, or raises its priority.
    fn enqueue(&mut self, key: RepositoryKey, priority: Priority) {
        let entry = self.entries.entry(key).or_default();
        if let Some((old, number)) = entry.queued {
            if old <= priority {
                return;
            }
            self.queue.remove(&(old, number, key));
        }
        self.last_number += 1;
        entry.queued = Some((priority, self.last_number));
        self.queue.insert((priority, self.last_number, key));
    }

    fn enqueue_all(&mut self, mut is_chosen: impl FnMut(&mut Entry) -> bool) {
        let entries = self.entries.iter_mut();
        let keys = entries.filter_map(|(key, entry)| is_chosen(entry).then_some(*key));
        for key in Vec::from_iter(keys) {
            self.enqueue(key, Priority::Backlog);
        }
    }

    /// Records that a repository has changed.
    pub(super) fn changed(&mut self, key: RepositoryKey) {
        let entry = self.entries.entry(key).or_default();
        entry.has_changed = true;
        match &entry.outcome {
            // The stamp of a repository without a commit is empty.
            Outcome::Indexed { stamp, .. } if !stamp.is_empty() => {
                self.enqueue(key, Priority::Update)
            }
            Outcome::Omitted | Outcome::Failed => {}
            _ => self.enqueue(key, Priority::Wanted),
        }
    }

    /// Records a repository's current stamp, which is empty if it has no content.
    pub(super) fn observed(&mut self, key: RepositoryKey, current: &str) {
        let outcome = self.entries.get(&key).map(|entry| &entry.outcome);
        if !matches!(outcome, Some(Outcome::Indexed { stamp, .. }) if stamp == current) {
            self.changed(key);
        }
    }

    /// Queues the repositories of a slot, some of whose events were missed.
    pub(super) fn missed(&mut self, slot: Slot) {
        self.enqueue_all(|entry| {
            let is_affected = entry.slot.is_none_or(|own| own == slot);
            is_affected && (entry.is_active || matches!(entry.outcome, Outcome::Indexed { .. }))
        });
    }

    /// Queues the repositories that are new in a list of all, and those that it lacks.
    pub(super) fn listed(&mut self, all: &HashMap<RepositoryKey, Slot>, indexed: Vec<i64>) {
        let known = self.entries.keys().copied();
        let known = known.chain(indexed.into_iter().map(RepositoryKey));
        for key in Vec::from_iter(known.filter(|key| !all.contains_key(key))) {
            self.enqueue(key, Priority::Wanted);
        }
        for (key, slot) in all {
            if !self.entries.contains_key(key) {
                self.enqueue(*key, Priority::Backlog);
            }
            self.entries.entry(*key).or_default().slot = Some(*slot);
        }
    }

    /// Queues all repositories, because the index was lost.
    pub(super) fn reset(&mut self) {
        self.enqueue_all(|entry| {
            entry.outcome = Outcome::Unknown;
            true
        });
    }

    /// Queues the repositories whose delay is over: those that failed, and those that may fit now.
    pub(super) fn retry(&mut self, now: Duration) {
        self.enqueue_all(|entry| match entry.outcome {
            _ if entry.retry_at > now || entry.is_active => false,
            Outcome::Failed => true,
            Outcome::Omitted => entry.has_changed,
            _ => false,
        });
    }

    /// Puts the repositories of a search before those that nobody searches.
    pub(super) fn searched(&mut self, keys: &[RepositoryKey], priority: Priority) {
        for key in keys {
            if self.entries.get(key).is_none_or(|it| it.queued.is_some()) {
                self.enqueue(*key, priority);
            }
        }
    }

    /// Returns until when a search should wait for these repositories, if at all.
    pub(super) fn deadline(&mut self, keys: &[RepositoryKey], now: Duration) -> Option<Duration> {
        let deadlines = keys.iter().filter_map(|key| {
            let entry = self.entries.get_mut(key)?;
            let is_busy = entry.queued.is_some() || entry.is_active;
            is_busy.then(|| *entry.awaited_since.get_or_insert(now) + INDEXING_WAIT)
        });
        deadlines.max().filter(|deadline| *deadline > now)
    }

    pub(super) fn coverage(&self, keys: &[RepositoryKey]) -> Coverage {
        let mut coverage = Coverage {
            repositories: keys.len() as u64,
            ..Coverage::default()
        };
        for entry in keys.iter().map(|key| self.entries.get(key)) {
            match entry {
                Some(Entry {
                    outcome: Outcome::Confined(_),
                    ..
                }) => {
                    coverage.omitted_repositories += 1;
                    coverage.confined_repositories += 1;
                }
                Some(entry) if entry.is_omitted() => coverage.omitted_repositories += 1,
                Some(entry) if !entry.is_pending() => {}
                _ => coverage.pending_repositories += 1,
            }
            if let Some(Outcome::Indexed { unsearched, .. }) = entry.map(|it| &it.outcome) {
                coverage.unsearched_files += unsearched;
            }
        }
        coverage
    }

    /// Returns the numbers of all pending and of all omitted repositories.
    pub(super) fn totals(&self) -> (usize, usize) {
        let count = |is: fn(&Entry) -> bool| self.entries.values().filter(|it| is(it)).count();
        (count(Entry::is_pending), count(Entry::is_omitted))
    }

    /// Returns whether every repository was examined at least once.
    pub(super) fn has_caught_up(&self) -> bool {
        let mut entries = self.entries.values();
        entries.all(|entry| entry.outcome != Outcome::Unknown)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.queue.is_empty() && self.active == 0
    }

    /// Takes the most urgent repository that nobody works on, if it is at least so urgent.
    pub(super) fn next(&mut self, least: Priority) -> Option<Ticket> {
        let urgent = self.queue.iter().take_while(|it| it.0 <= least);
        let mut free = urgent.filter(|it| self.entries.get(&it.2).is_some_and(|it| !it.is_active));
        let place = *free.next()?;
        self.queue.remove(&place);
        let entry = self.entries.get_mut(&place.2)?;
        (entry.queued, entry.is_active) = (None, true);
        self.active += 1;
        Some(Ticket {
            key: place.2,
            has_changed: std::mem::take(&mut entry.has_changed),
        })
    }

    pub(super) fn finish(&mut self, ticket: Ticket, outcome: Outcome, now: Duration) {
        self.active -= 1;
        let entry = self.entries.entry(ticket.key).or_default();
        let has_freed_space = outcome == Outcome::Gone && entry.outcome != Outcome::Unknown;
        (entry.is_active, entry.awaited_since) = (false, None);
        match outcome {
            Outcome::Failed => {
                let delay = MIN_RETRY_DELAY.saturating_mul(1 << entry.failures.min(16));
                (entry.retry_at, entry.failures) =
                    (now + delay.min(MAX_RETRY_DELAY), entry.failures + 1);
                entry.has_changed |= ticket.has_changed;
            }
            Outcome::Omitted => entry.retry_at = now + MAX_RETRY_DELAY,
            _ => entry.failures = 0,
        }
        entry.outcome = outcome;
        if entry.outcome == Outcome::Gone && entry.queued.is_none() {
            self.entries.remove(&ticket.key);
        }
        if has_freed_space {
            for entry in self.entries.values_mut() {
                entry.has_changed |= entry.outcome == Outcome::Omitted;
            }
        }
    }
}

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use storage_node_api::collect::{Amount, CollectReport, Phase};
use storage_node_api::content::Session;
use storage_node_api::limits::LEASE_RENEWAL;
use storage_node_api::{DedupDomain, Generation};
use tokio::sync::Notify;

use super::metrics::Metrics;
use super::spared::Spared;
use super::sweep::Judged;
use crate::pace::Pace;
use crate::start::Config;
use crate::volumes::Compacted;

/// An ordered cycle needs some rate.
const LEAST_RATE: u64 = 1 << 20;

/// The longest that a hurried sweep waits for leases to be renewed.
const HURRIED_LEASE_WAIT: Duration = LEASE_RENEWAL.saturating_mul(4);

/// What everyone may see of the collector, and what is ordered of it.
#[derive(Debug)]
pub(crate) struct Collecting {
    interval: Option<Duration>,
    lease_wait: Duration,
    bytes_per_second: u64,
    metrics: Metrics,
    state: Mutex<State>,
    woken: Notify,
    pub(super) spared: Spared,
    /// Held while volumes are rewritten.
    pub(in crate::node) rewriting: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    report: CollectReport,
    /// Without pauses, until what is under way is done.
    hurries: bool,
    counts: bool,
    looked: bool,
    /// The generation of the last sweep that was begun.
    sweeps: Option<Generation>,
    /// When this node first led the cluster group or last began a cycle, on the monotonic clock.
    waiting_since: Option<Duration>,
    /// For each domain, the oldest generation whose lease was renewed since the last sweep began.
    leases: BTreeMap<DedupDomain, Generation>,
}

impl Collecting {
    pub(crate) fn new(config: &Config, metrics: Metrics) -> Self {
        let interval_seconds = config.collect_interval_seconds;
        Self {
            interval: (interval_seconds > 0).then(|| Duration::from_secs(interval_seconds)),
            lease_wait: Duration::from_secs(config.collect_wait_seconds),
            bytes_per_second: config.collect_bytes_per_second.max(LEAST_RATE),
            metrics,
            state: Mutex::default(),
            woken: Notify::new(),
            spared: Spared::default(),
            rewriting: tokio::sync::Mutex::default(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How often cycles begin by themselves.
    pub(super) fn interval(&self) -> Option<Duration> {
        self.interval
    }

    /// Returns the time since the first call, or since the last [`restart_wait`](Self::restart_wait).
    pub(super) fn waited(&self, now: Duration) -> Duration {
        let since = *self.lock().waiting_since.get_or_insert(now);
        now.saturating_sub(since)
    }

    /// Records that this node has begun a cycle.
    pub(super) fn restart_wait(&self, now: Duration) {
        self.lock().waiting_since = Some(now);
    }

    /// Records that an upload of this session is still in progress.
    pub(crate) fn renew_lease(&self, session: &Session) {
        let mut state = self.lock();
        let oldest = state.leases.entry(session.domain);
        let oldest = oldest.or_insert(session.generation);
        *oldest = session.generation.min(*oldest);
    }

    /// Returns the generation in which the oldest upload in progress of a domain began.
    pub(super) fn leased_since(&self, domain: DedupDomain) -> Option<Generation> {
        self.lock().leases.get(&domain).copied()
    }

    /// Returns how long after its start a sweep may drop unlisted chunks.
    pub(super) fn lease_wait(&self) -> Duration {
        let limit = match self.lock().hurries {
            true => Some(HURRIED_LEASE_WAIT),
            false => self.interval,
        };
        limit.map_or(self.lease_wait, |limit| limit.min(self.lease_wait))
    }

    pub(super) async fn woken(&self) {
        self.woken.notified().await;
    }

    /// What is under way goes without pauses.
    pub(super) fn hurry(&self) {
        self.lock().hurries = true;
        self.woken.notify_one();
    }

    /// A count is ordered.
    pub(super) fn count(&self) {
        self.lock().counts = true;
        self.woken.notify_one();
    }

    pub(super) fn is_count_ordered(&self) -> bool {
        self.lock().counts
    }

    /// How fast it goes at the moment.
    pub(in crate::node) fn pace(&self) -> Pace {
        let state = self.lock();
        if state.hurries || state.counts {
            return Pace::Fast;
        }
        Pace::Tranquil {
            bytes_per_second: self.bytes_per_second,
        }
    }

    /// The report, of a node that has this generation.
    pub(super) fn report(&self, generation: Generation) -> CollectReport {
        let mut state = self.lock();
        state.report.generation = generation;
        state.report.clone()
    }

    pub(super) fn started_in(&self) -> Option<Generation> {
        self.lock().report.started_in
    }

    pub(super) fn starts_in(&self, generation: Generation) {
        self.lock().report.started_in = Some(generation);
    }

    pub(super) fn swept(&self) -> Option<Generation> {
        self.lock().report.swept
    }

    /// Whether nothing was compacted yet since the start.
    pub(super) fn is_first_look(&self) -> bool {
        !std::mem::replace(&mut self.lock().looked, true)
    }

    pub(super) fn enter(&self, phase: Phase) {
        self.lock().report.phase = phase;
    }

    pub(super) fn idle(&self) {
        self.enter(Phase::Idle);
    }

    /// A sweep begins.
    pub(super) fn begins(&self, phase: Phase, generation: Generation) {
        let mut state = self.lock();
        state.report.phase = phase;
        if phase == Phase::Counts {
            state.report.droppable = Amount::default();
            return;
        }
        state.leases.clear();
        let again = state.sweeps.replace(generation) == Some(generation);
        let report = &mut state.report;
        report.looked_at = 0;
        for amount in [
            &mut report.live,
            &mut report.dead,
            &mut report.extra,
            &mut report.unconfirmed,
        ] {
            *amount = Amount::default();
        }
        if !again {
            report.dropped = Amount::default();
        }
    }

    /// Some chunks were held against the listings.
    pub(super) fn judged(&self, judged: &Judged) {
        let mut state = self.lock();
        let report = &mut state.report;
        if report.phase == Phase::Counts {
            add(&mut report.droppable, judged.dead);
            return;
        }
        report.looked_at += judged.looked_at;
        add(&mut report.live, judged.live);
        add(&mut report.dead, judged.dead);
        add(&mut report.extra, judged.extra);
        add(&mut report.unconfirmed, judged.unconfirmed);
    }

    pub(super) fn dropped(&self, dropped: Amount) {
        add(&mut self.lock().report.dropped, dropped);
    }

    pub(super) fn listed(&self, chunks: u64) {
        self.metrics.listed.inc_by(chunks);
    }

    pub(super) fn compacted(&self, compacted: &Compacted) {
        let mut state = self.lock();
        let report = &mut state.report;
        report.volumes += compacted.volumes;
        let back = compacted.freed_bytes.saturating_sub(compacted.moved_bytes);
        report.given_back += back;
        self.metrics.given_back.inc_by(back);
    }

    /// The count that was ordered is done.
    pub(super) fn counted(&self) {
        let mut state = self.lock();
        state.counts = false;
        state.report.counts += 1;
    }

    /// The sweep of a generation and what follows from it is done.
    pub(super) fn swept_all(&self, generation: Generation) {
        let mut state = self.lock();
        state.hurries = false;
        state.looked = true;
        state.report.swept = Some(generation);
        self.metrics.show(&state.report);
    }
}

fn add(sum: &mut Amount, more: Amount) {
    sum.chunks += more.chunks;
    sum.bytes += more.bytes;
}

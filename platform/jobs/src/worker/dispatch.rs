//! Chooses the next jobs: tenants take turns by their usage, and within a tenant the names take turns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use platform_db::read_only::Windows;
use platform_db::{DbError, Watch, sql};
use platform_resources::TenantId;
use runtime::Timestamp;
use tokio_util::sync::CancellationToken;

use super::{Candidate, Worker, standby};
use crate::limits::{
    BULK_WORKERS, COUNT_INTERVAL, ERROR_PAUSE, HEAD_START, POLL_INTERVAL, SHUTDOWN_TIMEOUT,
    SPARE_CANDIDATES, TENANT_PAGES, TENANT_SEARCH_INTERVAL,
};
use crate::{JobId, Lane, TOPIC};

/// A job that has been started.
struct Active {
    job: Candidate,
    lane: Lane,
}

/// The state of the loop that starts jobs.
struct Dispatcher<'a> {
    worker: &'a Worker,
    names: Vec<&'a String>,
    watch: Watch,
    windows: tokio::sync::watch::Receiver<Arc<Windows>>,
    active: BTreeMap<JobId, Active>,
    /// The count of this process's notifications at the last wake-up.
    own_notifications: u64,
    /// The names that have had their turn, until no other name has a due job.
    served: BTreeSet<String>,
    /// Nothing can start before this time unless the topic is notified.
    next_poll: Option<Timestamp>,
    /// The tenant after which the next search for other tenants begins, among other jobs and among urgent ones.
    cursors: [i64; 2],
    /// The time of the last search that found only one tenant.
    searched: Option<Timestamp>,
}

impl Worker {
    pub(super) async fn dispatch(&self, shutdown: &CancellationToken) {
        let names = self.job_names();
        if names.is_empty() {
            return;
        }
        let mut running = FuturesUnordered::new();
        let mut dispatcher = Dispatcher {
            worker: self,
            names,
            watch: self.db.watch(TOPIC),
            windows: self.db.watch_windows(),
            active: BTreeMap::new(),
            own_notifications: 0,
            served: BTreeSet::new(),
            next_poll: None,
            cursors: [i64::MIN; 2],
            searched: None,
        };
        loop {
            tokio::select! {
                biased;
                () = shutdown.cancelled() => break,
                Some(id) = running.next() => {
                    dispatcher.active.remove(&id);
                    // The outcome may have queued the job again.
                    dispatcher.next_poll = None;
                }
                jobs = dispatcher.next() => {
                    running.extend(jobs.into_iter().map(|job| self.attempt_or_pause(job, shutdown)));
                }
            }
        }
        tokio::select! {
            _ = running.count() => {}
            () = self.sleep(SHUTDOWN_TIMEOUT) => {}
        }
    }

    pub(super) fn is_urgent(&self, name: &str) -> bool {
        matches!(
            self.registry.handlers[name].lane,
            Lane::Urgent | Lane::Events
        )
    }
}

impl Dispatcher<'_> {
    /// Waits until some jobs can start, and marks them as active.
    async fn next(&mut self) -> Vec<Candidate> {
        let worker = self.worker;
        loop {
            if let Some(time) = self.next_poll.take() {
                self.wait_until(time).await;
            }
            let mut names = self.names.clone();
            if !worker.holds_confined_content() {
                names.retain(|name| {
                    !worker.is_left_to_home(worker.registry.handlers[*name].is_scan)
                });
            }
            if names.is_empty() {
                worker.sleep(standby::CHECK_INTERVAL).await;
                continue;
            }
            match self.read_due(names).await.map(|due| self.choose(due)) {
                Ok(jobs) if jobs.is_empty() => {
                    // The other names of a full lane have not had their turn yet.
                    let mut served = std::mem::take(&mut self.served);
                    served.retain(|name| self.busy(name, None) >= self.capacity(name));
                    self.served = served;
                }
                Ok(jobs) => return jobs,
                Err(error) => {
                    tracing::warn!(%error, "cannot read the job queue, retrying");
                    worker.sleep(ERROR_PAUSE).await;
                }
            }
        }
    }

    /// Waits for a time or for new jobs. The process that enqueued them goes first: it has their data in its caches, and
    /// a lost claim costs a commit.
    async fn wait_until(&mut self, time: Timestamp) {
        let worker = self.worker;
        let is_notified = tokio::select! {
            biased;
            is_notified = self.watch.wait(time.since(worker.db.now()).min(POLL_INTERVAL)) => is_notified,
            // The end of a read-only window frees its jobs.
            _ = self.windows.changed() => false,
        };
        if is_notified {
            let own = worker.db.own_notifications(TOPIC);
            if std::mem::replace(&mut self.own_notifications, own) == own
                && worker.has_competitor.load(Ordering::Relaxed)
            {
                worker.sleep(HEAD_START).await;
            }
        }
    }

    /// Adds urgent jobs to a page that has none, because other jobs may have filled it.
    async fn add_urgent(
        &self,
        jobs: &mut Vec<Candidate>,
        names: &[&String],
    ) -> Result<(), DbError> {
        let is_urgent = |name: &String| self.worker.is_urgent(name);
        let urgent = Vec::from_iter(
            names
                .iter()
                .copied()
                .filter(|it| is_urgent(it) && self.busy(it, None) < self.capacity(it)),
        );
        if !urgent.is_empty() && !jobs.iter().any(|it| is_urgent(&it.name)) {
            let found = self.worker.candidates(urgent, self.page_size()).await?;
            let now = self.worker.db.now();
            jobs.extend(
                found
                    .into_iter()
                    .filter(|it| it.run_at <= now && !self.active.contains_key(&it.id)),
            );
        }
        Ok(())
    }

    /// Reads the oldest due jobs of the lanes with a free worker. If that may hide some, it adds other tenants' jobs.
    async fn read_due(&mut self, mut names: Vec<&String>) -> Result<Vec<Candidate>, DbError> {
        let (db, limit) = (&self.worker.db, self.page_size());
        names.retain(|name| self.busy(name, None) <= self.capacity(name));
        let mut open = names.clone();
        open.retain(|name| self.busy(name, None) < self.capacity(name));
        let has_full_lane = open.len() < names.len();
        let skips_names = open.iter().any(|name| self.served.contains(*name));
        open.retain(|name| !self.served.contains(*name));
        let mut jobs = match open.is_empty() {
            true => Vec::new(),
            false => self.worker.candidates(open, limit).await?,
        };
        let (now, is_cut_off) = (db.now(), jobs.len() == limit);
        jobs.retain(|job| !self.active.contains_key(&job.id));
        let later = jobs.iter().map(|job| job.run_at).find(|at| *at > now);
        jobs.retain(|job| job.run_at <= now);
        let has_seen_all = !skips_names && (later.is_some() || !is_cut_off);
        if !has_seen_all && !jobs.is_empty() {
            self.add_urgent(&mut jobs, &names).await?;
        }
        let mut pause = POLL_INTERVAL;
        if has_full_lane || !has_seen_all && !jobs.is_empty() {
            pause = TENANT_SEARCH_INTERVAL;
            if self
                .searched
                .is_none_or(|it| now < it || now.since(it) >= TENANT_SEARCH_INTERVAL)
            {
                // A tenant's other jobs must not hide its urgent ones.
                let mut found = self.search_tenants(&names, false).await?;
                found.extend(self.search_tenants(&names, true).await?);
                let queue = |job: &Candidate| (job.tenant, self.worker.is_urgent(&job.name));
                self.searched = found
                    .iter()
                    .all(|it| it.tenant == found[0].tenant)
                    .then_some(now);
                found.retain(|it| {
                    !self.active.contains_key(&it.id)
                        && jobs.iter().all(|job| queue(job) != queue(it))
                });
                jobs.append(&mut found);
                pause = COUNT_INTERVAL;
            }
        }
        let latest = now.plus(pause);
        self.next_poll = has_seen_all.then(|| later.map_or(latest, |it| it.min(latest)));
        Ok(jobs)
    }

    /// Reads the oldest due jobs of the next few tenants. Each page skips the rest of its last tenant's backlog.
    async fn search_tenants(
        &mut self,
        names: &[&String],
        is_urgent: bool,
    ) -> Result<Vec<Candidate>, DbError> {
        let names = &Vec::from_iter(
            names
                .iter()
                .copied()
                .filter(|it| self.worker.is_urgent(it) == is_urgent),
        );
        if names.is_empty() {
            return Ok(Vec::new());
        }
        let (db, limit, mut jobs, mut cursor) = (
            &self.worker.db,
            self.page_size(),
            Vec::new(),
            self.cursors[usize::from(is_urgent)],
        );
        for _ in 0..TENANT_PAGES {
            // `+ 0` keeps the planner on the index by tenant.
            let filter = "AND tenant > $1 AND run_at + 0 <= $2 ORDER BY tenant, run_at LIMIT $3";
            let select = self
                .worker
                .select_jobs(names)
                .push(sql!(filter, cursor, db.now(), limit))
                .build();
            let page: Vec<Candidate> = db.fetch_all(select).await?;
            cursor = page.get(limit - 1).map_or(i64::MIN, |it| it.tenant);
            jobs.extend(page);
            if cursor == i64::MIN {
                break;
            }
        }
        self.cursors[usize::from(is_urgent)] = cursor;
        Ok(jobs)
    }

    /// Takes the jobs that have a worker: first of the tenant with the fewest workers, then with the least usage.
    fn choose(&mut self, mut due: Vec<Candidate>) -> Vec<Candidate> {
        let usage = |job: &Candidate| {
            (
                job.tenant,
                self.worker.scheduler.recent_time(TenantId(job.tenant)),
            )
        };
        let usage = BTreeMap::from_iter(due.iter().map(usage));
        let mut chosen = Vec::new();
        loop {
            let ranked = due.iter().enumerate().filter_map(|(index, job)| {
                let own = self.busy(&job.name, Some(job.tenant));
                let has_worker =
                    self.busy(&job.name, None) < self.capacity(&job.name) + usize::from(own == 0);
                has_worker.then(|| (own, usage[&job.tenant], job.run_at, index))
            });
            let Some((.., index)) = ranked.min() else {
                break;
            };
            let job = due.remove(index);
            let lane = self.worker.registry.handlers[&job.name].lane;
            chosen.push(job.clone());
            self.active.insert(job.id, Active { job, lane });
        }
        if !chosen.is_empty() && !due.is_empty() {
            self.next_poll = None;
        }
        if self.next_poll.is_none() {
            self.served
                .extend(chosen.iter().map(|job| job.name.clone()));
        }
        chosen
    }

    /// Returns the number of jobs to read at once. Active jobs appear as due until their claims are committed.
    fn page_size(&self) -> usize {
        self.worker
            .concurrency
            .saturating_mul(2)
            .saturating_add(self.active.len() + SPARE_CANDIDATES)
    }

    /// Counts the busy workers of a name's lane, or only those of one tenant.
    fn busy(&self, name: &str, tenant: Option<i64>) -> usize {
        let lane = self.worker.registry.handlers[name].lane;
        let counts = |it: &&Active| {
            it.lane == lane
                && (!matches!(lane, Lane::Own(_)) || it.job.name == name)
                && tenant.is_none_or(|tenant| it.job.tenant == tenant)
        };
        self.active.values().filter(counts).count()
    }

    fn capacity(&self, name: &str) -> usize {
        match self.worker.registry.handlers[name].lane {
            Lane::Ordinary | Lane::Urgent | Lane::Events => self.worker.concurrency,
            Lane::Bulk => BULK_WORKERS.min(self.worker.concurrency),
            Lane::Own(workers) => workers,
        }
    }
}

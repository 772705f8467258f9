//! Chooses the next jobs: tenants take turns by their usage, and within a tenant the names take turns.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use platform_db::{DbError, Watch, sql};
use platform_resources::TenantId;
use runtime::Timestamp;
use tokio_util::sync::CancellationToken;

use super::{Candidate, Worker, standby};
use crate::limits::{
    BULK_WORKERS, COUNT_INTERVAL, ERROR_PAUSE, POLL_INTERVAL, SHUTDOWN_TIMEOUT, TENANT_PAGES,
    TENANT_SEARCH_INTERVAL,
};
use crate::{JobId, Lane, TOPIC};

/// The state of the loop for the urgent lane, or of that for all other lanes.
struct Dispatcher<'a> {
    worker: &'a Worker,
    names: Vec<&'a String>,
    watch: Watch,
    active: BTreeMap<JobId, (Lane, Candidate)>,
    /// The names that have had their turn, until no other name has a due job.
    served: BTreeSet<String>,
    /// Nothing can start before this time unless the topic is notified.
    next_poll: Option<Timestamp>,
    /// The tenant after which the next search for other tenants begins.
    cursor: i64,
    /// The time of the last search that found only one tenant.
    searched: Option<Timestamp>,
}

impl Worker {
    pub(super) async fn dispatch(&self, is_urgent: bool, shutdown: &CancellationToken) {
        let mut names = self.job_names();
        names.retain(|it| (self.registry.handlers[*it].lane == Lane::Urgent) == is_urgent);
        if names.is_empty() {
            return;
        }
        let mut running = FuturesUnordered::new();
        let mut dispatcher = Dispatcher {
            worker: self,
            names,
            watch: self.db.watch(TOPIC),
            active: BTreeMap::new(),
            served: BTreeSet::new(),
            next_poll: None,
            cursor: i64::MIN,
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
}

impl Dispatcher<'_> {
    /// Waits until some jobs can start, and marks them as active.
    async fn next(&mut self) -> Vec<Candidate> {
        let worker = self.worker;
        loop {
            if let Some(time) = self.next_poll.take() {
                self.watch
                    .wait(time.since(worker.db.now()).min(POLL_INTERVAL))
                    .await;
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
                    served.retain(|name| self.in_lane(name).count() >= self.capacity(name));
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

    /// Reads the oldest due jobs of the lanes with a free worker. If that may hide some, it adds other tenants' jobs.
    async fn read_due(&mut self, mut names: Vec<&String>) -> Result<Vec<Candidate>, DbError> {
        let (db, limit) = (&self.worker.db, self.page_size());
        names.retain(|name| self.in_lane(name).count() <= self.capacity(name));
        let mut open = names.clone();
        open.retain(|name| self.in_lane(name).count() < self.capacity(name));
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
        let mut pause = POLL_INTERVAL;
        if has_full_lane || !has_seen_all && !jobs.is_empty() {
            pause = TENANT_SEARCH_INTERVAL;
            if self
                .searched
                .is_none_or(|it| now < it || now.since(it) >= TENANT_SEARCH_INTERVAL)
            {
                let mut found = self.search_tenants(&names).await?;
                self.searched = found
                    .iter()
                    .all(|it| it.tenant == found[0].tenant)
                    .then_some(now);
                found.retain(|it| {
                    !self.active.contains_key(&it.id)
                        && jobs.iter().all(|job| job.tenant != it.tenant)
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
    async fn search_tenants(&mut self, names: &[&String]) -> Result<Vec<Candidate>, DbError> {
        let (db, limit, mut jobs, mut cursor) =
            (&self.worker.db, self.page_size(), Vec::new(), self.cursor);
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
        self.cursor = cursor;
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
                let own = self
                    .in_lane(&job.name)
                    .filter(|it| it.tenant == job.tenant)
                    .count();
                let has_worker = self.in_lane(&job.name).count()
                    < self.capacity(&job.name) + usize::from(own == 0);
                has_worker.then(|| (own, usage[&job.tenant], job.run_at, index))
            });
            let Some((.., index)) = ranked.min() else {
                break;
            };
            let job = due.remove(index);
            self.active.insert(
                job.id,
                (self.worker.registry.handlers[&job.name].lane, job.clone()),
            );
            chosen.push(job);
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
            .saturating_add(self.active.len())
    }

    /// Returns the active jobs that share their workers with a name.
    fn in_lane(&self, name: &str) -> impl Iterator<Item = &Candidate> {
        let lane = self.worker.registry.handlers[name].lane;
        let shares = move |it: &&(Lane, Candidate)| {
            it.0 == lane && (!matches!(lane, Lane::Own(_)) || it.1.name == name)
        };
        self.active.values().filter(shares).map(|it| &it.1)
    }

    fn capacity(&self, name: &str) -> usize {
        match self.worker.registry.handlers[name].lane {
            Lane::Ordinary | Lane::Urgent => self.worker.concurrency,
            Lane::Bulk => BULK_WORKERS.min(self.worker.concurrency),
            Lane::Own(workers) => workers,
        }
    }
}

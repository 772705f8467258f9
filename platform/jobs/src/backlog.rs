//! The backlog: the number of due jobs and undelivered events, by which frontends hold back the requests that add more.
//!
//! It counts only jobs that requests can add without bound and that a free worker would finish. So it
//! leaves out jobs that wait for a later time or a retry, scans, jobs that wait for another server,
//! jobs that no handler here knows, and jobs with a deduplication key, of which each subject has one.

use std::sync::Arc;

use platform_db::{Db, DbError, ReadPoint, SqlBuilder, sql};
use platform_resources::TenantId;
use tokio::sync::{Mutex, watch};

use crate::limits::HEAVY_REQUESTERS;

/// The latest count of the cluster's backlog, and its limit. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Backlog(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    limit: u64,
    /// The number of jobs by the tenant that enqueued them.
    counts: watch::Sender<Vec<(i64, u64)>>,
    /// Keeps an earlier count from replacing a later one.
    counting: Mutex<()>,
}

impl Backlog {
    /// Creates an empty backlog that is full at `limit` jobs, or never if that is 0.
    pub fn new(limit: u64) -> Self {
        Self(Arc::new(Shared {
            limit,
            ..Shared::default()
        }))
    }

    /// Returns the limit; 0 if there is none.
    pub fn limit(&self) -> u64 {
        self.0.limit
    }

    /// Returns whether the backlog is full for a client that enqueues jobs as one of `requesters`.
    pub fn is_full(&self, requesters: &[TenantId]) -> bool {
        self.holds_back(&self.0.counts.borrow(), requesters)
    }

    /// Waits until the backlog is not full for a client.
    #[boxed::future]
    pub async fn wait_for_room(&self, requesters: &[TenantId]) {
        let mut counts = self.0.counts.subscribe();
        // Cannot fail: `self` holds the sender.
        drop(
            counts
                .wait_for(|counts| !self.holds_back(counts, requesters))
                .await,
        );
    }

    /// At the limit, it holds back the tenants with at least half the average number of jobs. Those with fewer can add
    /// only so many, and no client pays for the backlog of another or of the site.
    fn holds_back(&self, counts: &[(i64, u64)], requesters: &[TenantId]) -> bool {
        let (limit, total) = (self.0.limit, counts.iter().map(|it| it.1).sum::<u64>());
        let own = counts
            .iter()
            .filter(|it| requesters.contains(&TenantId(it.0)));
        let own: u64 = own.map(|it| it.1).sum();
        limit > 0 && total >= limit && own * 2 * counts.len() as u64 >= total
    }

    /// Counts the backlog among the events and the jobs with these names. Returns the sum, up to twice the limit.
    pub(crate) async fn count(&self, db: &Db, names: Vec<&String>) -> Result<u64, DbError> {
        let (_counting, most) = (self.0.counting.lock().await, self.0.limit.saturating_mul(2));
        let mut heavy: Vec<(i64, u64)> = Vec::new();
        let mut counts = loop {
            let mut select = SqlBuilder::new(sql!(
                "SELECT requester, count(*) FROM (SELECT requester FROM (SELECT requester FROM jobs"
            ));
            select.push_in("WHERE name", &names).push(sql!(
                "AND run_at <= $1 AND attempts = 0 AND dedup_key IS NULL UNION ALL SELECT requester FROM events \
                 WHERE position <= 0 AND payload <> '') AS waiting WHERE 1 = 1",
                db.now()
            ));
            for (requester, _) in &heavy {
                select.push(sql!("AND requester <> $1", requester));
            }
            select.push(sql!("LIMIT $1) AS due GROUP BY requester", most));
            let counts: Vec<(i64, u64)> = db.at(ReadPoint::Stale).fetch_all(select.build()).await?;
            // A requester that fills most of a count that was cut off may hide another.
            let is_cut = counts.iter().map(|it| it.1).sum::<u64>() == most;
            match counts.iter().find(|it| it.1 >= self.0.limit) {
                Some(found) if is_cut && heavy.len() < HEAVY_REQUESTERS => heavy.push(*found),
                _ => break counts,
            }
        };
        counts.append(&mut heavy);
        let count = most.min(counts.iter().map(|it| it.1).sum());
        self.0.counts.send_replace(counts);
        Ok(count)
    }
}

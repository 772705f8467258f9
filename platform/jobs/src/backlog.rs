//! The backlog: the number of due jobs, by which frontends hold back the requests that add more.
//!
//! It counts only jobs that requests can add without bound and that a free worker would finish. So it
//! leaves out jobs that wait for a later time or a retry, scans, jobs that wait for another server,
//! jobs that no handler here knows, and jobs with a deduplication key, of which each subject has one.

use std::sync::Arc;

use platform_db::{Db, DbError, ReadPoint, SqlBuilder, sql};
use tokio::sync::{Mutex, watch};

/// The latest count of the cluster's backlog, and its limit. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Backlog(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    limit: u64,
    count: watch::Sender<u64>,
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

    /// Returns whether the latest count has reached the limit.
    pub fn is_full(&self) -> bool {
        self.reaches_limit(*self.0.count.borrow())
    }

    /// Waits until the backlog is not full.
    #[boxed::future]
    pub async fn wait_for_room(&self) {
        let mut counts = self.0.count.subscribe();
        // Cannot fail: `self` holds the sender.
        drop(counts.wait_for(|count| !self.reaches_limit(*count)).await);
    }

    fn reaches_limit(&self, count: u64) -> bool {
        self.0.limit > 0 && count >= self.0.limit
    }

    /// Counts the backlog among the jobs with these names, up to the limit.
    pub(crate) async fn count(&self, db: &Db, names: Vec<&String>) -> Result<u64, DbError> {
        let _counting = self.0.counting.lock().await;
        let select = SqlBuilder::new(sql!("SELECT count(*) FROM (SELECT run_at FROM jobs"))
            .push_in("WHERE name", names)
            .push(sql!(
                "AND run_at <= $1 AND attempts = 0 AND dedup_key IS NULL LIMIT $2) AS due",
                db.now(),
                self.0.limit
            ))
            .build();
        let count: u64 = db.at(ReadPoint::Stale).fetch_one(select).await?;
        self.0.count.send_replace(count);
        Ok(count)
    }
}

//! Limiting how often purges make the storage nodes erase.
//!
//! An erasure costs every node a garbage collection and a compaction of its databases, whatever was purged. A node serves
//! all waiting requests with one round, so purges beyond the limit only have to begin their erasures together.

use std::time::Duration;

use platform_db::{Batch, Db, DbError, sql};
use runtime::Timestamp;

use crate::limits::{ERASURE_INTERVAL, ERASURE_WINDOW, PROMPT_ERASURES};

/// Returns the time at which a further erasure may begin, and adds the statements that record it.
pub(super) async fn schedule(db: &Db, batch: &mut Batch) -> Result<Timestamp, DbError> {
    let now = db.now();
    let expired = Timestamp(now.0.saturating_sub(ERASURE_WINDOW.as_secs() * 1000));
    let select = "SELECT started FROM content_purge_erasures WHERE started > $1 ORDER BY started DESC LIMIT $2";
    let recent: Vec<Timestamp> = db.fetch_all(sql!(select, expired, PROMPT_ERASURES)).await?;
    let start = match recent.first() {
        // The time is also the erasure's key. A key of its own is never served by a round that has already begun.
        Some(last) if *last > now => last.plus(Duration::from_millis(1)),
        Some(last) if recent.len() == PROMPT_ERASURES => last.plus(ERASURE_INTERVAL).max(now),
        _ => now,
    };
    let insert = "INSERT INTO content_purge_erasures (started) VALUES ($1) ON CONFLICT DO NOTHING";
    let expire = "DELETE FROM content_purge_erasures WHERE started <= $1";
    batch.push(sql!(insert, start));
    batch.push(sql!(expire, expired));
    Ok(start)
}

//! Changes: entries of the event log that each process follows by itself, such as for a local index.
//!
//! A change only names its subject, whose present state the follower reads. Commits can become visible in any order,
//! so the router numbers changes after their commit. Those of one pass share a position.
//!
//! A position is a time with random low bits. A follower's position therefore also tells whether it has followed this
//! database, and not another one or a state that a restore has undone.

use std::time::Duration;

use platform_db::{Batch, Db, DbError, Guard, SqlBuilder, Statement, Watch, sql};

use super::PUBLISHED;
use crate::limits::{CHANGE_LIFETIME, CHANGES_PER_POSITION, KEPT_CHANGES, TRUNCATE_INTERVAL};

/// The topic that wakes followers.
const NUMBERED: &str = "changes";

/// The positions within one millisecond.
const POSITIONS_PER_MILLI: u64 = 1024;

/// The most rows of one read. It exceeds those of one position.
const PAGE: usize = 2 * CHANGES_PER_POSITION;

const INSERT: &str = "INSERT INTO events (id, name, ordinal, subject)";

/// A kind of change, by its stored name.
#[derive(Clone, Copy, Debug)]
pub struct ChangeKind(pub &'static str);

/// The changes between two positions.
#[derive(Debug)]
pub struct Changes {
    /// Their subjects, sorted and without repeats.
    pub subjects: Vec<String>,
    /// The position from which to read on.
    pub position: i64,
    /// Whether the log ended there.
    pub is_last: bool,
}

impl ChangeKind {
    /// Adds a statement that records a change of each of up to 400 subjects.
    pub fn record(self, db: &Db, batch: &mut Batch, subjects: impl IntoIterator<Item = String>) {
        let mut insert = SqlBuilder::new(sql!(INSERT));
        let mut separator = "VALUES";
        for subject in subjects {
            let row = format!("{separator} ($1, $2, $3, $4)");
            insert.push(sql!(row, db.new_id(), self.0, db.now(), subject));
            separator = ",";
        }
        if separator == "," {
            batch.push(insert.build());
            batch.notify(PUBLISHED);
        }
    }

    /// Adds a statement that records a change for each distinct `id` of a query. The subject is the prefix and the id.
    pub fn record_selected(self, db: &Db, batch: &mut Batch, prefix: &str, ids: Statement) {
        let select = format!(
            "{INSERT} SELECT ($1 + changed.id) % 9007199254740992, $2, $3, $4 || CAST(changed.id AS TEXT) FROM"
        );
        let mut insert = SqlBuilder::new(sql!(select, db.new_id(), self.0, db.now(), prefix));
        batch.push(insert.push_subquery(ids).push(sql!("AS changed")).build());
        batch.notify(PUBLISHED);
    }

    /// Returns a watch that new positions wake.
    pub fn watch(self, db: &Db) -> Watch {
        db.watch(NUMBERED)
    }

    /// Returns the position of the newest change of any kind, or 0.
    #[boxed::future]
    pub async fn end(self, db: &Db) -> Result<i64, DbError> {
        let select = "SELECT coalesce(max(position), 0) FROM events WHERE position > 0";
        db.fetch_one(sql!(select)).await
    }

    /// Reads the next changes after a position. Returns `None` if the log lacks that position: the follower must then
    /// note the [end](Self::end), and read everything again.
    #[boxed::future]
    pub async fn after(self, db: &Db, position: i64) -> Result<Option<Changes>, DbError> {
        const SELECT: &str = "SELECT position, subject FROM (SELECT position, '' AS subject FROM events \
            WHERE position = $1 AND position > 0 LIMIT 1) AS own UNION ALL SELECT position, subject FROM \
            (SELECT position, CASE name WHEN $2 THEN subject ELSE '' END AS subject FROM events \
            WHERE position > $1 ORDER BY position LIMIT $3) AS later";
        let mut rows: Vec<(i64, String)> =
            db.fetch_all(sql!(SELECT, position, self.0, PAGE)).await?;
        rows.sort_unstable();
        if rows.first().map_or(0, |it| it.0) != position {
            return Ok(None);
        }
        let is_last = rows.len() <= PAGE;
        if let Some(cut) = rows.last().map(|it| it.0).filter(|_| !is_last) {
            rows.retain(|it| it.0 < cut);
        }
        let position = rows.last().map_or(position, |it| it.0);
        let mut subjects = Vec::from_iter(rows.into_iter().map(|it| it.1));
        subjects.retain(|it| !it.is_empty());
        subjects.sort_unstable();
        subjects.dedup();
        Ok(Some(Changes {
            subjects,
            position,
            is_last,
        }))
    }

    /// Returns the subjects of up to `limit` changes that have no position yet. A follower that must see every
    /// acknowledged write reads them before it calls [`Self::after`].
    #[boxed::future]
    pub async fn unnumbered(self, db: &Db, limit: usize) -> Result<Vec<String>, DbError> {
        let select =
            "SELECT DISTINCT subject FROM events WHERE position = 0 AND name = $1 LIMIT $2";
        db.fetch_all(sql!(select, self.0, limit)).await
    }
}

fn position_at(db: &Db, age: Duration) -> u64 {
    let millis = db.now().millis().saturating_sub(age.as_secs() * 1000);
    millis * POSITIONS_PER_MILLI
}

fn new_position(db: &Db) -> u64 {
    position_at(db, Duration::ZERO) + 1 + db.runtime().random.u64() % POSITIONS_PER_MILLI
}

/// Returns the statement that gives an empty log a first position, by which followers recognise it.
pub(crate) fn start(db: &Db) -> Statement {
    let insert = "INSERT INTO events (id, position, name, ordinal, subject) SELECT $1, $2, 'start', 0, '' \
                  WHERE NOT EXISTS (SELECT 1 FROM events e WHERE e.position > 0)";
    sql!(insert, db.new_id(), new_position(db))
}

/// Returns a batch that gives some changes the next position, and fails if any has one.
pub(super) fn number(db: &Db, ids: &[i64]) -> Batch {
    let mut batch = Batch::new();
    if !ids.is_empty() {
        // Both of two such batches read the last position, so they cannot commit in the other order.
        let update = "UPDATE events SET position = (SELECT CASE WHEN max(e.position) >= $1 THEN max(e.position) + 1 \
                      ELSE $1 END FROM events e WHERE e.position > 0) WHERE position + 0 = 0";
        let update = SqlBuilder::new(sql!(update, new_position(db)))
            .push_in("AND id", ids)
            .build();
        batch.push(update.guarded(Guard::Rows(ids.len() as u64)));
        batch.notify(NUMBERED);
    }
    batch
}

/// Deletes old changes at intervals, forever.
pub(crate) async fn keep_trimmed(db: &Db) {
    loop {
        db.runtime().clock.sleep(TRUNCATE_INTERVAL).await;
        if let Err(error) = trim(db).await {
            tracing::warn!(%error, "cannot trim the event log");
        }
    }
}

async fn trim(db: &Db) -> Result<(), DbError> {
    const NUMBERED_ROWS: &str = "FROM events WHERE position > 0";
    let oldest_kept =
        format!("SELECT position {NUMBERED_ROWS} ORDER BY position DESC LIMIT 1 OFFSET $1");
    let oldest_kept: Option<u64> = db.fetch_optional(sql!(oldest_kept, KEPT_CHANGES)).await?;
    let Some(end) = oldest_kept.map(|it| it.min(position_at(db, CHANGE_LIFETIME))) else {
        return Ok(());
    };
    let old = format!("SELECT id {NUMBERED_ROWS} AND position < $1 ORDER BY position LIMIT $2");
    while db
        .fetch_optional::<i64>(sql!(&old, end, 1))
        .await?
        .is_some()
    {
        let delete = format!("DELETE FROM events WHERE id IN ({old})");
        db.execute(sql!(delete, end, PAGE)).await?;
    }
    Ok(())
}

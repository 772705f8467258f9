//! What the exports of one part have carried.
//!
//! Each item has a row with its revision and the export that first saw that revision. So any earlier export can be
//! continued, and one that broke off or got lost leaves no gap. Only the latest export of a series writes these rows.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use domain::AccountId;
use platform_db::{Db, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::error::{Error, Result};
use crate::limits::ITEMS_PER_SCAN;
use crate::module::Lifecycle;

/// One export of a series.
#[derive(Clone, Copy)]
pub(super) struct Series {
    pub(super) id: i64,
    export: Timestamp,
    /// The export that it continues; 0 if it is whole.
    pub(super) since: Timestamp,
}

/// An item that an export carries.
pub(super) struct Due {
    pub(super) key: String,
    pub(super) bytes: u64,
    /// Its revision, unless an earlier export has seen that.
    new_revision: Option<String>,
}

impl Series {
    /// Starts an export of a remote, or of the site's data with a name. It continues the export `since`, or the last
    /// finished one if that is earlier.
    pub(super) async fn start(
        db: &Db,
        (owner, remote, name): (AccountId, i64, &str),
        export: Timestamp,
        since: Timestamp,
    ) -> Result<Self> {
        let upsert = "INSERT INTO registry_export_series (id, owner_id, remote_id, name, started, finished) \
             VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT (owner_id, remote_id, name) \
             DO UPDATE SET started = excluded.started WHERE registry_export_series.started < excluded.started \
             RETURNING id, finished";
        let upsert = sql!(upsert, db.new_id(), owner, remote, name, export);
        let row: Option<(i64, Timestamp)> = db.execute(upsert).await?.optional(0)?;
        let (id, finished) = row.ok_or(Error::Superseded)?;
        let since = since.min(finished);
        Ok(Self { id, export, since })
    }

    /// Compares the items after a key with those that were exported, and forgets the ones that are gone. Returns the
    /// items to export, and the key after which to continue.
    pub(super) async fn scan(
        self,
        db: &Db,
        (kind, listing): (&str, Statement),
        after: String,
    ) -> Result<(Vec<Due>, Option<String>)> {
        let rest = "t WHERE item > $1 ORDER BY item LIMIT $2";
        let query = SqlBuilder::new(sql!("SELECT item, revision, bytes FROM"))
            .push_subquery(listing)
            .push(sql!(rest, after, ITEMS_PER_SCAN))
            .build();
        let listed: Vec<(String, String, u64)> = db.fetch_all(query).await?;
        let last = listed.get(ITEMS_PER_SCAN - 1).map(|it| it.0.clone());
        let select = "SELECT item, revision, exported FROM registry_exported_items \
             WHERE series_id = $1 AND kind = $2 AND item > $3";
        let query = SqlBuilder::new(sql!(select, self.id, kind, after))
            .push(
                last.as_ref()
                    .map_or(sql!(""), |it| sql!("AND item <= $1", it)),
            )
            .push(sql!("ORDER BY item LIMIT $1", 2 * ITEMS_PER_SCAN))
            .build();
        let known: Vec<(String, String, Timestamp)> = db.fetch_all(query).await?;
        let present: HashSet<&str> = listed.iter().map(|it| it.0.as_str()).collect();
        let keys = known.iter().map(|it| it.0.as_str());
        let gone = Vec::from_iter(keys.filter(|it| !present.contains(it)));
        if !gone.is_empty() {
            let delete = "DELETE FROM registry_exported_items WHERE series_id = $1 AND kind = $2";
            let delete = SqlBuilder::new(sql!(delete, self.id, kind))
                .push_in("AND item", gone)
                .build();
            self.write(db, delete).await?;
        }
        // The gone items have hidden some of the others.
        if known.len() == 2 * ITEMS_PER_SCAN {
            return Ok((Vec::new(), Some(after)));
        }
        let known: HashMap<_, _> = known.into_iter().map(|it| (it.0, (it.1, it.2))).collect();
        let mut due = Vec::new();
        for (key, revision, bytes) in listed {
            let exported = known.get(&key).filter(|it| it.0 == revision).map(|it| it.1);
            if exported.is_none_or(|it| it > self.since) {
                let new_revision = exported.is_none().then_some(revision);
                due.push(Due {
                    key,
                    bytes,
                    new_revision,
                });
            }
        }
        Ok((due, last))
    }

    /// Records the new revisions among items that this export carries.
    pub(super) async fn record(self, db: &Db, kind: &str, items: &[Due]) -> Result<()> {
        let rows = Vec::from_iter(items.iter().filter_map(|it| {
            let revision = it.new_revision.as_ref()?;
            Some(sql!("", self.id, kind, it.key, revision, self.export).params)
        }));
        if rows.is_empty() {
            return Ok(());
        }
        let insert =
            "INSERT INTO registry_exported_items (series_id, kind, item, revision, exported)";
        let update = "ON CONFLICT (series_id, kind, item) \
             DO UPDATE SET revision = excluded.revision, exported = excluded.exported";
        let upsert = SqlBuilder::new(sql!(insert))
            .push_values(rows)
            .push(sql!(update))
            .build();
        self.write(db, upsert).await
    }

    /// Returns the statement that lets later exports continue this one.
    pub(super) fn finish(self) -> Statement {
        let update =
            "UPDATE registry_export_series SET finished = $1 WHERE id = $2 AND finished < $1";
        sql!(update, self.export, self.id)
    }

    async fn write(self, db: &Db, statement: Statement) -> Result<()> {
        let is_latest = "SELECT 1 FROM registry_export_series WHERE id = $1 AND started = $2";
        let is_latest = sql!(is_latest, self.id, self.export).guarded(Guard::Rows(1));
        match db.execute(vec![is_latest, statement]).await {
            Err(error) if error.failed_guard().is_some() => Err(Error::Superseded),
            result => Ok(result.map(drop)?),
        }
    }
}

/// The job that removes the series and the imports of deleted remotes and accounts.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ExpireSeries;

impl Job for ExpireSeries {
    const NAME: &'static str = "registry.expire_exports";
}

impl ExpireSeries {
    pub(crate) async fn run(service: Arc<Lifecycle>, _: Self) -> Result<Progress, JobError> {
        let db = &service.db;
        let is_gone = "remote_id <> 0 AND remote_id NOT IN (SELECT id FROM registry_registries)";
        let select = format!(
            "SELECT s.id FROM registry_export_series s \
             WHERE {is_gone} OR NOT EXISTS (SELECT 1 FROM users u WHERE u.id = s.owner_id) LIMIT 1"
        );
        let Some(id) = db.fetch_optional::<i64>(sql!(select)).await? else {
            let delete = format!("DELETE FROM registry_imported_parts WHERE {is_gone}");
            db.execute(sql!(delete)).await?;
            return Ok(Progress::Done);
        };
        let select = "SELECT item FROM registry_exported_items \
             WHERE series_id = $1 AND kind = $2 ORDER BY item LIMIT $3";
        let first = "SELECT kind FROM registry_exported_items WHERE series_id = $1 LIMIT 1";
        let delete = match db.fetch_optional::<String>(sql!(first, id)).await? {
            Some(kind) => {
                let delete = format!(
                    "DELETE FROM registry_exported_items WHERE series_id = $1 AND kind = $2 AND item IN ({select})"
                );
                sql!(delete, id, kind, 2 * ITEMS_PER_SCAN)
            }
            None => sql!("DELETE FROM registry_export_series WHERE id = $1", id),
        };
        db.execute(delete).await?;
        Ok(Progress::More)
    }
}

//! Adding up the content of owners and packages: within a request, or by a job if there is much of it.
//!
//! Equal content has equal digests, so each range of digests can be added up on its own.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use domain::AccountId;
use domain::accounts::OwnedData;
use domain::quotas::digest_ranges;
use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, ToValue, scope, sql};
use platform_jobs::{Job, JobError, Progress};
use registry_core::Registry;
use registry_core::query::{IS_LIVE, JOIN_HOLDERS, is_held_elsewhere};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::{LARGE_SITE_ROWS, SPACE_INSERT_ROWS, SPACE_QUERY_ROWS, STATISTICS_REFRESH};

/// The columns of a measured row. That of a whole owner has an empty type and name.
const COLUMNS: &str = "owner_id, type, name_key, size, unique_size, deleted_size, last_used";

/// The range of all hexadecimal digests.
const ALL_DIGESTS: (&str, &str) = ("0", "g");

/// An account's measurements. They never prevent its deletion.
pub(crate) const OWNED_ROWS: OwnedData = OwnedData {
    name: "package measurements",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM registry_space WHERE scope = $1",
        "DELETE FROM registry_space WHERE scope = 0 AND owner_id = $1",
    ],
};

/// The rows of one measurement.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Scope {
    /// A row for each owner.
    Site,
    /// A row for the owner, without unique bytes, and one for each package name.
    Owner(AccountId),
}

/// A query for rows with the [`COLUMNS`].
pub(super) struct Measurement {
    pub(super) rows: Statement,
    /// The time at which a job measured them; `None` if the query does.
    pub(super) measured: Option<Timestamp>,
}

type Key = (AccountId, String, String);
type Figures = ([u64; 3], Option<Timestamp>);
type Row = (AccountId, String, String, u64, u64, u64, Option<Timestamp>);

impl Scope {
    /// Returns its value in the column `scope`.
    fn id(self) -> i64 {
        match self {
            Self::Site => 0,
            Self::Owner(owner) => owner.0,
        }
    }

    /// Selects from its rows `b` of `registry_blobs`. Naming the owners lets an index find them.
    fn select(self, columns: &str, joins: &str) -> SqlBuilder {
        let select = format!("SELECT {columns} FROM registry_blobs b {joins} WHERE b.owner_id");
        SqlBuilder::new(match self {
            Self::Site => sql!(format!("{select} IN (SELECT id FROM users)")),
            Self::Owner(owner) => sql!(format!("{select} = $1"), owner),
        })
    }

    /// Returns the query that measures a range of digests.
    fn rows(self, (from, to): (&str, &str)) -> Statement {
        let columns = format!(
            "b.owner_id, b.sha256, b.type, b.name_key, b.domain, b.size, \
             max(CASE WHEN {IS_LIVE} THEN 1 ELSE 0 END) AS is_live, max(v.downloaded) AS last_used"
        );
        let range = "AND b.sha256 >= $1 AND b.sha256 < $2 \
             GROUP BY b.owner_id, b.sha256, b.type, b.name_key, b.domain, b.size";
        // A row for each package name and digest.
        let holdings = self
            .select(&columns, JOIN_HOLDERS)
            .push(sql!(range, from, to))
            .build();
        let figures = |is_unique: &str, is_only_deleted: &str| {
            format!(
                "CAST(sum(d.size * d.is_live) AS BIGINT) AS size, \
                 CAST(sum(CASE WHEN d.is_live = 1 AND {is_unique} THEN d.size ELSE 0 END) AS BIGINT) AS unique_size, \
                 CAST(sum(CASE WHEN {is_only_deleted} THEN d.size ELSE 0 END) AS BIGINT) AS deleted_size, \
                 max(d.last_used) AS last_used"
            )
        };
        let is_unique = match self {
            Self::Site => format!("NOT {}", is_held_elsewhere()),
            Self::Owner(_) => "1 = 0".to_owned(),
        };
        let owners = format!(
            "SELECT d.owner_id, '' AS type, '' AS name_key, {} FROM (SELECT h.owner_id, h.sha256, \
             max(h.domain) AS domain, max(h.size) AS size, max(h.is_live) AS is_live, max(h.last_used) AS last_used FROM",
            figures(&is_unique, "d.is_live = 0")
        );
        let mut query = SqlBuilder::new(sql!(owners));
        query.push_subquery(holdings.clone()).push(sql!(
            "AS h GROUP BY h.owner_id, h.sha256) AS d GROUP BY d.owner_id"
        ));
        if let Self::Owner(_) = self {
            let packages = format!(
                "UNION ALL SELECT d.owner_id, d.type, d.name_key, {} FROM (SELECT h.owner_id, h.type, h.name_key, \
                 h.size, h.is_live, h.last_used, count(*) OVER (PARTITION BY h.sha256) AS holders, \
                 sum(h.is_live) OVER (PARTITION BY h.sha256) AS live_holders FROM",
                figures("d.live_holders = 1", "d.is_live = 0 AND d.holders = 1")
            );
            query
                .push(sql!(packages))
                .push_subquery(holdings)
                .push(sql!("AS h) AS d GROUP BY d.owner_id, d.type, d.name_key"));
        }
        query.build()
    }

    /// Returns whether it has more files than a request adds up. It counts no further.
    async fn is_large(self, db: &Db) -> Result<bool, DbError> {
        let query = self
            .select("f.id", "CROSS JOIN registry_files f ON f.blob_id = b.id")
            .push(sql!(format!("LIMIT 1 OFFSET {LARGE_SITE_ROWS}")))
            .build();
        Ok(db.fetch_optional::<i64>(query).await?.is_some())
    }

    /// Returns the time of the last measurement that was stored completely.
    async fn measured(self, db: &Db) -> Result<Option<Timestamp>, DbError> {
        let select = "SELECT measured FROM registry_space WHERE scope = $1 AND owner_id = 0";
        db.fetch_optional(sql!(select, self.id())).await
    }

    /// Returns the figures of this moment or, for a large scope, the last ones. It starts the job if those are
    /// old or missing.
    pub(super) async fn measurement(
        self,
        registry: &Registry,
    ) -> Result<Option<Measurement>, DbError> {
        let (db, is_online) = (&registry.db, scope::offline_age().is_none());
        if !self.is_large(db).await? {
            if is_online {
                registry.flush_downloads().await;
            }
            let rows = self.rows(ALL_DIGESTS);
            return Ok(Some(Measurement {
                rows,
                measured: None,
            }));
        }
        let measured = self.measured(db).await?;
        if is_online && measured.is_none_or(|time| db.now().since(time) >= STATISTICS_REFRESH) {
            let mut batch = Batch::new();
            MeasureSpace::new(self, measured.unwrap_or_default()).enqueue(db, &mut batch)?;
            db.execute(batch).await?;
        }
        let stored =
            format!("SELECT {COLUMNS} FROM registry_space WHERE scope = $1 AND owner_id <> 0");
        let rows = sql!(stored, self.id());
        Ok(measured.is_some().then_some(Measurement { rows, measured }))
    }

    async fn add_up(self, db: &Db) -> Result<BTreeMap<Key, Figures>, DbError> {
        let mut sums = BTreeMap::<Key, Figures>::new();
        let blobs = db.fetch_one(self.select("count(*)", "").build()).await?;
        for (from, to) in digest_ranges(blobs) {
            let mut offset = 0_usize;
            loop {
                let page = "AS m ORDER BY m.owner_id, m.type, m.name_key LIMIT $1 OFFSET $2";
                let query = SqlBuilder::new(sql!(format!("SELECT {COLUMNS} FROM")))
                    .push_subquery(self.rows((from.as_str(), to.as_str())))
                    .push(sql!(page, SPACE_QUERY_ROWS, offset))
                    .build();
                let rows: Vec<Row> = db.fetch_all(query).await?;
                let is_last = rows.len() < SPACE_QUERY_ROWS;
                for (owner, package_type, name, size, unique, deleted, used) in rows {
                    let (sum, last) = sums.entry((owner, package_type, name)).or_default();
                    *sum = [sum[0] + size, sum[1] + unique, sum[2] + deleted];
                    *last = used.max(*last);
                }
                if is_last {
                    break;
                }
                offset += SPACE_QUERY_ROWS;
            }
        }
        Ok(sums)
    }

    /// Replaces the stored rows. The last batch writes the row without an owner, which dates the measurement.
    async fn store(
        self,
        db: &Db,
        sums: &BTreeMap<Key, Figures>,
        measured: Timestamp,
    ) -> Result<(), DbError> {
        let upsert = |rows: &[(&Key, &Figures)]| {
            let values = rows.iter().map(|(key, (sum, used))| {
                [
                    self.id().to_value(),
                    measured.to_value(),
                    key.0.to_value(),
                    key.1.to_value(),
                    key.2.to_value(),
                    sum[0].to_value(),
                    sum[1].to_value(),
                    sum[2].to_value(),
                    used.to_value(),
                ]
            });
            let insert = format!("INSERT INTO registry_space (scope, measured, {COLUMNS})");
            let update = "ON CONFLICT (scope, owner_id, type, name_key) DO UPDATE SET measured = excluded.measured, \
                 size = excluded.size, unique_size = excluded.unique_size, deleted_size = excluded.deleted_size, \
                 last_used = excluded.last_used";
            SqlBuilder::new(sql!(insert))
                .push_values(values)
                .push(sql!(update))
                .build()
        };
        for rows in Vec::from_iter(sums).chunks(SPACE_INSERT_ROWS) {
            db.execute(upsert(rows)).await?;
        }
        let date: Key = (AccountId(0), String::new(), String::new());
        let outdated = "DELETE FROM registry_space WHERE scope = $1 AND measured <> $2";
        let last = vec![
            upsert(&[(&date, &Figures::default())]),
            sql!(outdated, self.id(), measured),
        ];
        db.execute(last).await.map(drop)
    }
}

/// The job that measures a large scope.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MeasureSpace {
    scope: Scope,
    /// A measurement that began after this time makes the job unnecessary.
    outdated: Timestamp,
}

impl Job for MeasureSpace {
    const NAME: &'static str = "registry.measure_space";
    const TIMEOUT: Duration = Duration::from_secs(3600);

    fn dedup_key(&self) -> Option<String> {
        Some(self.scope.id().to_string())
    }
}

impl MeasureSpace {
    pub(super) fn new(scope: Scope, outdated: Timestamp) -> Self {
        Self { scope, outdated }
    }

    pub(crate) async fn run(registry: Arc<Registry>, job: Self) -> Result<Progress, JobError> {
        let (db, scope) = (&registry.db, job.scope);
        if !scope.is_large(db).await? {
            let forget = "DELETE FROM registry_space WHERE scope = $1";
            db.execute(sql!(forget, scope.id())).await?;
        } else if scope.measured(db).await? <= Some(job.outdated) {
            registry.flush_downloads().await;
            let measured = db.now();
            let sums = scope.add_up(db).await?;
            scope.store(db, &sums, measured).await?;
        }
        Ok(Progress::Done)
    }
}

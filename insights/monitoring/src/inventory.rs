//! Gauges that need a pass over whole tables.
//!
//! A pass reads a bounded range of rows per query, and the pause after it grows with its duration.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use platform_db::{Db, DbError, ReadPoint, ToValue, sql};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use registry_core::query::{JOIN_REPOSITORY, VISIBILITY};
use runtime::Timestamp;
use serde::de::DeserializeOwned;

use crate::Gauges;

/// The rows that one query covers.
const RANGE_ROWS: u32 = 2000;

/// The pause after a pass, as a multiple of its duration, and the bounds of that pause.
const PAUSE_FACTOR: u32 = 200;
const MIN_PAUSE: Duration = Duration::from_secs(60);
const MAX_PAUSE: Duration = Duration::from_secs(3600);

/// The length of the list of popular packages, and the days that it covers, including today.
const POPULAR_PACKAGES: usize = 10;
const POPULAR_DAYS: u64 = 7;

const SECONDS_PER_DAY: u64 = 24 * 3600;

/// The packages whose names may appear in the metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PackageNames {
    /// Those that anonymous clients can read.
    Public,
    /// All of them, for metrics that require a token.
    All,
}

type NamedGauges<const N: usize> = Family<[(&'static str, String); N], Gauge>;

/// The number and size of repositories, the size of packages, and the most downloaded packages.
#[derive(Debug)]
pub struct Inventory {
    db: Db,
    names: PackageNames,
    repositories: Gauges,
    repository_bytes: Gauges,
    package_bytes: NamedGauges<1>,
    popular: NamedGauges<2>,
}

impl Inventory {
    /// Registers the gauges. They have no series until the first pass, so a restart shows no false 0.
    pub fn new(db: &Db, names: PackageNames, registry: &mut Registry) -> Self {
        let inventory = Self {
            db: db.at(ReadPoint::Stale),
            names,
            repositories: Family::default(),
            repository_bytes: Family::default(),
            package_bytes: Family::default(),
            popular: Family::default(),
        };
        let registry = registry.sub_registry_with_prefix("devflow");
        let help = "Repositories: all, and those with a push in the last day or week";
        registry.register("repositories", help, inventory.repositories.clone());
        let help = "Size of all repositories' git and LFS objects, before deduplication";
        registry.register("repository_bytes", help, inventory.repository_bytes.clone());
        let help = "Size of the package files by type, before deduplication";
        let package_bytes = inventory.package_bytes.clone();
        registry.register("registry_stored_bytes", help, package_bytes);
        let help = "Downloads in the last 7 days of the 10 most downloaded packages";
        let popular = inventory.popular.clone();
        registry.register("registry_popular_downloads", help, popular);
        inventory
    }

    /// Refreshes the gauges until the future is dropped.
    #[boxed::future]
    pub async fn run(self) {
        let clock = &self.db.runtime().clock;
        loop {
            let started = clock.monotonic();
            let pause = match self.refresh().await {
                Ok(()) => clock.monotonic().saturating_sub(started) * PAUSE_FACTOR,
                Err(error) => {
                    tracing::debug!(%error, "cannot refresh the inventory gauges");
                    MIN_PAUSE
                }
            };
            clock.sleep(pause.clamp(MIN_PAUSE, MAX_PAUSE)).await;
        }
    }

    /// Makes one pass.
    #[boxed::future]
    pub async fn refresh(&self) -> Result<(), DbError> {
        self.count_repositories().await?;
        self.measure_packages().await?;
        self.rank_packages().await
    }

    /// Divides a table's ids into ranges, each given by the id before it and its last id.
    async fn ranges<K>(&self, table: &str) -> Result<Vec<(K, K)>, DbError>
    where
        K: Clone + Default + DeserializeOwned + ToValue,
    {
        let last = format!(
            "SELECT id FROM (SELECT id FROM {table} WHERE id > $1 ORDER BY id LIMIT $2) AS ids \
             ORDER BY id DESC LIMIT 1"
        );
        let (mut ranges, mut after) = (Vec::new(), K::default());
        loop {
            let query = sql!(last.as_str(), after, RANGE_ROWS);
            let Some(last) = self.db.fetch_optional::<K>(query).await? else {
                return Ok(ranges);
            };
            ranges.push((std::mem::replace(&mut after, last.clone()), last));
        }
    }

    async fn count_repositories(&self) -> Result<(), DbError> {
        // The concatenation keeps the planner off the index on `state`.
        const TOTALS: &str = "SELECT count(*), count(CASE WHEN r.pushed >= $3 THEN 1 END), \
             count(CASE WHEN r.pushed >= $4 THEN 1 END), \
             CAST(coalesce(sum(s.git_bytes), 0) AS BIGINT), \
             CAST(coalesce(sum(s.total_bytes - s.git_bytes), 0) AS BIGINT) \
             FROM repositories r LEFT JOIN repository_sizes s ON s.repository_id = r.id \
             WHERE r.id > $1 AND r.id <= $2 AND r.state || '' = 'active'";
        let now = self.db.now().seconds();
        let ago = |days: u64| Timestamp(now.saturating_sub(days * SECONDS_PER_DAY) * 1000);
        let mut totals = [0; 5];
        for (after, last) in self.ranges::<i64>("repositories").await? {
            let query = sql!(TOTALS, after, last, ago(1), ago(7));
            let row: (i64, i64, i64, i64, i64) = self.db.fetch_one(query).await?;
            for (total, value) in totals.iter_mut().zip(<[i64; 5]>::from(row)) {
                *total += value;
            }
        }
        let [all, day, week, git, lfs] = totals;
        for (pushed, count) in [("any", all), ("1d", day), ("7d", week)] {
            let gauge = self.repositories.get_or_create(&[("pushed", pushed)]);
            gauge.set(count);
        }
        for (kind, bytes) in [("git", git), ("lfs", lfs)] {
            let gauge = self.repository_bytes.get_or_create(&[("kind", kind)]);
            gauge.set(bytes);
        }
        Ok(())
    }

    async fn measure_packages(&self) -> Result<(), DbError> {
        const SIZES: &str = "SELECT type, CAST(sum(size) AS BIGINT) FROM registry_blobs \
             WHERE id > $1 AND id <= $2 GROUP BY type";
        let mut totals = BTreeMap::<String, i64>::new();
        for (after, last) in self.ranges::<String>("registry_blobs").await? {
            let sizes: Vec<(String, i64)> = self.db.fetch_all(sql!(SIZES, after, last)).await?;
            for (package_type, bytes) in sizes {
                *totals.entry(package_type).or_default() += bytes;
            }
        }
        self.package_bytes.clear();
        for (package_type, bytes) in totals {
            let labels = [("package_type", package_type)];
            self.package_bytes.get_or_create(&labels).set(bytes);
        }
        Ok(())
    }

    async fn rank_packages(&self) -> Result<(), DbError> {
        let filter = match self.names {
            PackageNames::Public => format!("AND {VISIBILITY} = 'public'"),
            PackageNames::All => String::new(),
        };
        let ranking = format!(
            "SELECT p.type, o.name || '/' || p.name AS package, \
             (SELECT CAST(coalesce(sum(d.downloads), 0) AS BIGINT) FROM registry_downloads d \
             WHERE d.package_id = p.id AND d.day >= $3) AS recent \
             FROM registry_packages p {JOIN_REPOSITORY} \
             WHERE p.id > $1 AND p.id <= $2 AND p.tombstone + 0 = 0 AND p.downloads + 0 > 0 {filter} \
             ORDER BY recent DESC, p.id LIMIT $4"
        );
        let today = self.db.now().seconds() / SECONDS_PER_DAY;
        let first_day = today.saturating_sub(POPULAR_DAYS - 1);
        let mut top: Vec<(String, String, i64)> = Vec::new();
        for (after, last) in self.ranges::<i64>("registry_packages").await? {
            let query = sql!(ranking.as_str(), after, last, first_day, POPULAR_PACKAGES);
            top.extend(self.db.fetch_all::<(String, String, i64)>(query).await?);
            top.sort_by_key(|(_, _, downloads)| Reverse(*downloads));
            top.truncate(POPULAR_PACKAGES);
        }
        top.retain(|(_, _, downloads)| *downloads > 0);
        self.popular.clear();
        for (package_type, package, downloads) in top {
            let labels = [("package_type", package_type), ("package", package)];
            self.popular.get_or_create(&labels).set(downloads);
        }
        Ok(())
    }
}

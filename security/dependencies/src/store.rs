//! The tables, and the queries for advisories.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use domain::DbError;
use platform_db::{Batch, Guard, Schema, SqlBuilder, sql};
use platform_jobs::Event;
use runtime::{TaskFailed, run_blocking};
use scan_dependencies::{Advisory, Package, Vulnerability, vulnerabilities};

use crate::{Advisories, AdvisoriesChanged};

/// The most keys in one query.
pub(crate) const KEYS_PER_QUERY: usize = 500;
/// The most advisories that one query reads.
pub(crate) const ROWS_PER_QUERY: usize = 2000;

pub(crate) const SCHEMA: Schema = Schema {
    module: "advisories",
    migrations: &[
        ("advisories, their sources, and registry lookups", TABLES),
        ("freshness and the OSV switch", FRESHNESS),
        ("uploaded SBOMs", crate::sboms::TABLE),
        ("ratings by CVE", crate::ratings::TABLE),
    ],
};

/// `digest` is a hash of a record's rows in `advisory_packages`, whose `advisory` is JSON. The only row of
/// `advisory_revision` is pending from a write until its event. `outcome` is JSON.
const TABLES: &str = "
CREATE TABLE advisories (
    id TEXT NOT NULL PRIMARY KEY,
    modified TEXT NOT NULL,
    digest TEXT NOT NULL
);
CREATE TABLE advisory_packages (
    ecosystem TEXT NOT NULL,
    name TEXT NOT NULL,
    advisory_id TEXT NOT NULL,
    number BIGINT NOT NULL,
    advisory TEXT NOT NULL,
    PRIMARY KEY (ecosystem, name, advisory_id, number)
);
CREATE INDEX advisory_packages_advisory ON advisory_packages (advisory_id);
CREATE TABLE advisory_revision (
    id BIGINT NOT NULL PRIMARY KEY,
    revision TEXT NOT NULL,
    is_pending BIGINT NOT NULL
);
CREATE TABLE advisory_sources (
    source TEXT NOT NULL PRIMARY KEY,
    etag TEXT NOT NULL,
    last_modified TEXT NOT NULL,
    checked BIGINT NOT NULL,
    outcome TEXT NOT NULL
);
CREATE TABLE package_lookups (
    url TEXT NOT NULL PRIMARY KEY,
    result TEXT NOT NULL,
    fetched BIGINT NOT NULL
);
CREATE INDEX package_lookups_fetched ON package_lookups (fetched)
";

/// `is_stale` is the state that was last announced. `advisory_revision.refreshed` applies to the ecosystems
/// that were imported before this migration.
const FRESHNESS: &str = "
CREATE TABLE advisory_ecosystems (
    ecosystem TEXT NOT NULL PRIMARY KEY,
    refreshed BIGINT NOT NULL,
    is_stale BIGINT NOT NULL
);
CREATE TABLE advisory_settings (
    id BIGINT NOT NULL PRIMARY KEY,
    is_osv_enabled BIGINT NOT NULL
);
ALTER TABLE advisory_revision ADD COLUMN refreshed BIGINT;
UPDATE advisory_revision SET refreshed = (SELECT max(checked) FROM advisory_sources)
";

/// Returns an ecosystem without its release.
pub(crate) fn base_name(ecosystem: &str) -> &str {
    ecosystem.split(':').next().unwrap_or(ecosystem)
}

/// Returns a normalised ecosystem without and with its release.
fn with_base(ecosystem: &str) -> BTreeSet<String> {
    let mut names = BTreeSet::from([base_name(ecosystem), ecosystem].map(str::to_owned));
    // Earlier releases stored these entries under a name of their own.
    names.extend(
        ecosystem
            .strip_prefix("Ubuntu:")
            .map(|it| format!("Ubuntu:Pro:{it}:LTS")),
    );
    names
}

impl Advisories {
    /// Returns the vulnerabilities of each package, in the order of `packages`.
    #[boxed::future]
    pub async fn matches(&self, packages: &[Package]) -> Result<Vec<Vec<Vulnerability>>, DbError> {
        let (mut names, mut rows) = (BTreeMap::<String, BTreeSet<String>>::new(), Vec::new());
        for (ecosystem, name) in packages.iter().map(Package::key) {
            names
                .entry(ecosystem)
                .or_default()
                .insert(name.replace('\0', ""));
        }
        for (ecosystem, names) in names {
            let names = Vec::from_iter(names);
            for names in names.chunks(KEYS_PER_QUERY) {
                for offset in (0_u64..).step_by(ROWS_PER_QUERY) {
                    let query =
                        SqlBuilder::new(sql!("SELECT name, advisory FROM advisory_packages"))
                            .push_in("WHERE ecosystem", with_base(&ecosystem))
                            .push_in("AND name", names)
                            .push(sql!("ORDER BY ecosystem, name, advisory_id, number"))
                            .push(sql!("LIMIT $1 OFFSET $2", ROWS_PER_QUERY as u64, offset))
                            .build();
                    let page: Vec<(String, String)> = self.db.fetch_all(query).await?;
                    let is_last = page.len() < ROWS_PER_QUERY;
                    rows.extend(
                        page.into_iter()
                            .map(|(name, json)| ((ecosystem.clone(), name), json)),
                    );
                    if is_last {
                        break;
                    }
                }
            }
        }
        let decode = move || {
            let mut by_key = HashMap::<_, Vec<Advisory>>::new();
            for (key, json) in rows {
                let advisory =
                    serde_json::from_str(&json).map_err(|it| DbError::Decode(it.to_string()))?;
                by_key.entry(key).or_default().push(advisory);
            }
            let all = by_key.values().flatten();
            let unrated = BTreeSet::from_iter(all.flat_map(Advisory::unrated_ids));
            Ok::<_, DbError>((by_key, unrated))
        };
        let tasks = &*self.db.runtime().tasks;
        let failed = |error: TaskFailed| DbError::Decode(error.to_string());
        let (by_key, unrated) = run_blocking(tasks, "advisories", decode)
            .await
            .map_err(failed)??;
        let (packages, ratings) = (packages.to_vec(), self.ratings(unrated).await?);
        let work = move || {
            let of = |it: &Package| {
                vulnerabilities(it, by_key.get(&it.key()).into_iter().flatten(), &ratings)
            };
            Vec::from_iter(packages.iter().map(of))
        };
        run_blocking(tasks, "advisories", work)
            .await
            .map_err(failed)
    }

    /// Returns whether any advisory is about an ecosystem, such as `npm` or `Debian:12`.
    #[boxed::future]
    pub async fn has_ecosystem(&self, ecosystem: &str) -> Result<bool, DbError> {
        let package = Package {
            ecosystem: ecosystem.replace('\0', ""),
            ..Package::default()
        };
        let query = SqlBuilder::new(sql!("SELECT number FROM advisory_packages"))
            .push_in("WHERE ecosystem", with_base(&package.key().0))
            .push(sql!("LIMIT 1"))
            .build();
        Ok(self.db.fetch_optional::<u64>(query).await?.is_some())
    }

    /// Returns a text that changes with the database. It is empty until advisories are first stored.
    #[boxed::future]
    pub async fn revision(&self) -> Result<String, DbError> {
        let query = sql!("SELECT revision FROM advisory_revision WHERE id = 1");
        Ok(self.db.fetch_optional(query).await?.unwrap_or_default())
    }

    /// Starts a new revision and publishes [`AdvisoriesChanged`], if records or their freshness changed.
    pub(crate) async fn announce(&self) -> Result<(), DbError> {
        self.update_staleness().await?;
        let update =
            "UPDATE advisory_revision SET revision = $1, is_pending = 0 WHERE is_pending = 1";
        let mut batch =
            Batch::from(sql!(update, self.db.new_id().to_string()).guarded(Guard::Rows(1)));
        AdvisoriesChanged {}.publish(&self.db, &mut batch)?;
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_none() => Err(error),
            _ => Ok(()),
        }
    }
}

//! Measuring the registry's storage, and collecting its garbage.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::audit::Event;
use domain::quotas::digest_ranges;
use frontend_core::cluster::ClusterSource;
use platform_db::{Batch, DbError, sql};
use platform_jobs::Queue;
use registry_core::Registry;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The cron jobs that free space. Each works in bounded batches until nothing is due.
const COLLECTORS: [&str; 3] = ["registry.purge", "registry.expire_cache", "blob.collect"];

const FILES_BY_TYPE: &str = "SELECT p.type, count(DISTINCT p.id) AS packages, count(*) AS files, \
     CAST(sum(b.size) AS BIGINT) AS logical, \
     CAST(sum(CASE WHEN v.deletion IS NULL AND p.tombstone = 0 THEN 0 ELSE b.size END) AS BIGINT) AS deleted \
     FROM registry_packages p JOIN registry_versions v ON v.package_id = p.id \
     JOIN registry_files f ON f.version_id = v.id JOIN registry_blobs b ON b.id = f.blob_id \
     WHERE p.id > $1 AND p.id <= $2 GROUP BY p.type";

/// The packages whose files one query adds up. A query over a million files would exceed its time limit.
const PACKAGES_PER_QUERY: u32 = 100;

/// The blobs in use whose digests are from `$1` to before `$2`. Naming the owners lets an index find them.
const USED_BLOBS: &str = "FROM registry_blobs b \
     WHERE b.owner_id IN (SELECT id FROM users) AND b.sha256 >= $1 AND b.sha256 < $2 AND EXISTS (SELECT 1 FROM registry_files f WHERE f.blob_id = b.id)";

const CACHES_BY_TYPE: &str = "SELECT r.type, count(*) AS files, CAST(sum(c.size) AS BIGINT) AS bytes \
     FROM registry_cache c JOIN registry_registries r ON r.id = c.scope GROUP BY r.type";

const UNUSED_BLOBS: &str = "FROM blobs b WHERE b.idle_since IS NOT NULL \
     AND NOT EXISTS (SELECT 1 FROM blob_references r WHERE r.blob_id = b.id)";

/// The registry's storage, for site administrators.
#[derive(Clone, Debug)]
pub(crate) struct Storage {
    pub(crate) registry: Arc<Registry>,
    pub(crate) cluster: Option<Arc<dyn ClusterSource>>,
}

/// The storage that packages use.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = RegistryStorageStats)]
pub(crate) struct StorageStats {
    /// The sizes of all files of all versions, including deleted ones that are not yet purged.
    logical_bytes: u64,
    /// The same with identical files counted once, before chunking and replication.
    stored_bytes: u64,
    /// `logical_bytes` divided by `stored_bytes`: the saving from identical files alone.
    deduplication_ratio: Option<f64>,
    /// The files that remote registries have cached. They are not in the figures above.
    remote_cache_bytes: u64,
    /// The figures of each type that stores anything.
    types: BTreeMap<String, TypeStats>,
    /// The storage nodes' own figures; `null` if this frontend cannot read them.
    site: Option<SiteStats>,
    /// The time at which a job measured a large site; `null` if it was measured for this request.
    #[schema(format = DateTime)]
    pub(crate) measured_at: Option<String>,
}

/// The storage that one package type uses.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RegistryTypeStats)]
struct TypeStats {
    packages: u64,
    files: u64,
    logical_bytes: u64,
    /// The part of `logical_bytes` that is deleted and not yet purged.
    deleted_bytes: u64,
    stored_bytes: u64,
    remote_cache_files: u64,
    remote_cache_bytes: u64,
}

/// The storage of the whole site. Nodes do not know which chunks belong to packages.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = RegistrySiteStats)]
struct SiteStats {
    /// Repositories, LFS, packages and assets, as quotas count them.
    logical_bytes: u64,
    /// The chunks on all nodes that responded, with all their copies.
    disk_bytes: u64,
    /// The copies of each chunk under the default policy.
    copies: u64,
    /// `logical_bytes` divided by one copy's share of `disk_bytes`; `null` while a node is down.
    deduplication_ratio: Option<f64>,
}

/// The work that is due for garbage collection.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = RegistryGarbage)]
pub(crate) struct Garbage {
    /// Deleted packages whose undelete window has ended.
    packages: u64,
    /// Deleted versions whose undelete window has ended.
    versions: u64,
    /// Uploads that no version claimed, and files of purged versions.
    files: u64,
    /// Expired files of remote registries' caches and superseded indexes.
    cache_entries: u64,
    /// Blobs of any feature that have been unused for `frontend.blobs.grace`.
    blobs: u64,
    /// The size of those blobs.
    blob_bytes: u64,
    /// The size of the unused blobs that are still within that period.
    waiting_blob_bytes: u64,
}

fn ratio(logical: u64, stored: u64) -> Option<f64> {
    (stored > 0).then(|| (logical as f64 / stored as f64 * 100.0).round() / 100.0)
}

impl Storage {
    /// Measures the storage. It reads every file's row.
    pub(crate) async fn measure(&self) -> Result<StorageStats, DbError> {
        let db = &self.registry.db;
        let mut types = self.files_by_type().await?;
        let by_type = format!(
            "SELECT type, CAST(sum(size) AS BIGINT) AS bytes FROM \
             (SELECT DISTINCT b.type, b.domain, b.sha256, b.size {USED_BLOBS}) AS used GROUP BY type"
        );
        let stored = format!(
            "SELECT CAST(coalesce(sum(size), 0) AS BIGINT) FROM \
             (SELECT DISTINCT b.domain, b.sha256, b.size {USED_BLOBS}) AS used"
        );
        let blobs =
            sql!("SELECT count(*) FROM registry_blobs WHERE owner_id IN (SELECT id FROM users)");
        let mut stored_bytes = 0;
        for (from, to) in digest_ranges(db.fetch_one(blobs).await?) {
            let (from, to) = (from.as_str(), to.as_str());
            let rows: Vec<(String, u64)> = db.fetch_all(sql!(by_type.as_str(), from, to)).await?;
            stored_bytes += match rows.as_slice() {
                [] => 0,
                [(_, bytes)] => *bytes,
                // Types may share content.
                _ => db.fetch_one::<u64>(sql!(stored.as_str(), from, to)).await?,
            };
            for (name, bytes) in rows {
                types.entry(name).or_default().stored_bytes += bytes;
            }
        }
        for (name, files, bytes) in db
            .fetch_all::<(String, u64, u64)>(sql!(CACHES_BY_TYPE))
            .await?
        {
            let stats = types.entry(name).or_default();
            (stats.remote_cache_files, stats.remote_cache_bytes) = (files, bytes);
        }
        let logical_bytes = types.values().map(|stats| stats.logical_bytes).sum();
        let remote_cache_bytes = types.values().map(|stats| stats.remote_cache_bytes).sum();
        Ok(StorageStats {
            logical_bytes,
            stored_bytes,
            deduplication_ratio: ratio(logical_bytes, stored_bytes),
            remote_cache_bytes,
            types,
            site: self.site().await?,
            measured_at: None,
        })
    }

    async fn files_by_type(&self) -> Result<BTreeMap<String, TypeStats>, DbError> {
        const LAST: &str = "SELECT max(id) FROM \
             (SELECT id FROM registry_packages WHERE id > $1 ORDER BY id LIMIT $2) AS page";
        let (db, mut after) = (&self.registry.db, 0_i64);
        let mut types: BTreeMap<String, TypeStats> = BTreeMap::new();
        while let Some(last) = db
            .fetch_one::<Option<i64>>(sql!(LAST, after, PACKAGES_PER_QUERY))
            .await?
        {
            let rows: Vec<(String, u64, u64, u64, u64)> =
                db.fetch_all(sql!(FILES_BY_TYPE, after, last)).await?;
            for (name, packages, files, logical_bytes, deleted_bytes) in rows {
                let stats = types.entry(name).or_default();
                stats.packages += packages;
                stats.files += files;
                stats.logical_bytes += logical_bytes;
                stats.deleted_bytes += deleted_bytes;
            }
            after = last;
        }
        Ok(types)
    }

    async fn site(&self) -> Result<Option<SiteStats>, DbError> {
        let Some(cluster) = &self.cluster else {
            return Ok(None);
        };
        let report = match cluster.report().await {
            Ok(report) => report,
            Err(error) => {
                tracing::warn!(%error, "failed to read the state of the storage nodes");
                return Ok(None);
            }
        };
        let owners = self.registry.state.forge.quotas.survey().await?;
        let logical_bytes = owners.values().flatten().sum();
        let usages = Vec::from_iter(report.nodes.iter().filter_map(|node| node.usage));
        let disk_bytes: u64 = usages.iter().map(|usage| usage.stored_bytes).sum();
        let has_all_nodes = usages.len() == report.nodes.len();
        Ok(Some(SiteStats {
            logical_bytes,
            disk_bytes,
            copies: report.copies,
            deduplication_ratio: ratio(logical_bytes, disk_bytes / report.copies.max(1))
                .filter(|_| has_all_nodes),
        }))
    }

    /// Counts what a collection would start on now.
    pub(crate) async fn garbage(&self) -> Result<Garbage, DbError> {
        let db = &self.registry.db;
        let grace =
            u64::try_from(self.registry.state.config.blobs.grace.as_millis()).unwrap_or(u64::MAX);
        let bytes = "CAST(coalesce(sum(b.size), 0) AS BIGINT)";
        let query = format!(
            "SELECT (SELECT count(*) FROM registry_packages WHERE purge_after <= $1) AS packages, \
             (SELECT count(*) FROM registry_versions WHERE purge_after <= $1) AS versions, \
             (SELECT count(*) FROM registry_blobs b WHERE b.expires <= $1 \
               AND NOT EXISTS (SELECT 1 FROM registry_files f WHERE f.blob_id = b.id)) AS files, \
             (SELECT count(*) FROM registry_cache WHERE expires <= $1) AS cache_entries, \
             (SELECT count(*) {UNUSED_BLOBS} AND b.idle_since <= $2) AS blobs, \
             (SELECT {bytes} {UNUSED_BLOBS} AND b.idle_since <= $2) AS blob_bytes, \
             (SELECT {bytes} {UNUSED_BLOBS} AND b.idle_since > $2) AS waiting_blob_bytes"
        );
        let now = db.now();
        db.fetch_one(sql!(query, now, now.millis().saturating_sub(grace)))
            .await
    }

    /// Makes the collecting jobs due, and returns their names. It does not wait for them.
    pub(crate) async fn collect(&self) -> Result<Vec<&'static str>, DbError> {
        let (db, mut started) = (&self.registry.db, Vec::new());
        for name in COLLECTORS {
            let event = Batch::from(Event::new("job.run", name).statement(db));
            if Queue(db).run_now(name, event).await? {
                started.push(name);
            }
        }
        Ok(started)
    }
}

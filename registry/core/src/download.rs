//! Finding a version's file in one query, and recording downloads and other uses.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use chunking::BlobId;
use domain::RepositoryKey;
use domain::accounts::{NAMED_OWNER, USER_IS_LISTED};
use platform_blobs::Blob;
use platform_db::scope;
use platform_db::{Batch, Failure, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::content::parse_blob_id;
use crate::limits::{FLUSH_VERSIONS, MAX_PENDING_COUNTS, STATEMENTS_PER_COUNT};
use crate::package::{GRANTING_REPOSITORY, JOIN_REPOSITORY, VISIBILITY};
use crate::registry::search_text;
use crate::{
    Authorized, Guarded, PackageId, PackageKey, Registry, RegistryError, Rollouts, VersionId,
    VersionState, Visibility,
};

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// A file of a live version.
#[derive(Debug, Deserialize)]
pub struct Download {
    owner_id: i64,
    visibility: Visibility,
    granting_repository: Option<RepositoryKey>,
    package_id: PackageId,
    /// The version. For a tag, its target.
    pub version_id: VersionId,
    /// The version's name. For a tag, the name of its target.
    pub version: String,
    /// The state of the tag, or of its target if the tag is active.
    pub state: VersionState,
    /// The reason for that state.
    pub reason: String,
    /// The version's type-specific data.
    pub metadata: String,
    /// The rollouts of its package.
    pub rollouts: Rollouts,
    domain: DedupDomain,
    #[serde(deserialize_with = "parse_blob_id")]
    sha256: BlobId,
    size: u64,
}

impl Download {
    /// The file's content.
    pub fn blob(&self) -> Blob {
        Blob::new(self.domain, self.sha256, self.size)
    }
}

type Counts = BTreeMap<(PackageId, VersionId), u64>;

/// The used versions that this frontend has not yet written to the database, with their downloads.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingDownloads(Arc<Mutex<Counts>>);

impl PendingDownloads {
    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn add(&self, key: (PackageId, VersionId), count: u64) {
        let mut counts = self.lock();
        if counts.len() < MAX_PENDING_COUNTS || counts.contains_key(&key) {
            *counts.entry(key).or_default() += count;
        }
    }
}

impl Registry {
    /// Finds a file of a live version or tag.
    #[boxed::future]
    pub async fn find_download(
        &self,
        key: &PackageKey,
        version: &str,
        file: &str,
    ) -> Result<Option<Guarded<Download>>, RegistryError> {
        let query = format!(
            "SELECT p.owner_id, {VISIBILITY} AS visibility, p.id AS package_id, t.id AS version_id, t.version, \
             CASE v.state WHEN 'active' THEN t.state ELSE v.state END AS state, \
             CASE v.state WHEN 'active' THEN t.reason ELSE v.reason END AS reason, \
             t.metadata, p.rollouts, b.domain, b.sha256, b.size, \
             {GRANTING_REPOSITORY} AS granting_repository \
             FROM users u JOIN registry_packages p ON p.owner_id = u.id {JOIN_REPOSITORY} \
             JOIN registry_versions v ON v.package_id = p.id \
             JOIN registry_versions t ON t.id = v.target_id \
             JOIN registry_files f ON f.version_id = t.id JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE u.id = {NAMED_OWNER} AND {USER_IS_LISTED} AND p.type = $2 AND p.name_key = $3 \
             AND p.tombstone = 0 AND v.version = $4 AND v.deletion IS NULL AND f.name = $5"
        );
        let query = sql!(
            query,
            key.owner_key(),
            key.type_key(),
            key.name_key(),
            search_text(version),
            search_text(file)
        );
        let found: Option<Download> = self.db.fetch_optional(query).await?;
        Ok(found.map(|download| {
            let (owner, visibility) = (download.owner_id, download.visibility);
            let repository = download.granting_repository;
            Guarded::new(download, key.clone(), owner, visibility, repository)
        }))
    }

    /// Reads a whole file of at most `limit` bytes.
    pub async fn read_file<P>(
        &self,
        access: &Authorized<P>,
        version: &str,
        file: &str,
        limit: u64,
    ) -> Result<Option<(Download, Bytes)>, RegistryError> {
        let Some(found) = self.find_download(&access.key, version, file).await? else {
            return Ok(None);
        };
        let download = self.read(&access.viewer, found).await?;
        let content = self.blobs.read_to_bytes(&download.blob(), limit).await?;
        Ok(Some((download, content)))
    }

    /// Counts a download in memory.
    pub fn count_download(&self, download: &Download) {
        self.count_version(download.package_id, download.version_id);
    }

    /// Records in memory that a client relies on a file's version, whether or not it fetches the file.
    pub fn note_file_use(&self, download: &Download) {
        self.note_use(download.package_id, download.version_id);
    }

    /// Counts a download of a version in memory. It is also a use.
    pub fn count_version(&self, package: PackageId, version: VersionId) {
        self.add_pending((package, version), 1);
    }

    /// Records in memory that a client relies on a version. The column `downloaded` holds the last use.
    pub fn note_use(&self, package: PackageId, version: VersionId) {
        self.add_pending((package, version), 0);
    }

    fn add_pending(&self, key: (PackageId, VersionId), count: u64) {
        let downloads = self.downloads.clone();
        scope::defer(Box::new(move || downloads.add(key, count)));
    }

    /// Writes the uses and downloads to the database. Counts that were certainly not written are
    /// kept for the next flush. It first waits for a flush in progress, so that all earlier counts are
    /// written when it returns.
    #[boxed::future]
    pub async fn flush_downloads(&self) {
        let _flushing = self.flushing.lock().await;
        let counts: Vec<_> = std::mem::take(&mut *self.downloads.lock())
            .into_iter()
            .collect();
        for (index, chunk) in counts.chunks(FLUSH_VERSIONS).enumerate() {
            let mut batch = Batch::new();
            for ((package, version), count) in chunk {
                batch.extend(record_use((*package, *version), *count, self.db.now()));
            }
            if let Err(error) = self.db.execute(batch).await {
                tracing::warn!(%error, "failed to write download counts, retrying at the next flush");
                let done = index + usize::from(error.failure() == Failure::Uncertain);
                for (key, count) in counts.iter().skip(done * FLUSH_VERSIONS) {
                    self.downloads.add(*key, *count);
                }
                return;
            }
        }
    }
}

/// Returns the statements that record the use and the downloads of a version, which may have been purged.
fn record_use(
    (package, version): (PackageId, VersionId),
    count: u64,
    now: Timestamp,
) -> impl Iterator<Item = Statement> {
    let add = "downloads = downloads + $1 WHERE id = $2";
    let statements: [Statement; STATEMENTS_PER_COUNT] = [
        sql!(
            format!("UPDATE registry_versions SET downloaded = $3, {add}"),
            count,
            version,
            now
        ),
        sql!(
            format!("UPDATE registry_packages SET {add}"),
            count,
            package
        ),
        sql!(
            "INSERT INTO registry_downloads (package_id, day, downloads) \
             SELECT id, CAST($1 AS BIGINT), CAST($2 AS BIGINT) FROM registry_packages WHERE id = $3 \
             ON CONFLICT (package_id, day) \
             DO UPDATE SET downloads = registry_downloads.downloads + excluded.downloads",
            now.seconds() / SECONDS_PER_DAY,
            count,
            package,
        ),
    ];
    let needed = if count == 0 { 1 } else { STATEMENTS_PER_COUNT };
    statements.into_iter().take(needed)
}

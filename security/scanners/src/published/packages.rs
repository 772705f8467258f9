//! Searches the files of public and internal packages, which include the layers and configurations of images.

use std::collections::BTreeMap;
use std::time::Duration;

use domain::{AccountId, DbError, RepositoryKey};
use platform_blobs::Blob;
use platform_db::{Batch, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use registry_core::query::{JOIN_REPOSITORY, VISIBILITY, select_packages};
use registry_core::{Package, PackageChanged, PackageId, Visibility};
use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;

use super::files::{FILES_PER_JOB, SEARCH_TIMEOUT};
use super::{PublishedModule, SWEEP_BATCH};

/// The blobs that were searched. One search is enough, because a credential is older than any file that has it.
pub(super) const SEARCHED_BLOBS: &str = "
CREATE TABLE credential_blobs (
    blob_id TEXT NOT NULL PRIMARY KEY REFERENCES registry_blobs (id) ON DELETE CASCADE
)";

/// Requests the search of the site's packages, or of those of an owner or of its repository.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct SweepPackages {
    pub(super) owner: Option<AccountId>,
    pub(super) repository: Option<RepositoryKey>,
    pub(super) after: i64,
}

/// Searches the files of a package that were never searched.
#[derive(Serialize, Deserialize)]
pub(super) struct SearchPackage {
    package: PackageId,
    /// The version and the file after which it begins.
    after: (String, String),
}

impl SearchPackage {
    pub(super) fn new(package: PackageId) -> Self {
        Self {
            package,
            after: Default::default(),
        }
    }
}

impl Job for SweepPackages {
    const NAME: &'static str = "credentials.sweep_packages";
    const LANE: Lane = Lane::Bulk;
}

impl Job for SearchPackage {
    const NAME: &'static str = "credentials.search_package";
    const IS_SCAN: bool = true;
    const LANE: Lane = Lane::Bulk;
    const TIMEOUT: Duration = SEARCH_TIMEOUT;

    fn owner(&self) -> Option<Statement> {
        Some(sql!(
            "SELECT owner_id FROM registry_packages WHERE id = $1",
            self.package
        ))
    }

    fn dedup_key(&self) -> Option<String> {
        self.after.0.is_empty().then(|| self.package.to_string())
    }
}

#[derive(Deserialize)]
struct FileRow {
    version: String,
    name: String,
    blob_id: String,
    domain: DedupDomain,
    sha256: String,
    size: u64,
}

impl PublishedModule {
    /// Returns a package unless it is private or deleted.
    async fn exposed_package(&self, id: PackageId) -> Result<Option<Package>, DbError> {
        let query = SqlBuilder::new(select_packages())
            .push(sql!("WHERE p.id = $1 AND p.tombstone = 0", id))
            .build();
        let found: Option<Package> = self.db.fetch_optional(query).await?;
        Ok(found.filter(|it| it.visibility != Visibility::Private))
    }

    pub(super) async fn package_changed(self, event: PackageChanged) -> Result<Batch, JobError> {
        let mut batch = Batch::new();
        if self.exposed_package(event.package).await?.is_some() {
            SearchPackage::new(event.package).enqueue(&self.db, &mut batch)?;
        }
        Ok(batch)
    }

    /// Requests the search of all packages, once in the life of a site.
    pub(super) async fn start_packages(&self, batch: &mut Batch) -> Result<(), DbError> {
        let select = sql!("SELECT pos FROM credential_cursors WHERE kind = 'packages'");
        if self.db.fetch_optional::<i64>(select).await?.is_none() {
            batch.push(sql!(
                "INSERT INTO credential_cursors (kind, pos, last_id) VALUES ('packages', 0, 0) ON CONFLICT (kind) DO NOTHING"
            ));
            SweepPackages::default().enqueue(&self.db, batch)?;
        }
        Ok(())
    }

    pub(super) async fn sweep_packages(self, job: SweepPackages) -> Result<Progress, JobError> {
        let select = format!(
            "SELECT p.id FROM registry_packages p {JOIN_REPOSITORY} \
             WHERE p.id > $1 AND p.tombstone + 0 = 0 AND {VISIBILITY} <> 'private'"
        );
        let mut query = SqlBuilder::new(sql!(select, job.after));
        if let Some(owner) = job.owner {
            query.push(sql!("AND p.owner_id = $1", owner));
        }
        if let Some(repository) = job.repository {
            query.push(sql!("AND p.repository_id = $1", repository));
        }
        let query = query
            .push(sql!("ORDER BY p.id LIMIT $1", SWEEP_BATCH))
            .build();
        let (ids, mut batch): (Vec<PackageId>, _) = (self.db.fetch_all(query).await?, Batch::new());
        for id in &ids {
            SearchPackage::new(*id).enqueue(&self.db, &mut batch)?;
        }
        if let Some(last) = ids.get(SWEEP_BATCH - 1) {
            SweepPackages {
                after: last.0,
                ..job
            }
            .enqueue(&self.db, &mut batch)?;
        }
        if !batch.is_empty() {
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    /// A file that cannot be read fails the job, but only after the others were searched.
    pub(super) async fn search_package(self, job: SearchPackage) -> Result<Progress, JobError> {
        let Some(package) = self.exposed_package(job.package).await? else {
            return Ok(Progress::Done);
        };
        let select = "SELECT v.version, f.name, f.blob_id, b.domain, b.sha256, b.size FROM registry_versions v \
            JOIN registry_files f ON f.version_id = v.id JOIN registry_blobs b ON b.id = f.blob_id \
            WHERE v.package_id = $1 AND v.version >= $2 AND (v.version > $2 OR f.name > $3) AND v.deletion IS NULL \
            AND NOT EXISTS (SELECT 1 FROM credential_blobs s WHERE s.blob_id = f.blob_id) \
            ORDER BY v.version, f.name LIMIT $4";
        let query = sql!(select, package.id, job.after.0, job.after.1, FILES_PER_JOB);
        let rows: Vec<FileRow> = self.db.fetch_all(query).await?;
        let mut result = Ok(());
        for row in BTreeMap::from_iter(rows.iter().map(|it| (&it.blob_id, it))).into_values() {
            result = result.and(Box::pin(self.search_package_file(&package, row)).await);
        }
        if let Some(last) = rows.get(FILES_PER_JOB - 1) {
            let (after, mut batch) = ((last.version.clone(), last.name.clone()), Batch::new());
            SearchPackage { after, ..job }.enqueue(&self.db, &mut batch)?;
            self.db.execute(batch).await?;
        }
        result.map(|()| Progress::Done)
    }

    async fn search_package_file(&self, package: &Package, file: &FileRow) -> Result<(), JobError> {
        let blob = Blob::new(file.domain, file.sha256.parse()?, file.size);
        let found = self.search_blob(blob).await?;
        self.publish(package.granting_repository, package.path(), &found)
            .await?;
        let insert = "INSERT INTO credential_blobs (blob_id) SELECT id FROM registry_blobs WHERE id = $1 \
                      ON CONFLICT (blob_id) DO NOTHING";
        self.db.execute(sql!(insert, file.blob_id)).await?;
        Ok(())
    }
}

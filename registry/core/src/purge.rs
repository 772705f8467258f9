//! The job that removes what is past its undelete window and releases unused blobs.
//!
//! Each step is one bounded batch that checks its own preconditions, so the job can run on several
//! frontends at once and can be killed at any point.

use std::sync::Arc;

use async_trait::async_trait;
use domain::AccountId;
use domain::accounts::{OwnedData, Published};
use frontend_core::space::Reclaimable;
use platform_db::{Batch, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::content::REFERENCE_KIND;
use crate::limits::{PURGE_BLOBS, PURGE_VERSIONS};
use crate::version::with_ids;
use crate::{Deletions, PackageId, Registry, RegistryError, VersionId, bindings};

const NO_PARENT: &str = "NOT EXISTS (SELECT 1 FROM registry_edges e WHERE e.child_id = v.id)";

/// An account's packages. Deleting the account makes them due for the purge job.
pub(crate) const PACKAGES: OwnedData = OwnedData {
    name: "packages",
    exists: "SELECT p.id FROM registry_packages p WHERE p.owner_id = $1 AND p.tombstone = 0 \
         AND EXISTS (SELECT 1 FROM registry_versions v WHERE v.package_id = p.id \
         AND v.deletion IS NULL) LIMIT 1",
    delete_foreign: None,
    delete: &[
        "UPDATE registry_packages SET tombstone = id, deleted = coalesce(deleted, updated), \
         purge_after = 0 WHERE owner_id = $1",
        "DELETE FROM registry_catalogs WHERE owner_id = $1",
        "DELETE FROM registry_owners WHERE owner_id = $1",
    ],
};

/// The purge job. It runs on a schedule and whenever an owner purges something.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Purge;

impl Job for Purge {
    const NAME: &'static str = "registry.purge";

    fn dedup_key(&self) -> Option<String> {
        Some("requested".to_owned())
    }
}

impl Purge {
    pub(crate) async fn run(registry: Arc<Registry>, _: Self) -> Result<Progress, JobError> {
        Ok(Progress::more_if(registry.purge_due().await?))
    }
}

#[async_trait]
impl Reclaimable for Registry {
    fn name(&self) -> &'static str {
        "Deleted packages"
    }

    async fn measure(&self) -> Result<(u64, Option<Timestamp>), DbError> {
        let select = "SELECT CAST(coalesce(sum(b.size), 0) AS BIGINT) AS bytes, max(d.purge_after) AS latest FROM \
             (SELECT id, purge_after FROM registry_versions WHERE purge_after >= 0 UNION ALL \
             SELECT v.id, p.purge_after FROM registry_packages p JOIN registry_versions v ON v.package_id = p.id \
             WHERE p.purge_after >= 0 AND v.purge_after + 0 IS NULL) AS d \
             JOIN registry_files f ON f.version_id = d.id JOIN registry_blobs b ON b.id = f.blob_id";
        self.db.fetch_one(sql!(select)).await
    }

    async fn purge_deleted(&self) -> Result<(), DbError> {
        self.end_undelete_windows(&Deletions::default()).await?;
        let mut batch = Batch::new();
        Purge.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(())
    }
}

impl Registry {
    /// Runs one batch of each step of the purge job. Returns whether anything was due.
    #[boxed::future]
    pub async fn purge_due(&self) -> Result<bool, RegistryError> {
        let packages = self.purge_packages().await?;
        let versions = self.purge_versions().await?;
        let blobs = self.purge_blobs().await?;
        Ok(packages || versions || blobs)
    }

    async fn purge_packages(&self) -> Result<bool, RegistryError> {
        let now = self.db.now();
        let due = "SELECT id, owner_id, type, name_key FROM registry_packages \
             WHERE purge_after <= $1 ORDER BY purge_after, id LIMIT 1";
        let due: Option<(PackageId, AccountId, String, String)> =
            self.db.fetch_optional(sql!(due, now)).await?;
        let Some((id, owner, package_type, name)) = due else {
            return Ok(false);
        };
        // From here on no frontend can restore the package, whatever its clock says.
        let claim =
            "UPDATE registry_packages SET purge_after = 0 WHERE id = $1 AND purge_after <= $2";
        let mut batch = Batch::from(sql!(claim, id, now).guarded(Guard::Rows(1)));
        // Tags and indexes are newer than what they need, so this order skips few rows.
        let roots = format!(
            "SELECT v.id FROM registry_versions v WHERE v.package_id = $1 AND {NO_PARENT} \
             ORDER BY v.created DESC, v.id DESC LIMIT {PURGE_VERSIONS}"
        );
        let versions: Vec<VersionId> = self.db.fetch_all(sql!(roots, id)).await?;
        if versions.is_empty() {
            for table in ["registry_aliases", "registry_downloads"] {
                batch.push(sql!(
                    format!("DELETE FROM {table} WHERE package_id = $1"),
                    id
                ));
            }
            batch.push(bindings::keep_name(owner, &package_type, &name));
            let owner = sql!("SELECT owner_id FROM registry_packages WHERE id = $1", id);
            batch.push(Published::Packages.record(owner));
            batch.push(sql!("DELETE FROM registry_packages WHERE id = $1", id));
        } else {
            batch.extend(remove_versions(&versions));
        }
        self.try_execute(batch).await?;
        Ok(true)
    }

    async fn purge_versions(&self) -> Result<bool, RegistryError> {
        let now = self.db.now();
        let due = format!(
            "SELECT v.id FROM registry_versions v WHERE v.purge_after <= $1 AND {NO_PARENT} \
             ORDER BY v.purge_after, v.id LIMIT {PURGE_VERSIONS}"
        );
        let versions: Vec<VersionId> = self.db.fetch_all(sql!(due, now)).await?;
        if versions.is_empty() {
            return Ok(false);
        }
        let still_due = SqlBuilder::new(sql!(
            "SELECT id FROM registry_versions WHERE purge_after + 0 <= $1",
            now
        ))
        .push_in("AND id", &versions)
        .build();
        let mut batch = Batch::from(still_due.guarded(Guard::Rows(versions.len() as u64)));
        batch.extend(remove_versions(&versions));
        self.try_execute(batch).await?;
        Ok(true)
    }

    async fn purge_blobs(&self) -> Result<bool, RegistryError> {
        let due = format!(
            "SELECT id FROM registry_blobs WHERE expires <= $1 ORDER BY expires, id LIMIT {PURGE_BLOBS}"
        );
        let ids: Vec<String> = self.db.fetch_all(sql!(due, self.db.now())).await?;
        if !ids.is_empty() {
            self.db.execute(self.release_unused_blobs(&ids)).await?;
        }
        Ok(!ids.is_empty())
    }

    /// Statements that drop those of the given blobs that have expired and that no file uses.
    pub(crate) fn release_unused_blobs(&self, ids: &[String]) -> Vec<Statement> {
        let mut expired = with_ids("id IN ({ids})", ids.iter().cloned());
        expired.params.push(platform_db::time(self.db.now()));
        let condition = format!(
            "{} AND expires + 0 <= ${}",
            expired.sql,
            expired.params.len()
        );
        let statement = |sql: String| Statement::new(sql, expired.params.iter().cloned());
        let mut statements = vec![statement(format!(
            "UPDATE registry_blobs SET expires = NULL WHERE {condition} \
             AND EXISTS (SELECT 1 FROM registry_files f WHERE f.blob_id = registry_blobs.id)"
        ))];
        let holders = format!("SELECT id FROM registry_blobs WHERE {condition}");
        statements.extend(
            self.blobs
                .release(REFERENCE_KIND, &holders, expired.params.clone()),
        );
        statements.push(statement(format!(
            "DELETE FROM registry_blobs WHERE {condition}"
        )));
        statements
    }
}

/// Statements that remove versions without parents, and mark their blobs for the next check.
fn remove_versions(ids: &[VersionId]) -> impl Iterator<Item = Statement> {
    [
        "UPDATE registry_blobs SET expires = 0 WHERE expires IS NULL \
         AND id IN (SELECT blob_id FROM registry_files WHERE version_id IN ({ids}))",
        "DELETE FROM registry_files WHERE version_id IN ({ids})",
        "DELETE FROM registry_details WHERE version_id IN ({ids})",
        "DELETE FROM registry_aliases WHERE package_id IN (SELECT package_id FROM registry_versions WHERE id IN ({ids})) \
         AND EXISTS (SELECT 1 FROM registry_versions v WHERE v.id IN ({ids}) \
         AND v.package_id = registry_aliases.package_id AND v.version = registry_aliases.version)",
        "DELETE FROM registry_dependencies WHERE version_id IN ({ids})",
        "DELETE FROM registry_edges WHERE parent_id IN ({ids})",
        "DELETE FROM registry_absent_parts WHERE parent_id IN ({ids})",
        "DELETE FROM registry_versions WHERE id IN ({ids})",
    ]
    .into_iter()
    .map(|sql| with_ids(sql, ids.iter().copied()))
}

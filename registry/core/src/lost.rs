//! Versions with lost files, which their publishers may send again.

use frontend_core::permission::Write;
use platform_blobs::is_lost_sql;
use platform_blobs::limits::REPAIR_WINDOW;
use platform_db::sql;
use runtime::Timestamp;

use crate::registry::search_text;
use crate::{Authorized, NewRelease, Registry, RegistryError, VersionId};

impl Registry {
    /// Returns whether a file of a version, or of one of its parts, is lost.
    #[boxed::future]
    pub async fn has_lost_files(&self, version: VersionId) -> Result<bool, RegistryError> {
        let select = format!(
            "SELECT f.id FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id WHERE f.version_id IN \
             (SELECT CAST($1 AS BIGINT) UNION SELECT child_id FROM registry_edges WHERE parent_id = $1) AND {} LIMIT 1",
            is_lost_sql("b")
        );
        let file: Option<i64> = self.db.fetch_optional(sql!(select, version)).await?;
        Ok(file.is_some())
    }

    /// Returns whether files, each a name and a SHA-256, are those of a version that has a lost or just repaired file.
    /// Clients send all files of a version, and stop at the first conflict.
    #[boxed::future]
    pub async fn is_repair(
        &self,
        target: &Authorized<Write>,
        release: &NewRelease,
        files: &[(String, String)],
    ) -> Result<bool, RegistryError> {
        let Some(package) = &target.package else {
            return Ok(false);
        };
        let since = (self.db.now().millis()).saturating_sub(REPAIR_WINDOW.as_secs() * 1000);
        let query = sql!(
            "SELECT f.name, b.sha256, (SELECT count(*) FROM lost_blobs l WHERE l.sha256 = b.sha256 \
             AND l.domain = b.domain AND coalesce(l.repaired, $3) >= $3) AS lost \
             FROM registry_versions v JOIN registry_files f ON f.version_id = v.id \
             JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE v.package_id = $1 AND v.version_key = $2 AND v.deletion IS NULL",
            package.id,
            search_text(release.key()),
            Timestamp(since),
        );
        let stored: Vec<(String, String, u64)> = self.db.fetch_all(query).await?;
        let is_stored = |file: &(String, String)| {
            (stored.iter()).any(|(name, sha256, _)| (name, sha256) == (&file.0, &file.1))
        };
        Ok(stored.iter().any(|it| it.2 > 0) && files.iter().all(is_stored))
    }
}

//! Writing a version that another owner on this instance has. Its content is referenced, not copied.

use std::collections::BTreeMap;
use std::time::Duration;

use chunking::Hashes;
use frontend_core::permission::Write;
use hex::FromHex;
use platform_blobs::{Blob, Reference, WriteOptions};
use platform_db::{Batch, SqlBuilder, sql};
use runtime::Timestamp;

use super::{FileRecord, ImportOptions, Imported, VersionRecord};
use crate::content::REFERENCE_KIND;
use crate::limits::INDEX_ROWS;
use crate::package::{JOIN_REPOSITORY, VISIBILITY};
use crate::{Authorized, Registry, RegistryError, Visibility};

/// The blobs that one batch references, with three statements each.
const LINKS_PER_BATCH: usize = storage_node_api::limits::MAX_STATEMENTS / 3;

impl Registry {
    /// Returns a package's visibility, or the one that it would get if the viewer created it now.
    #[boxed::future]
    pub async fn prospective_visibility(
        &self,
        target: &Authorized<Write>,
    ) -> Result<Visibility, RegistryError> {
        if let Some(package) = &target.package {
            return Ok(package.visibility);
        }
        let job = target.viewer.user().and_then(|user| user.job);
        let select = format!(
            "SELECT {VISIBILITY} AS visibility FROM (SELECT u.id AS owner_id, \
             CAST($2 AS BIGINT) AS repository_id, coalesce((SELECT default_visibility \
             FROM registry_owners WHERE owner_id = $1), 'inherit') AS visibility \
             FROM users u WHERE u.id = $1) p {JOIN_REPOSITORY}"
        );
        let query = sql!(select, target.owner.id, job.map(|job| job.repository));
        Ok(self.db.fetch_one(query).await?)
    }

    /// Charges an owner's quota for those of the blobs that its live versions do not have yet.
    #[boxed::future]
    pub async fn charge_new_content(
        &self,
        target: &Authorized<Write>,
        blobs: &[Blob],
    ) -> Result<(), RegistryError> {
        let select = "SELECT DISTINCT b.sha256 FROM registry_blobs b WHERE b.owner_id = $1 \
             AND EXISTS (SELECT 1 FROM registry_files f JOIN registry_versions v ON v.id = f.version_id \
             JOIN registry_packages p ON p.id = v.package_id \
             WHERE f.blob_id = b.id AND v.deletion IS NULL AND p.tombstone + 0 = 0)";
        let mut sizes =
            BTreeMap::from_iter(blobs.iter().map(|it| (it.digest.to_string(), it.size)));
        for group in blobs.chunks(INDEX_ROWS) {
            let query = SqlBuilder::new(sql!(select, target.owner.id))
                .push_in("AND b.sha256", group.iter().map(|it| it.digest.to_string()))
                .build();
            for digest in self.db.fetch_all::<String>(query).await? {
                sizes.remove(&digest);
            }
        }
        self.charge_quota(target, sizes.values().sum()).await
    }

    /// Writes a record that has `promoted_from`, with the blobs of its files in their order. The caller
    /// has checked that the viewer may read them, and has charged the quota. `storage` is for content
    /// of another deduplication domain, which must be copied.
    ///
    /// As in a push, a tag moves and a deleted image is restored. A live version keeps its state.
    #[boxed::future]
    pub async fn promote_version(
        &self,
        target: &Authorized<Write>,
        mut record: VersionRecord,
        blobs: &[Blob],
        options: ImportOptions,
        storage: &WriteOptions,
    ) -> Result<Imported, RegistryError> {
        let replaced = sql!(
            "SELECT v.changed FROM registry_versions v JOIN registry_versions t ON t.id = v.target_id \
             WHERE v.package_id = $1 AND v.version = $2 AND (v.deletion IS NOT NULL OR t.version <> $3)",
            target.package.as_ref().map_or(0, |it| it.id.0),
            record.version,
            record.target.as_ref().unwrap_or(&record.version),
        );
        let replaced: Option<Timestamp> = self.db.fetch_optional(replaced).await?;
        record.published = self.db.now();
        record.changed = match replaced {
            Some(old) => record.published.max(old.plus(Duration::from_millis(1))),
            None if record.target.is_some() => record.published,
            None => Timestamp(0),
        };
        let missing = match self.import_version(target, &record, options).await? {
            Imported::Missing(digests) => digests,
            result => return Ok(result),
        };
        let mut files = Vec::from_iter(record.files.iter().zip(blobs));
        files.retain(|(file, _)| missing.binary_search(&file.sha256).is_ok());
        for group in files.chunks(LINKS_PER_BATCH) {
            self.share_content(target, group, storage).await?;
        }
        self.import_version(target, &record, options).await
    }

    /// Adds blobs to a package name, where they expire unless a version claims them.
    async fn share_content(
        &self,
        target: &Authorized<Write>,
        files: &[(&FileRecord, &Blob)],
        storage: &WriteOptions,
    ) -> Result<(), RegistryError> {
        let mut batch = Batch::new();
        for (file, blob) in files {
            if blob.domain == storage.domain {
                let (id, insert) = self.insert_blob(target, blob, &hashes(file));
                batch.extend(self.blobs.link(blob, &Reference::new(REFERENCE_KIND, id)));
                batch.push(insert);
            } else {
                let copy = self.blobs.copy(blob, storage).await?;
                let (id, insert) = self.insert_blob(target, &copy.blob, &copy.hashes);
                let reference = Reference::new(REFERENCE_KIND, id);
                self.blobs.commit(&copy, &reference, vec![insert]).await?;
            }
        }
        match batch.is_empty() || self.try_execute(batch).await? {
            true => Ok(()),
            false => Err(RegistryError::Contended),
        }
    }
}

fn hashes(file: &FileRecord) -> Hashes {
    fn decode<T: FromHex>(text: Option<&str>) -> Option<T> {
        T::from_hex(text?).ok()
    }
    Hashes {
        sha512: decode(file.sha512.as_deref()),
        sha1: decode(file.sha1.as_deref()),
        md5: decode(file.md5.as_deref()),
        ..Hashes::default()
    }
}

//! The space that a removal frees.
//!
//! Content is freed if the removal takes all live files that have its digest. Deleted versions do not count as
//! holders, because they are purged earlier. So the results of successive removals add up.

use std::collections::{BTreeMap, BTreeSet};

use chunking::BlobId;
use domain::AccountId;
use platform_db::{SqlBuilder, sql};
use serde::Deserialize;

use crate::content::parse_blob_id;
use crate::limits::{FREED_FILES, FREED_KEYS};
use crate::query::{IS_LIVE, JOIN_HOLDERS, is_held_elsewhere};
use crate::{Registry, RegistryError, VersionId};

/// Versions and single files of one owner that are about to be removed.
#[derive(Debug, Default)]
pub struct RemovalSet {
    versions: BTreeSet<VersionId>,
    files: BTreeMap<VersionId, BTreeSet<String>>,
}

impl RemovalSet {
    /// Adds whole versions. The caller also names the parts and signatures that go with them.
    pub fn add_versions(&mut self, versions: impl IntoIterator<Item = VersionId>) {
        self.versions.extend(versions);
    }

    /// Adds some files of a version.
    pub fn add_files(&mut self, version: VersionId, names: &[String]) {
        let files = self.files.entry(version).or_default();
        files.extend(names.iter().cloned());
    }

    fn contains(&self, file: &File) -> bool {
        let names = self.files.get(&file.version_id);
        self.versions.contains(&file.version_id) || names.is_some_and(|it| it.contains(&file.name))
    }
}

/// The space that a removal frees once it is purged, before compression and replication.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Freed {
    /// The distinct content that no other live version of the owner has.
    pub bytes: u64,
    /// The part of `bytes` that another owner or feature stores too. Only site administrators may see it.
    pub held_elsewhere: u64,
}

#[derive(Deserialize)]
struct File {
    version_id: VersionId,
    name: String,
    #[serde(deserialize_with = "parse_blob_id")]
    sha256: BlobId,
}

impl Registry {
    /// Computes the space that a removal frees. Call it before the removal.
    #[boxed::future]
    pub async fn freed_bytes(
        &self,
        owner: AccountId,
        set: &RemovalSet,
    ) -> Result<Freed, RegistryError> {
        let mut by_count = BTreeMap::<u64, Vec<BlobId>>::new();
        for (digest, count) in self.count_removed_files(set).await? {
            by_count.entry(count).or_default().push(digest);
        }
        let sums = format!(
            "SELECT CAST(coalesce(sum(d.size), 0) AS BIGINT) AS bytes, \
             CAST(coalesce(sum(CASE WHEN {} THEN d.size ELSE 0 END), 0) AS BIGINT) AS held_elsewhere \
             FROM (SELECT owner_id, sha256, max(domain) AS domain, max(size) AS size \
             FROM registry_blobs WHERE owner_id = $1",
            is_held_elsewhere()
        );
        // It looks for one live file more than are removed, and so does not count all users of a base layer.
        let has_no_other = format!(
            "GROUP BY owner_id, sha256) AS d WHERE (SELECT 1 FROM registry_blobs b {JOIN_HOLDERS} \
             WHERE b.owner_id = d.owner_id AND b.sha256 = d.sha256 AND {IS_LIVE} LIMIT 1 OFFSET $1) IS NULL"
        );
        let mut freed = Freed::default();
        for (count, digests) in by_count {
            for digests in digests.chunks(FREED_KEYS) {
                let query = SqlBuilder::new(sql!(sums.as_str(), owner))
                    .push_in("AND sha256", digests.iter().map(BlobId::to_string))
                    .push(sql!(has_no_other.as_str(), count))
                    .build();
                let (bytes, held_elsewhere): (u64, u64) = self.db.fetch_one(query).await?;
                freed.bytes += bytes;
                freed.held_elsewhere += held_elsewhere;
            }
        }
        Ok(freed)
    }

    /// Counts the live files of a set by their digests.
    async fn count_removed_files(
        &self,
        set: &RemovalSet,
    ) -> Result<BTreeMap<BlobId, u64>, RegistryError> {
        const SELECT: &str = "SELECT f.version_id, f.name, b.sha256 FROM registry_files f \
             CROSS JOIN registry_versions v ON v.id = f.version_id CROSS JOIN registry_blobs b ON b.id = f.blob_id \
             WHERE v.deletion IS NULL AND (f.version_id + 0 > $1 OR f.name || '' > $2)";
        let mut ids = Vec::from_iter(set.versions.iter().chain(set.files.keys()).copied());
        ids.sort_unstable();
        ids.dedup();
        // A query starts in the version at `start`, after the file `after`.
        let (mut counts, mut start, mut after) = (BTreeMap::new(), 0, String::new());
        while start < ids.len() {
            let end = ids.len().min(start + FREED_KEYS);
            let query = SqlBuilder::new(sql!(SELECT, ids[start], after))
                .push_in("AND f.version_id", &ids[start..end])
                .push(sql!("ORDER BY f.version_id, f.name LIMIT $1", FREED_FILES))
                .build();
            let files: Vec<File> = self.db.fetch_all(query).await?;
            for file in files.iter().filter(|file| set.contains(file)) {
                *counts.entry(file.sha256).or_default() += 1;
            }
            (start, after) = match files.get(FREED_FILES - 1) {
                Some(last) => (
                    ids.partition_point(|id| *id < last.version_id),
                    last.name.clone(),
                ),
                None => (end, String::new()),
            };
        }
        Ok(counts)
    }
}

//! The blobs of a package name: uploaded, waiting to be claimed, or used by files.
//!
//! Blobs are found by digest only within one package name, so knowing a digest grants nothing.

use chunking::{BlobId, Hashes};
use domain::accounts::{NAMED_OWNER, USER_IS_LISTED};
use domain::{Action, RepositoryKey};
use frontend_core::permission::Write;
use platform_blobs::{Blob, Reference, StagedBlob, WriteOptions, is_lost_sql};
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::package::{GRANTING_REPOSITORY, JOIN_REPOSITORY, VISIBILITY};
use crate::{Authorized, Guarded, PackageKey, Registry, RegistryError, Visibility};

/// The kind of the blob references that `registry_blobs` rows hold.
pub(crate) const REFERENCE_KIND: &str = "package";

/// The digest by which a blob is looked up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContentDigest {
    /// SHA-256, which every blob has.
    Sha256([u8; 32]),
    /// SHA-512, which a blob has if it was computed during the upload.
    Sha512([u8; 64]),
}

impl ContentDigest {
    fn column_and_value(&self) -> (&'static str, String) {
        match self {
            Self::Sha256(hash) => ("sha256", hex::encode(hash)),
            Self::Sha512(hash) => ("sha512", hex::encode(hash)),
        }
    }
}

/// A blob of a package name.
#[derive(Clone, Debug, Deserialize)]
pub struct PackageBlob {
    pub(crate) id: String,
    owner_id: i64,
    owner: Box<str>,
    package_type: Box<str>,
    name_key: String,
    visibility: Visibility,
    granting_repository: Option<RepositoryKey>,
    domain: DedupDomain,
    size: u64,
    #[serde(deserialize_with = "parse_blob_id")]
    sha256: BlobId,
    sha512: Option<String>,
    expires: Option<Timestamp>,
    /// A live version that has this blob as a file.
    used_by: Option<String>,
    /// Whether a part of it is lost from storage, so that it has to be uploaded again.
    pub is_lost: bool,
}

pub(crate) fn parse_blob_id<'de, D: serde::Deserializer<'de>>(
    column: D,
) -> Result<BlobId, D::Error> {
    String::deserialize(column)?
        .parse()
        .map_err(serde::de::Error::custom)
}

impl PackageBlob {
    /// The blob in the blob store.
    pub fn blob(&self) -> Blob {
        Blob::new(self.domain, self.sha256, self.size)
    }

    /// The lower-case name of its package.
    pub fn package_name(&self) -> &str {
        &self.name_key
    }

    /// Whether it has the given digest.
    pub fn has_digest(&self, digest: &ContentDigest) -> bool {
        match digest {
            ContentDigest::Sha256(hash) => self.sha256.as_bytes() == hash,
            ContentDigest::Sha512(hash) => self.sha512 == Some(hex::encode(hash)),
        }
    }

    /// Blobs that only deleted versions use cannot be downloaded.
    fn is_readable(&self, now: Timestamp) -> bool {
        self.used_by.is_some() || self.expires.is_some_and(|expires| expires > now)
    }

    fn guarded(self) -> Guarded<Self> {
        let key = PackageKey {
            owner: self.owner.to_string(),
            package_type: self.package_type.to_string(),
            name: self.name_key.clone(),
        };
        let (owner, visibility, repository) =
            (self.owner_id, self.visibility, self.granting_repository);
        Guarded::new(self, key, owner, visibility, repository)
    }
}

/// Selects the [`PackageBlob`] rows `b` of the key's owner and type.
fn select_blobs(key: &PackageKey) -> SqlBuilder {
    let is_lost = is_lost_sql("b");
    // The subquery starts from the blob's files: `+ 0` keeps it off the package's versions.
    SqlBuilder::new(sql!(
        format!(
            "SELECT b.id, b.owner_id, CAST($1 AS TEXT) AS owner, b.type AS package_type, b.name_key, \
             {VISIBILITY} AS visibility, b.domain, b.size, \
             b.sha256, b.sha512, b.expires, {GRANTING_REPOSITORY} AS granting_repository, \
             CASE WHEN {is_lost} THEN 1 ELSE 0 END AS is_lost, \
             (SELECT v.version FROM registry_files f JOIN registry_versions v ON v.id = f.version_id \
              WHERE f.blob_id = b.id AND v.package_id + 0 = p.id AND v.deletion IS NULL \
              ORDER BY f.version_id LIMIT 1) AS used_by \
             FROM registry_blobs b LEFT JOIN registry_packages p ON p.owner_id = b.owner_id \
             AND p.type = b.type AND p.name_key = b.name_key AND p.tombstone = 0 {JOIN_REPOSITORY} \
             WHERE b.owner_id = (SELECT u.id FROM users u WHERE u.id = {NAMED_OWNER} AND {USER_IS_LISTED}) \
             AND b.type = $2"
        ),
        key.owner_key(),
        key.package_type,
    ))
}

/// Derives the id of a blob's row, so that concurrent uploads agree on it without a lookup.
pub(crate) fn blob_row_id(target: &Authorized<Write>, digest: BlobId) -> String {
    let (owner, key) = (target.owner.id, &target.key);
    let identity = format!("{owner}/{}/{}/{digest}", key.package_type, key.name_key());
    hex::encode(&BlobId::of(identity.as_bytes()).as_bytes()[..16])
}

/// The most packages examined for a blob whose package is not named.
const MOUNT_CANDIDATES: u32 = 16;

impl Registry {
    /// The options for storing content of this package, in its owner's deduplication domain.
    pub fn write_options(&self, target: &Authorized<Write>) -> WriteOptions {
        WriteOptions {
            max_size: self.config.max_file_bytes,
            ..WriteOptions::new(self.state.dedup_domain(&target.owner.name))
        }
    }

    /// Finds a downloadable blob with one query.
    #[boxed::future]
    pub async fn find_blob(
        &self,
        key: &PackageKey,
        digest: &ContentDigest,
    ) -> Result<Option<Guarded<PackageBlob>>, RegistryError> {
        let found = self.blobs_by_digest(key, &[*digest]).await?.pop();
        let readable = found.filter(|blob| blob.is_readable(self.db.now()));
        Ok(readable.map(PackageBlob::guarded))
    }

    /// Finds a blob in any package of the target's owner and type that the viewer may read.
    #[boxed::future]
    pub async fn find_blob_of_owner(
        &self,
        target: &Authorized<Write>,
        digest: &ContentDigest,
    ) -> Result<Option<PackageBlob>, RegistryError> {
        let (column, value) = digest.column_and_value();
        let filter = format!("AND b.{column} = $1 ORDER BY b.name_key LIMIT {MOUNT_CANDIDATES}");
        let query = select_blobs(&target.key).push(sql!(filter, value)).build();
        let found: Vec<PackageBlob> = self.db.fetch_all(query).await?;
        let now = self.db.now();
        for blob in found {
            if blob.is_readable(now)
                && let Ok(blob) = self.read(&target.viewer, blob.guarded()).await
            {
                return Ok(Some(blob));
            }
        }
        Ok(None)
    }

    /// Returns the blobs with these digests that a new version can claim. They include blobs of
    /// deleted versions, so a push survives a delete that happens while it runs.
    #[boxed::future]
    pub async fn claimable_blobs(
        &self,
        target: &Authorized<Write>,
        digests: &[ContentDigest],
    ) -> Result<Vec<PackageBlob>, RegistryError> {
        self.blobs_by_digest(&target.key, digests).await
    }

    async fn blobs_by_digest(
        &self,
        key: &PackageKey,
        digests: &[ContentDigest],
    ) -> Result<Vec<PackageBlob>, RegistryError> {
        let mut by_column = digests
            .iter()
            .map(ContentDigest::column_and_value)
            .collect::<Vec<_>>();
        by_column.sort();
        let mut blobs = Vec::new();
        for group in by_column.chunk_by(|a, b| a.0 == b.0) {
            let query = select_blobs(key)
                .push(sql!("AND b.name_key = $1", key.name_key()))
                .push_in(
                    &format!("AND b.{}", group[0].0),
                    group.iter().map(|(_, value)| value),
                )
                .build();
            blobs.extend(self.db.fetch_all(query).await?);
        }
        Ok(blobs)
    }

    /// Adds uploaded content to a package name. It expires unless a version claims it.
    #[boxed::future]
    pub async fn add_blob(
        &self,
        target: &Authorized<Write>,
        staged: &StagedBlob,
    ) -> Result<(), RegistryError> {
        self.charge_quota(target, staged.blob.size).await?;
        let (id, insert) = self.insert_blob(target, &staged.blob, &staged.hashes);
        let reference = Reference::new(REFERENCE_KIND, id);
        self.blobs.commit(staged, &reference, vec![insert]).await?;
        Ok(())
    }

    /// Adds a blob of another package, as [`add_blob`](Self::add_blob) does. Content is copied only
    /// between deduplication domains. Returns `false` if the blob is lost, or was collected meanwhile.
    #[boxed::future]
    pub async fn mount_blob(
        &self,
        target: &Authorized<Write>,
        source: &PackageBlob,
        options: &WriteOptions,
    ) -> Result<bool, RegistryError> {
        if source.is_lost {
            return Ok(false);
        }
        let blob = source.blob();
        if blob.domain != options.domain {
            self.add_blob(target, &self.blobs.copy(&blob, options).await?)
                .await?;
            return Ok(true);
        }
        if source.owner_id != target.owner.id.0 {
            self.charge_quota(target, blob.size).await?;
        }
        let hashes = Hashes {
            sha512: source
                .sha512
                .as_ref()
                .and_then(|text| hex::FromHex::from_hex(text).ok()),
            ..Hashes::default()
        };
        let (id, insert) = self.insert_blob(target, &blob, &hashes);
        let mut batch = Batch::from(self.blobs.link(&blob, &Reference::new(REFERENCE_KIND, id)));
        batch.push(insert);
        self.try_execute(batch).await
    }

    /// Returns the id of the blob's row, and a statement that creates it or renews its expiry.
    pub(crate) fn insert_blob(
        &self,
        target: &Authorized<Write>,
        blob: &Blob,
        hashes: &Hashes,
    ) -> (String, Statement) {
        let (owner, package_type, name) = (
            target.owner.id,
            &target.key.package_type,
            target.key.name_key(),
        );
        let id = blob_row_id(target, blob.digest);
        let statement = sql!(
            "INSERT INTO registry_blobs \
             (id, owner_id, type, name_key, domain, size, sha256, sha512, sha1, md5, expires) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) \
             ON CONFLICT (id) DO UPDATE SET expires = excluded.expires, \
             sha512 = coalesce(excluded.sha512, registry_blobs.sha512), \
             sha1 = coalesce(excluded.sha1, registry_blobs.sha1), \
             md5 = coalesce(excluded.md5, registry_blobs.md5)",
            id,
            owner.0,
            package_type,
            name,
            blob.domain.0,
            blob.size,
            blob.digest.to_string(),
            hashes.sha512.map(hex::encode),
            hashes.sha1.map(hex::encode),
            hashes.md5.map(hex::encode),
            self.db.now().plus(self.config.unclaimed_blob_expiry),
        );
        (id, statement)
    }

    /// Postpones the expiry of an unclaimed blob that a publisher has just found and will not
    /// upload again. It writes at most once per half of the expiry period.
    #[boxed::future]
    pub async fn keep_blob(
        &self,
        viewer: &domain::Viewer,
        blob: &PackageBlob,
    ) -> Result<(), RegistryError> {
        let (now, period) = (self.db.now(), self.config.unclaimed_blob_expiry);
        let expires_soon = blob.used_by.is_none() && blob.expires < Some(now.plus(period / 2));
        if expires_soon
            && (self
                .unguard(viewer, Action::Write, blob.clone().guarded())
                .await)
                .is_ok()
        {
            let renew = "UPDATE registry_blobs SET expires = $1 WHERE id = $2";
            self.db
                .execute(sql!(renew, now.plus(period), blob.id))
                .await?;
        }
        Ok(())
    }

    /// Deletes a blob that no live version uses, and returns whether there was one. The bytes of
    /// a deleted version stay until it is purged, so that it can be restored whole.
    #[boxed::future]
    pub async fn delete_blob(
        &self,
        target: &Authorized<Write>,
        digest: &ContentDigest,
    ) -> Result<bool, RegistryError> {
        let Some(blob) = self.blobs_by_digest(&target.key, &[*digest]).await?.pop() else {
            return Ok(false);
        };
        if let Some(version) = blob.used_by {
            return Err(RegistryError::InUse(version));
        }
        let expire = sql!(
            "UPDATE registry_blobs SET expires = 0 WHERE id = $1",
            blob.id
        );
        let mut batch = Batch::from(expire.guarded(Guard::Rows(1)));
        batch.extend(self.release_unused_blobs(&[blob.id]));
        self.try_execute(batch).await
    }
}

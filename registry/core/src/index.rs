//! The model from which a package type renders its indexes, and reading it from the database.

use std::collections::{BTreeMap, HashMap};

use chunking::BlobId;
use platform_blobs::Blob;
use platform_db::{SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use storage_node_api::DedupDomain;

use crate::content::parse_blob_id;
use crate::limits::{INDEX_CHARS, INDEX_ROWS};
use crate::{PackageHead, PackageId, Registry, RegistryError, VersionId, VersionState};

/// A package with its live versions, local or from an upstream registry.
#[derive(Clone, Debug, Default)]
pub struct PackageIndex {
    /// Its name as first published.
    pub name: String,
    /// Its versions. The protocol layer sorts them in the type's order, lowest first.
    pub releases: Vec<Release>,
    /// Names for versions, such as npm's dist-tags. Each value is in `releases`.
    pub aliases: BTreeMap<String, String>,
}

/// A live version with its files.
#[derive(Clone, Debug, Default)]
pub struct Release {
    /// The version string.
    pub version: String,
    /// Active, deprecated or yanked.
    pub state: VersionState,
    /// The reason for that state.
    pub reason: String,
    /// Type-specific JSON.
    pub metadata: String,
    /// The time of publishing. `None` if an upstream does not state it.
    pub published: Option<Timestamp>,
    /// Its files, ordered by name if they are local.
    pub files: Vec<ReleaseFile>,
}

/// A file of a version.
#[derive(Clone, Debug, Default)]
pub struct ReleaseFile {
    /// Its name, which is unique within the version.
    pub name: String,
    /// Its length. 0 if an upstream does not state it.
    pub size: u64,
    /// Its hashes. A local file has at least SHA-256 and those that its type needs.
    pub checksums: Checksums,
    /// Type-specific JSON.
    pub metadata: String,
    /// The time at which it was added. `None` if an upstream does not state it.
    pub published: Option<Timestamp>,
    /// The place of its content.
    pub source: FileSource,
}

/// Hashes in lower-case hexadecimal. An unknown one is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Checksums {
    /// SHA-256.
    pub sha256: String,
    /// SHA-512.
    pub sha512: String,
    /// SHA-1.
    pub sha1: String,
    /// MD5.
    pub md5: String,
}

/// The place of a file's content.
#[derive(Clone, Debug)]
pub enum FileSource {
    /// The blob of a local version.
    Stored(Blob, PackageId, VersionId),
    /// An absolute URL, or a path relative to the upstream registry.
    Upstream(String),
}

impl Default for FileSource {
    fn default() -> Self {
        Self::Upstream(String::new())
    }
}

impl Checksums {
    /// Converts computed hashes.
    pub fn of(hashes: &chunking::Hashes) -> Self {
        Self {
            sha256: hashes.sha256.map(hex::encode).unwrap_or_default(),
            sha512: hashes.sha512.map(hex::encode).unwrap_or_default(),
            sha1: hashes.sha1.map(hex::encode).unwrap_or_default(),
            md5: hashes.md5.map(hex::encode).unwrap_or_default(),
        }
    }

    /// Returns the functions whose hashes are known.
    pub fn kinds(&self) -> chunking::DigestSet {
        use chunking::DigestKind::{Md5, Sha1, Sha256, Sha512};
        let all = [
            (Sha256, &self.sha256),
            (Sha512, &self.sha512),
            (Sha1, &self.sha1),
            (Md5, &self.md5),
        ];
        all.into_iter()
            .filter(|it| !it.1.is_empty())
            .map(|it| it.0)
            .collect()
    }

    /// Compares these hashes with the non-empty ones of `expected`, and describes a difference.
    pub fn verify(&self, expected: &Self) -> Result<(), String> {
        for (name, actual, expected) in [
            ("SHA-256", &self.sha256, &expected.sha256),
            ("SHA-512", &self.sha512, &expected.sha512),
            ("SHA-1", &self.sha1, &expected.sha1),
            ("MD5", &self.md5, &expected.md5),
        ] {
            if !expected.is_empty() && !actual.eq_ignore_ascii_case(expected) {
                return Err(format!(
                    "the file's {name} checksum is {actual}, but {expected:.128} was announced"
                ));
            }
        }
        Ok(())
    }
}

impl PackageIndex {
    /// Finds a version by its exact string.
    pub fn release(&self, version: &str) -> Option<&Release> {
        self.releases
            .iter()
            .find(|release| release.version == version)
    }

    /// Returns all files with their versions.
    pub fn files(&self) -> impl DoubleEndedIterator<Item = (&Release, &ReleaseFile)> {
        (self.releases.iter())
            .flat_map(|release| release.files.iter().map(move |file| (release, file)))
    }

    /// Finds a file by name in any version.
    pub fn file(&self, name: &str) -> Option<(&Release, &ReleaseFile)> {
        self.files().rfind(|(_, file)| file.name == name)
    }
}

impl Release {
    /// Finds a file by name.
    pub fn file(&self, name: &str) -> Option<&ReleaseFile> {
        self.files.iter().find(|file| file.name == name)
    }

    /// Whether the version is yanked.
    pub fn is_yanked(&self) -> bool {
        self.state == VersionState::Yanked
    }
}

#[derive(Deserialize)]
struct VersionRow {
    id: VersionId,
    package_id: PackageId,
    version: String,
    state: VersionState,
    reason: String,
    metadata: String,
    created: Timestamp,
}

/// Selects [`FileRow`]s as `f`.
const SELECT_FILES: &str = "SELECT f.version_id, f.name, f.metadata, f.created, b.domain, b.size, \
     b.sha256, b.sha512, b.sha1, b.md5 FROM registry_files f JOIN registry_blobs b ON b.id = f.blob_id";

#[derive(Deserialize)]
struct FileRow {
    version_id: VersionId,
    name: String,
    metadata: String,
    created: Timestamp,
    domain: DedupDomain,
    size: u64,
    #[serde(deserialize_with = "parse_blob_id")]
    sha256: BlobId,
    sha512: Option<String>,
    sha1: Option<String>,
    md5: Option<String>,
}

impl FileRow {
    fn into_file(self, package: PackageId) -> ReleaseFile {
        let blob = Blob::new(self.domain, self.sha256, self.size);
        ReleaseFile {
            name: self.name,
            size: self.size,
            checksums: Checksums {
                sha256: hex::encode(self.sha256.as_bytes()),
                sha512: self.sha512.unwrap_or_default(),
                sha1: self.sha1.unwrap_or_default(),
                md5: self.md5.unwrap_or_default(),
            },
            metadata: self.metadata,
            published: Some(self.created),
            source: FileSource::Stored(blob, package, self.version_id),
        }
    }
}

impl Registry {
    /// Reads the files of one live version, ordered by name.
    #[boxed::future]
    pub async fn read_files(
        &self,
        package: &PackageHead,
        version: &str,
    ) -> Result<Vec<ReleaseFile>, RegistryError> {
        let query = format!(
            "{SELECT_FILES} JOIN registry_versions v ON v.id = f.version_id \
             WHERE v.package_id = $1 AND v.version = $2 AND v.deletion IS NULL"
        );
        let mut rows: Vec<FileRow> = self.db.fetch_all(sql!(query, package.id, version)).await?;
        if rows.is_empty() {
            return Err(RegistryError::VersionNotFound);
        }
        rows.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(rows
            .into_iter()
            .map(|row| row.into_file(package.id))
            .collect())
    }

    /// Reads the indexes of at most 1,000 packages, in their order and with the oldest version
    /// first. An index may include changes that are newer than its head's revision.
    #[boxed::future]
    pub async fn read_indexes(
        &self,
        packages: &[&PackageHead],
        with_files: bool,
    ) -> Result<Vec<PackageIndex>, RegistryError> {
        let of_packages = |query: &str| {
            let ids = packages.iter().map(|package| package.id);
            SqlBuilder::new(sql!(query))
                .push_in("AND package_id", ids)
                .build()
        };
        let mut versions: Vec<VersionRow> = self
            .read_large_rows(
                of_packages(
                    "SELECT id, CAST(length(metadata) AS BIGINT) AS chars FROM registry_versions \
                     WHERE deletion IS NULL AND target_id = id",
                ),
                "SELECT id, package_id, version, state, reason, metadata, created \
                 FROM registry_versions WHERE id",
            )
            .await?;
        let sizes = of_packages(
            "SELECT f.id, CAST(length(f.metadata) AS BIGINT) AS chars FROM registry_versions v \
             JOIN registry_files f ON f.version_id = v.id WHERE v.deletion IS NULL",
        );
        let select = format!("{SELECT_FILES} WHERE f.id");
        let files: Vec<FileRow> = match with_files {
            true => self.read_large_rows(sizes, &select).await?,
            false => Vec::new(),
        };
        let aliases =
            of_packages("SELECT package_id, name, version FROM registry_aliases WHERE 1 = 1");
        let aliases: Vec<(PackageId, String, String)> = self.db.fetch_all(aliases).await?;

        let mut files_of: HashMap<VersionId, Vec<FileRow>> = HashMap::new();
        for file in files {
            files_of.entry(file.version_id).or_default().push(file);
        }
        let mut indexes: HashMap<PackageId, PackageIndex> = HashMap::new();
        versions.sort_by_key(|row| (row.created, row.id));
        for row in versions {
            // A version without files was deleted between the two queries.
            let mut files = files_of.remove(&row.id).unwrap_or_default();
            if with_files && files.is_empty() {
                continue;
            }
            files.sort_by(|a, b| a.name.cmp(&b.name));
            let files = files.into_iter().map(|file| file.into_file(row.package_id));
            indexes
                .entry(row.package_id)
                .or_default()
                .releases
                .push(Release {
                    version: row.version,
                    state: row.state,
                    reason: row.reason,
                    metadata: row.metadata,
                    published: Some(row.created),
                    files: files.collect(),
                });
        }
        for (package, name, version) in aliases {
            let index = indexes.entry(package).or_default();
            if index.release(&version).is_some() {
                index.aliases.insert(name, version);
            }
        }
        let named = |package: &&PackageHead| PackageIndex {
            name: package.name.clone(),
            ..indexes.remove(&package.id).unwrap_or_default()
        };
        Ok(packages.iter().map(named).collect())
    }

    /// Reads rows in groups that stay below the limit on a query's result. `sizes` selects the id
    /// and the metadata's length of each row, and `select` ends with the id's column.
    async fn read_large_rows<T: DeserializeOwned>(
        &self,
        sizes: Statement,
        select: &str,
    ) -> Result<Vec<T>, RegistryError> {
        let sizes: Vec<(i64, u64)> = self.db.fetch_all(sizes).await?;
        let (mut rows, mut rest) = (Vec::with_capacity(sizes.len()), &sizes[..]);
        while !rest.is_empty() {
            let mut total = 0;
            let fits = |(_, chars): &&(i64, u64)| {
                total += chars;
                total <= INDEX_CHARS
            };
            let count = rest.iter().take(INDEX_ROWS).take_while(fits).count();
            let group;
            (group, rest) = rest.split_at(count.max(1));
            let query = SqlBuilder::new(sql!(""))
                .push_in(select, group.iter().map(|(id, _)| *id))
                .build();
            rows.extend(self.db.fetch_all(query).await?);
        }
        Ok(rows)
    }
}

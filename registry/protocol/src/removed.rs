//! Putting cached files that an upstream has removed back into its index.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use registry_upstream::{ListedFile, Remote, RemovedVersions};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::content_dates::{CachedRelease, CachedReleases, version_key};
use crate::limits::{MAX_REMOVED_BYTES, REMOVED_FILE_ROWS};
use crate::upstream::Subject;
use crate::{
    Checksums, Context, FileSource, Format, PackageIndex, Release, ReleaseFile, Result,
    VersionState,
};

/// The reason that indexes give for the state of a removed version.
pub(crate) const REASON: &str = "This version was removed upstream and is served from the cache.";

/// Files by their package's lower-case name, their version and their own name.
pub(crate) type RemovedFiles = BTreeSet<(String, String, String)>;

/// An index's description of one file and its version. This is a stored format.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct FileRecord {
    is_yanked: bool,
    version_metadata: String,
    version_published: Option<Timestamp>,
    location: String,
    size: u64,
    sha256: String,
    sha512: String,
    sha1: String,
    md5: String,
    metadata: String,
    published: Option<Timestamp>,
}

impl FileRecord {
    pub(crate) fn of(release: &Release, file: &ReleaseFile) -> Self {
        let Checksums {
            sha256,
            sha512,
            sha1,
            md5,
        } = file.checksums.clone();
        Self {
            is_yanked: release.is_yanked()
                && ![REASON, crate::UNCACHED_REASON].contains(&release.reason.as_str()),
            version_metadata: release.metadata.clone(),
            version_published: release.published,
            location: match &file.source {
                FileSource::Upstream(location) => location.clone(),
                FileSource::Stored(..) => String::new(),
            },
            size: file.size,
            sha256,
            sha512,
            sha1,
            md5,
            metadata: file.metadata.clone(),
            published: file.published,
        }
    }

    /// Adds the file to its package, with its version in `state` if that is missing too. With `keeps_first`, the version's
    /// first file stays the first.
    fn restore(
        self,
        index: &mut PackageIndex,
        listed: &ListedFile,
        state: VersionState,
        keeps_first: bool,
    ) {
        let Self {
            sha256,
            sha512,
            sha1,
            md5,
            ..
        } = self;
        let file = ReleaseFile {
            name: listed.file_path.clone(),
            size: self.size,
            checksums: Checksums {
                sha256,
                sha512,
                sha1,
                md5,
            },
            metadata: self.metadata,
            published: self.published,
            source: FileSource::Upstream(self.location),
        };
        match index
            .releases
            .iter_mut()
            .find(|it| it.version == listed.version)
        {
            Some(_) if file.name.is_empty() => {}
            Some(Release { files, .. }) => {
                // Types rely on a single file staying the first, and on ordered files staying so.
                let at = match !keeps_first
                    && files.len() > 1
                    && files.is_sorted_by_key(|it| it.name.clone())
                {
                    true => files.partition_point(|it| it.name < file.name),
                    false => files.len(),
                };
                files.insert(at, file);
            }
            None => index.releases.push(Release {
                version: listed.version.clone(),
                state: if self.is_yanked {
                    VersionState::Yanked
                } else {
                    state
                },
                reason: REASON.to_owned(),
                metadata: self.version_metadata,
                published: self.version_published,
                files: Vec::from_iter(Some(file).filter(|it| !it.name.is_empty())),
            }),
        }
    }
}

/// Returns the state in which a removed version can be asked for, but does not become the newest.
fn state_of(
    format: &dyn Format,
    remote: &Remote,
    index: &PackageIndex,
    version: &str,
) -> VersionState {
    if remote.settings.removed_versions == RemovedVersions::List {
        return (format
            .removed_state()
            .filter(|it| *it != VersionState::Yanked))
        .unwrap_or_default();
    }
    format.removed_state().unwrap_or_else(|| {
        let offered = (index.releases.iter())
            .filter(|it| !it.is_yanked() && it.reason != REASON)
            .filter(|it| format.is_prerelease(version) || !format.is_prerelease(&it.version));
        match offered.max_by(|a, b| format.compare_versions(&a.version, &b.version)) {
            Some(newest) if format.compare_versions(&newest.version, version).is_lt() => {
                VersionState::Yanked
            }
            _ => VersionState::Active,
        }
    })
}

impl Context {
    /// Marks the cached files that `packages` lack as removed, and adds them if the remote keeps them.
    pub(crate) async fn restore_removed(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        packages: &mut Vec<PackageIndex>,
    ) -> Result<RemovedFiles> {
        let upstreams = &self.server.upstreams;
        let (whole, only) = self.split_subject(subject);
        let lists_files = only.is_some() || !self.format.has_large_catalogs();
        let cached = upstreams.listed_files(remote, &whole.key(), only).await?;
        if cached.is_empty() {
            return Ok(RemovedFiles::new());
        }
        // A package's own index has one package, however it spells the name.
        let key = |name: &str| match subject {
            Subject::Package(_) => String::new(),
            Subject::Catalog(_) => name.to_owned(),
        };
        let mut positions: HashMap<String, usize> =
            packages.iter().map(|it| key(&it.name)).zip(0..).collect();
        let (present, missing): (Vec<_>, Vec<_>) = cached.into_iter().partition(|listed| {
            positions.get(&key(&listed.name)).is_some_and(|at| {
                let mut releases = packages[*at].releases.iter();
                releases.any(|it| {
                    it.version == listed.version
                        && (!lists_files
                            || listed.file_path.is_empty()
                            || it.file(&listed.file_path).is_some())
                })
            })
        });
        for (files, is_removed) in [(&present, false), (&missing, true)] {
            let changed = files
                .iter()
                .filter(|it| it.removed_at.is_some() != is_removed && (lists_files || is_removed));
            let changed = Vec::from_iter(changed.map(|it| it.id.clone()));
            upstreams.mark_removed(&changed, is_removed).await?;
        }
        let mut removed = RemovedFiles::new();
        if !remote.keeps_removed() {
            return Ok(removed);
        }
        let mut single_files = HashMap::new();
        for (listed, mut record) in self.read_records(&missing).await? {
            // Only its index dates such a file, and the record may have the publisher's date.
            if self.format.has_large_catalogs() {
                record.published = record.published.max(Some(listed.existed(remote)));
            }
            let at = *positions.entry(key(&listed.name)).or_insert_with(|| {
                packages.push(PackageIndex {
                    name: listed.name.clone(),
                    ..PackageIndex::default()
                });
                packages.len() - 1
            });
            let state = state_of(self.format, remote, &packages[at], &listed.version);
            let keeps_first = *single_files
                .entry((at, &listed.version))
                .or_insert_with(|| {
                    let mut releases = packages[at].releases.iter();
                    releases.any(|it| it.version == listed.version && it.files.len() == 1)
                });
            record.restore(&mut packages[at], listed, state, keeps_first);
            removed.insert((
                listed.name.to_lowercase(),
                listed.version.clone(),
                listed.file_path.clone(),
            ));
        }
        Ok(removed)
    }

    /// Returns the cached files of an index, of the `wanted` versions or of all.
    #[boxed::future]
    pub(crate) async fn cached_releases(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        wanted: Option<&BTreeSet<String>>,
    ) -> Result<CachedReleases> {
        let (upstreams, (whole, only)) = (&self.server.upstreams, self.split_subject(subject));
        let mut files = upstreams.listed_files(remote, &whole.key(), only).await?;
        files.retain(|it| {
            wanted.is_none_or(|all| all.contains(&version_key(&it.name, &it.version)))
        });
        let mut cached = CachedReleases::new();
        for (listed, record) in self.read_records(&files).await? {
            let (mut index, existed) = (PackageIndex::default(), listed.existed(remote));
            record.restore(&mut index, listed, VersionState::Active, false);
            let copies = index.releases.into_iter();
            (cached
                .entry(version_key(&listed.name, &listed.version))
                .or_default())
            .extend(copies.map(|release| CachedRelease { release, existed }));
        }
        Ok(cached)
    }

    /// Returns the first record of each file, ordered by name, as far as the limit allows.
    async fn read_records<'a>(
        &self,
        files: &'a [ListedFile],
    ) -> Result<Vec<(&'a ListedFile, FileRecord)>> {
        let (mut records, mut bytes) = (BTreeMap::new(), 0);
        for group in files.chunks(REMOVED_FILE_ROWS) {
            if bytes > MAX_REMOVED_BYTES {
                tracing::warn!("an index has too many removed files; the least used are left out");
                break;
            }
            let ids = Vec::from_iter(group.iter().map(|it| it.id.clone()));
            let documents = BTreeMap::from_iter(self.server.upstreams.file_documents(&ids).await?);
            for file in group {
                let document = documents.get(&file.id).map_or("", String::as_str);
                bytes += document.len();
                if let Ok(record) = serde_json::from_str::<FileRecord>(document) {
                    let key = (&file.name, &file.version, &file.file_path);
                    records.entry(key).or_insert((file, record));
                }
            }
        }
        Ok(records.into_values().collect())
    }
}

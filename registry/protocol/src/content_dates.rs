//! Dates an upstream's content by the first index that listed it, and withholds what is too new.
//!
//! What is dated is a version together with its index's description of one file, so a replaced or added file
//! does not inherit the version's date. An index's record maps each such content key to its time. It also has the
//! first time of each version, under a key with a space. The records of release 1.1.0 have only those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use registry_upstream::{Cached, Fetch, Remote};
use runtime::Timestamp;

use crate::limits::MAX_UPSTREAM_INDEX_BYTES;
use crate::upstream::Subject;
use crate::{BlobId, Context, Error, FileSource, PackageIndex, Release, ReleaseFile, Result};

/// A cached file of an upstream.
#[derive(Debug)]
pub(crate) struct CachedRelease {
    /// Its version with only this file, as it was listed when the file was fetched.
    pub(crate) release: Release,
    /// A time at which the content is known to have existed.
    pub(crate) existed: Timestamp,
}

impl CachedRelease {
    /// Returns the time from which it counts, which a stated date can delay.
    pub(crate) fn published(&self) -> Timestamp {
        let files = self.release.files.iter().map(|file| file.published);
        let stated = files.chain([self.release.published]).flatten();
        stated.fold(self.existed, Ord::max)
    }
}

/// Cached files by [`version_key`].
pub(crate) type CachedReleases = BTreeMap<String, Vec<CachedRelease>>;

/// The stored dates of one index.
type Record = BTreeMap<String, Timestamp>;

/// The documents of an index, with what was found.
type Reads = [(Fetch, Option<Cached>)];

/// A version that is dated by its first listing.
struct Selected<'a> {
    name: String,
    keys: Vec<String>,
    release: &'a mut Release,
}

/// Returns the name of a version in the stored records of dates.
pub(crate) fn version_key(package: &str, version: &str) -> String {
    format!("{package} {version}")
}

fn digest_of(file: &ReleaseFile) -> Option<&str> {
    let sums = &file.checksums;
    let all = [&sums.sha256, &sums.sha512, &sums.sha1, &sums.md5];
    all.into_iter()
        .map(String::as_str)
        .find(|it| !it.is_empty())
}

/// Returns a file's address without a query, which may be signed again each time. That of an artifact has its digest.
fn address_of(file: &ReleaseFile) -> &str {
    match &file.source {
        FileSource::Upstream(location) if location.starts_with("oci://") => location.as_str(),
        FileSource::Upstream(location) => location.split('?').next().unwrap_or_default(),
        FileSource::Stored(..) => "",
    }
}

/// Gives a record without content keys those of the content that is listed, with their versions' times.
fn adopt_content(record: &mut Record, selected: &[Selected<'_>]) {
    if record.keys().all(|key| key.contains(' ')) {
        for Selected { name, keys, .. } in selected {
            if let Some(&time) = record.get(name) {
                record.extend(keys.iter().map(|key| (key.clone(), time)));
            }
        }
    }
}

/// Moves a version's date forward to that of its oldest content, and the dates of later files to their own.
fn apply_times(release: &mut Release, times: &[Timestamp]) {
    release.published = release.published.max(times.iter().min().copied());
    for (file, &time) in release.files.iter_mut().zip(times) {
        if Some(time) > release.published {
            file.published = file.published.max(Some(time));
        }
    }
}

/// Returns a package without the versions and files that are newer than `cutoff`. A cached file that is old enough
/// stands in for its replacement.
pub(crate) fn older_than(
    index: &Arc<PackageIndex>,
    cached: &CachedReleases,
    cutoff: Timestamp,
) -> Arc<PackageIndex> {
    let is_old = |published: Option<Timestamp>| published.is_none_or(|time| time <= cutoff);
    let is_whole =
        |it: &Release| is_old(it.published) && it.files.iter().all(|file| is_old(file.published));
    if index.releases.iter().all(is_whole) {
        return Arc::clone(index);
    }
    let mut older = PackageIndex::clone(index);
    older.releases.retain_mut(|release| {
        let copies = cached.get(&version_key(&index.name, &release.version));
        let copies = copies.map_or(&[][..], Vec::as_slice);
        let copy_of = |name: &str| {
            copies
                .iter()
                .find(|it| it.published() <= cutoff && it.release.file(name).is_some())
        };
        let (is_version_old, had_files) = (is_old(release.published), !release.files.is_empty());
        let is_kept = |file: &ReleaseFile| is_version_old && is_old(file.published);
        let keeps_main_file = release.files.first().is_none_or(is_kept);
        let files = std::mem::take(&mut release.files).into_iter();
        release.files = Vec::from_iter(files.filter_map(|file| match is_kept(&file) {
            true => Some(file),
            false => copy_of(&file.name)?.release.files.first().cloned(),
        }));
        if !keeps_main_file
            && let Some(copy) = release.files.first().and_then(|it| copy_of(&it.name))
        {
            release.metadata.clone_from(&copy.release.metadata);
            release.published = Some(copy.published());
        }
        is_old(release.published) && !(had_files && release.files.is_empty())
    });
    let releases = &older.releases;
    older
        .aliases
        .retain(|_, version| releases.iter().any(|it| it.version == *version));
    Arc::new(older)
}

impl Context {
    /// Dates the content for which the upstream's server states no date. Returns the cached files of the versions
    /// that have changed since they were first listed.
    #[boxed::future]
    pub(crate) async fn date_content(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        packages: &mut [PackageIndex],
        reads: &Reads,
    ) -> Result<CachedReleases> {
        // A large index has dated its files itself.
        if self.format.has_large_catalogs() {
            return match self.split_subject(subject).1 {
                Some(_) => self.cached_releases(remote, subject, None).await,
                None => Ok(CachedReleases::new()),
            };
        }
        let (mut undated, mut claimed) = (Vec::new(), Vec::new());
        for index in packages {
            for release in &mut index.releases {
                let list = match release.published {
                    None => &mut undated,
                    Some(_) if self.format.has_claimed_date(release) => &mut claimed,
                    Some(_) => continue,
                };
                let name = version_key(&index.name, &release.version);
                let keys = self.content_keys(&name, release);
                list.push(Selected {
                    name,
                    keys,
                    release,
                });
            }
        }
        let mut cached = CachedReleases::new();
        for (key, selected) in [
            (format!("first-seen {}", subject.key()), undated),
            (
                format!("first-listed {} {}", remote.settings.url, subject.key()),
                claimed,
            ),
        ] {
            // An upstream that briefly lists nothing must not lose its dates.
            if !selected.is_empty() {
                let date = self.date_selected((remote, subject), &key, selected, reads);
                cached.extend(Box::pin(date).await?);
            }
        }
        Ok(cached)
    }

    /// Returns the content key of each file of a version, or one key if it has no files. This is a stored format.
    fn content_keys(&self, name: &str, release: &Release) -> Vec<String> {
        let key = |content: &str| {
            let hash = BlobId::of(format!("{name}\n{content}").as_bytes());
            hex::encode(&hash.as_bytes()[..16])
        };
        let Some(main) = release.files.first() else {
            return vec![key(&self.format.source_reference(release))];
        };
        // A file without a digest, such as a signature, changes with the main file.
        let main = digest_of(main).unwrap_or_default();
        Vec::from_iter(release.files.iter().map(|file| {
            match digest_of(file) {
                Some(digest) => key(digest),
                None => key(&[
                    main,
                    file.name.as_str(),
                    address_of(file),
                    file.metadata.as_str(),
                ]
                .join("\n")),
            }
        }))
    }

    async fn read_dates(&self, remote: &Remote, record_key: &str) -> Result<Record> {
        let (upstreams, blobs) = (&self.server.upstreams, &self.registry().state.forge.blobs);
        let Some(entry) = upstreams.cached(&remote.scope, record_key).await? else {
            return Ok(Record::new());
        };
        let bytes = blobs
            .read_to_bytes(&entry.blob, MAX_UPSTREAM_INDEX_BYTES)
            .await?;
        Ok(serde_json::from_slice(&bytes).unwrap_or_default())
    }

    /// Dates versions by the record at `record_key`, and brings that up to date.
    async fn date_selected(
        &self,
        (remote, subject): (&Remote, Subject<'_>),
        record_key: &str,
        selected: Vec<Selected<'_>>,
        reads: &Reads,
    ) -> Result<CachedReleases> {
        let mut before = self.read_dates(remote, record_key).await?;
        let stored_keys = before.len();
        adopt_content(&mut before, &selected);
        let mut changed = BTreeSet::new();
        for Selected { name, keys, .. } in &selected {
            let since = before.get(name);
            if since.is_none() || keys.iter().any(|key| before.get(key) != since) {
                changed.insert(name.clone());
            }
        }
        let mut cached = match changed.is_empty() {
            true => CachedReleases::new(),
            false => (self.cached_releases(remote, subject, Some(&changed))).await?,
        };
        // A distribution's version has the terms of the whole index as its metadata, and those expire.
        let has_terms =
            matches!(subject, Subject::Catalog(it) if self.format.repository_of(it).is_some());
        let mut after = Record::new();
        for Selected {
            name,
            keys,
            release,
        } in selected
        {
            let (mut copies, mut existed) =
                (cached.remove(&name).unwrap_or_default(), Record::new());
            for copy in &mut copies {
                let key = self.content_keys(&name, &copy.release).swap_remove(0);
                copy.existed = before.get(&key).copied().unwrap_or(copy.existed);
                existed.insert(key, copy.existed);
                if has_terms {
                    copy.release.metadata.clone_from(&release.metadata);
                }
            }
            let times = Vec::from_iter(keys.iter().map(|key| {
                before.get(key).copied().unwrap_or_else(|| {
                    let listed = self.listed_since(reads, &release.version);
                    existed.get(key).map_or(listed, |time| listed.min(*time))
                })
            }));
            apply_times(release, &times);
            let known = times
                .iter()
                .chain(existed.values())
                .chain(before.get(&name));
            let since = known.min().copied().unwrap_or_default();
            if !copies.is_empty() && times.iter().any(|time| *time != since) {
                after.extend(existed);
                cached.insert(name.clone(), copies);
            }
            after.extend(keys.into_iter().zip(times));
            after.insert(name, since);
        }
        if after != before || after.len() != stored_keys {
            let bytes = serde_json::to_vec(&after).map_err(Error::internal)?;
            self.server
                .upstreams
                .cache_bytes(&remote.scope, record_key, "", bytes.into())
                .await?;
        }
        Ok(cached)
    }

    /// Returns a time at which all documents that can list a version existed.
    fn listed_since(&self, reads: &Reads, version: &str) -> Timestamp {
        let lists = reads
            .iter()
            .filter(|(fetch, _)| self.format.may_list(&fetch.location, version));
        let times = lists.filter_map(|(_, found)| found.as_ref().map(Cached::existed));
        times.max().unwrap_or_else(|| self.now())
    }
}

//! Reading an upstream's indexes through its remote, and caching what a type parses from them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use chunking::BlobId;
use http::StatusCode;
use registry_upstream::{Cached, Fetch, Remote};
use runtime::Timestamp;

use crate::limits::{MAX_UPSTREAM_DOCUMENTS, MAX_UPSTREAM_INDEX_BYTES, REMOVED_FILES_PERIOD};
use crate::package::sort_releases;
use crate::parse_permit::ParsePermit;
use crate::refusal::yank_denied;
use crate::removed::RemovedFiles;
use crate::server::{Fingerprint, Weighed};
use crate::{Context, Error, PackageIndex, PackageServer, Result};

/// A type's view of an upstream registry.
#[derive(Debug, boxed::ThreadSafe)]
pub struct Upstream {
    pub(crate) server: Arc<PackageServer>,
    pub(crate) remote: Remote,
    /// The documents that were read, with what was found.
    pub(crate) reads: Mutex<Vec<(Fetch, Option<Cached>)>>,
    /// Only the reader of a whole catalog has one.
    pub(crate) permit: Option<ParsePermit>,
    pub(crate) documents: Option<Arc<dyn crate::Documents>>,
    /// Whether it is read for a registry with a minimum age.
    pub(crate) needs_times: bool,
}

impl Upstream {
    pub(crate) fn new(
        server: &Arc<PackageServer>,
        remote: &Remote,
        permit: Option<ParsePermit>,
    ) -> Self {
        Self {
            server: Arc::clone(server),
            remote: remote.clone(),
            reads: Mutex::default(),
            permit,
            documents: None,
            needs_times: false,
        }
    }

    /// Returns the upstream's address without a trailing slash.
    pub fn url(&self) -> &str {
        self.remote.settings.url.trim_end_matches('/')
    }

    /// Returns the public key that must have signed the indexes, if the remote has one.
    pub fn signing_key(&self) -> Option<&str> {
        Some(self.remote.settings.signing_key.as_str()).filter(|key| !key.is_empty())
    }

    /// Returns the request for a document that every package needs. Its cached copy outlives a deleted repository.
    pub fn root_index(&self, location: impl Into<String>) -> Fetch {
        Fetch {
            keeps_removed: self.keeps_removed(),
            ..Fetch::index(location)
        }
    }

    /// Whether cached versions stay served when the upstream removes them.
    pub fn keeps_removed(&self) -> bool {
        self.remote.keeps_removed()
    }

    /// Returns the current time.
    pub fn now(&self) -> Timestamp {
        self.server.registry.db.now()
    }

    /// Reads a document through the cache. `None` means that the upstream does not have it.
    #[boxed::future]
    pub async fn get(&self, fetch: Fetch) -> Result<Option<Bytes>> {
        if self.reads().len() >= MAX_UPSTREAM_DOCUMENTS {
            return Err(Error::invalid(format!(
                "an index has more than {MAX_UPSTREAM_DOCUMENTS} documents"
            )));
        }
        let (upstreams, remote) = (&self.server.upstreams, &self.remote);
        if let Some(documents) = &self.documents {
            self.reads().push((fetch.clone(), None));
            return documents
                .get(remote.url(&fetch.location)?.as_str(), fetch.accept)
                .await;
        }
        let found = self
            .without_permit(upstreams.fetch(remote, &fetch))
            .await??;
        self.reads().push((fetch, found.clone()));
        let Some(found) = found else {
            return Ok(None);
        };
        let blobs = &self.server.registry.state.forge.blobs;
        Ok(Some(
            blobs
                .read_to_bytes(&found.blob, MAX_UPSTREAM_INDEX_BYTES)
                .await?,
        ))
    }

    /// Runs a parser on another thread.
    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.server.blocking(work).await
    }

    /// Returns a time at which the document that was read last existed.
    pub(crate) fn last_existed(&self) -> Timestamp {
        let reads = self.reads();
        let last = reads.last().and_then(|(_, found)| found.as_ref());
        last.map_or_else(|| self.now(), Cached::existed)
    }

    fn reads(&self) -> MutexGuard<'_, Vec<(Fetch, Option<Cached>)>> {
        self.reads.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The part of an upstream to read.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) enum Subject<'a> {
    Package(&'a str),
    Catalog(&'a str),
}

impl Subject<'_> {
    /// Returns the name under which records about this index are stored.
    pub(crate) fn key(self) -> String {
        match self {
            Self::Package(name) => format!("package {}", name.to_lowercase()),
            Self::Catalog(section) => format!("catalog {section}"),
        }
    }
}

/// The packages that a type has parsed from an upstream's documents.
#[derive(Debug)]
pub(crate) struct Listing {
    /// Ordered by lower-case name.
    pub(crate) packages: Vec<Arc<PackageIndex>>,
    pub(crate) fingerprint: Fingerprint,
    /// The time at which the newest document arrived or the remote changed.
    pub(crate) changed: Timestamp,
    /// The times of publishing of all versions and files, in order.
    times: Vec<Timestamp>,
    pub(crate) documents: Vec<(Fetch, Option<BlobId>)>,
    /// The files in `packages` that only the cache still has.
    pub(crate) removed: RemovedFiles,
    created: Timestamp,
}

impl Weighed for Listing {
    fn bytes(&self) -> usize {
        self.packages
            .iter()
            .map(|index| index.bytes())
            .sum::<usize>()
            + 512 * self.documents.len()
    }
}

impl Listing {
    pub(crate) fn find(&self, subject: Subject<'_>, name: &str) -> Option<&Arc<PackageIndex>> {
        if let Subject::Package(_) = subject {
            return self.packages.first();
        }
        let key = name.to_lowercase();
        let first = self
            .packages
            .partition_point(|index| index.name.to_lowercase() < key);
        let mut matches =
            (self.packages[first..].iter()).take_while(|index| index.name.to_lowercase() == key);
        // An upstream can have names that differ only in case.
        let exact = matches.clone().find(|index| index.name == name);
        exact.or_else(|| matches.next())
    }

    /// Returns the number of versions and files that were published until `cutoff`.
    pub(crate) fn count_until(&self, cutoff: Timestamp) -> usize {
        self.times.partition_point(|time| *time <= cutoff)
    }

    /// Returns the last time of publishing until `cutoff`.
    pub(crate) fn last_until(&self, cutoff: Timestamp) -> Option<Timestamp> {
        self.times[..self.count_until(cutoff)].last().copied()
    }

    pub(crate) fn has_newer(&self, cutoff: Timestamp) -> bool {
        self.count_until(cutoff) < self.times.len()
    }
}

impl Context {
    /// Returns an upstream's packages, parsing them again if a document has changed.
    pub(crate) async fn listing(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
    ) -> Result<Arc<Listing>> {
        let needs_times = !self.source.policy.minimum_age().is_zero();
        let rules = self.firewall_revision(remote, subject).await?;
        let key = Fingerprint::of((
            "listing",
            remote.id,
            remote.updated,
            subject,
            needs_times,
            rules,
        ));
        if let Some(listing) = self.server.peek::<Listing>(key) {
            if self.is_current(remote, &listing).await? {
                return Ok(listing);
            }
            self.server.forget(key, &listing);
        }
        let mut is_shared = true;
        let read = async {
            is_shared = false;
            self.read_listing(remote, subject, (key, needs_times)).await
        };
        let listing = self.server.cached(key, read).await?;
        // If another request read it, this one has not noted whether an absence was replayed.
        if is_shared && listing.packages.is_empty() {
            self.is_current(remote, &listing).await?;
        }
        Ok(listing)
    }

    async fn is_current(&self, remote: &Remote, listing: &Listing) -> Result<bool> {
        if !listing.removed.is_empty() && listing.created.plus(REMOVED_FILES_PERIOD) <= self.now() {
            return Ok(false);
        }
        for (fetch, digest) in &listing.documents {
            let found = match self.server.upstreams.fetch(remote, fetch).await {
                // The absence of an optional document may not be stored.
                Err(_) if digest.is_none() && !listing.packages.is_empty() => None,
                found => found?,
            };
            if found.map(|entry| entry.blob.digest) != *digest {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn parse_listing(
        &self,
        upstream: &Upstream,
        subject: Subject<'_>,
    ) -> Result<Vec<PackageIndex>> {
        let (format, remote) = (self.format, &upstream.remote);
        let parsed = match subject {
            Subject::Package(name) => format
                .fetch_package(upstream, name)
                .await
                .map(Vec::from_iter),
            Subject::Catalog(section) => format.fetch_catalog(upstream, section).await,
        };
        parsed.map_err(|error| match error.status {
            StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE => remote.failed(error).into(),
            _ => error,
        })
    }

    async fn read_listing(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        (key, needs_times): (Fingerprint, bool),
    ) -> Result<Listing> {
        let permit = match subject {
            Subject::Package(_) => None,
            Subject::Catalog(_) => Some(ParsePermit::new(self.tenant())),
        };
        let upstream = Upstream {
            needs_times,
            ..Upstream::new(&self.server, remote, permit)
        };
        let format = self.format;
        let mut packages = self.parse_listing(&upstream, subject).await?;
        let removed = Box::pin(self.restore_removed(remote, subject, &mut packages)).await?;
        let refused = Box::pin(self.yank_refused(remote, subject, &mut packages)).await?;
        let (denials, created) = (self.server.upstreams.denials(remote).await?, self.now());
        let reads = std::mem::take(&mut *upstream.reads());
        let changed = reads
            .iter()
            .filter_map(|(_, found)| found.as_ref())
            .map(|entry| entry.stored)
            .fold(remote.updated, Ord::max);
        if needs_times {
            for is_claimed in [true, false] {
                self.estimate_times(
                    remote,
                    subject,
                    &mut packages,
                    (reads.as_slice(), is_claimed),
                )
                .await?;
            }
        }
        let digest =
            |(fetch, found): (Fetch, Option<Cached>)| (fetch, found.map(|entry| entry.blob.digest));
        let documents = Vec::from_iter(reads.into_iter().map(digest));
        let fingerprint = Fingerprint::of((
            key,
            &removed,
            refused,
            Vec::from_iter(documents.iter().map(|(_, digest)| *digest)),
        ));
        let finish = move || {
            packages.retain(|index| !index.releases.is_empty());
            for index in &mut packages {
                yank_denied(format, &denials, index);
                sort_releases(format, index);
            }
            packages.sort_by_cached_key(|index| index.name.to_lowercase());
            let releases = packages.iter().flat_map(|index| &index.releases);
            let times = releases.flat_map(|it| {
                it.files
                    .iter()
                    .map(|file| file.published)
                    .chain([it.published])
            });
            let mut times = Vec::from_iter(times.flatten());
            times.sort_unstable();
            let packages = packages.into_iter().map(Arc::new).collect();
            Ok(Listing {
                packages,
                fingerprint,
                changed,
                times,
                documents,
                removed,
                created,
            })
        };
        self.blocking(finish).await
    }

    /// Returns a time at which all documents that can list a version existed.
    fn listed_since(&self, reads: &[(Fetch, Option<Cached>)], version: &str) -> Timestamp {
        let lists = reads
            .iter()
            .filter(|(fetch, _)| self.format.may_list(&fetch.location, version));
        let times = lists.filter_map(|(_, found)| found.as_ref().map(Cached::existed));
        times.max().unwrap_or_else(|| self.now())
    }

    /// Returns the times at which the versions with a cached file existed.
    async fn cached_since(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
    ) -> Result<BTreeMap<String, Timestamp>> {
        let (upstreams, (whole, only)) = (&self.server.upstreams, self.split_subject(subject));
        let mut times = BTreeMap::<String, Timestamp>::new();
        for file in upstreams.listed_files(remote, &whole.key(), only).await? {
            let existed = file.existed(remote);
            let time = times
                .entry(version_key(&file.name, &file.version))
                .or_insert(existed);
            *time = existed.min(*time);
        }
        Ok(times)
    }

    /// Dates each undated version by the first index that listed it, or by a cached file if that is older.
    ///
    /// With `is_claimed`, it moves the dates that publishers chose forward to that time instead.
    async fn estimate_times(
        &self,
        remote: &Remote,
        subject: Subject<'_>,
        packages: &mut [PackageIndex],
        (reads, is_claimed): (&[(Fetch, Option<Cached>)], bool),
    ) -> Result<()> {
        let mut releases = Vec::new();
        for index in packages {
            for release in &mut index.releases {
                let is_selected = match release.published {
                    Some(_) => is_claimed && self.format.has_claimed_date(release),
                    None => !is_claimed,
                };
                if is_selected {
                    releases.push((version_key(&index.name, &release.version), release));
                }
            }
        }
        // An upstream that briefly lists nothing must not lose its dates.
        if releases.is_empty() {
            return Ok(());
        }
        let key = match is_claimed {
            true => format!("first-listed {} {}", remote.settings.url, subject.key()),
            false => format!("first-seen {}", subject.key()),
        };
        let (upstreams, blobs) = (&self.server.upstreams, &self.registry().state.forge.blobs);
        let mut before: BTreeMap<String, Timestamp> = BTreeMap::new();
        if let Some(entry) = upstreams.cached(&remote.scope, &key).await? {
            let bytes = blobs
                .read_to_bytes(&entry.blob, MAX_UPSTREAM_INDEX_BYTES)
                .await?;
            before = serde_json::from_slice(&bytes).unwrap_or_default();
        }
        let is_complete = releases.iter().all(|(name, _)| before.contains_key(name));
        let cached = match is_complete {
            true => BTreeMap::new(),
            false => Box::pin(self.cached_since(remote, subject)).await?,
        };
        let mut after = BTreeMap::new();
        for (name, release) in releases {
            let time = before.get(&name).copied().unwrap_or_else(|| {
                let listed = self.listed_since(reads, &release.version);
                cached.get(&name).map_or(listed, |time| listed.min(*time))
            });
            release.published = release.published.max(Some(time));
            after.insert(name, time);
        }
        if after != before {
            let bytes = serde_json::to_vec(&after).map_err(Error::internal)?;
            upstreams
                .cache_bytes(&remote.scope, &key, "", bytes.into())
                .await?;
        }
        Ok(())
    }
}

/// Returns the name of a version in the stored records of dates.
fn version_key(package: &str, version: &str) -> String {
    format!("{package} {version}")
}

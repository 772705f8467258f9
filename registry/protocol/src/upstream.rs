//! Reading an upstream's indexes through its remote, and caching what a type parses from them.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use chunking::BlobId;
use http::StatusCode;
use registry_upstream::{Cached, Fetch, Remote};
use runtime::Timestamp;

use crate::content_dates::{CachedRelease, CachedReleases};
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
    /// Whether its documents list packages, and so have the type's marks.
    pub(crate) is_listing: bool,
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
            is_listing: false,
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

    /// Whether the remote sends no requests, so that its documents are never replaced.
    pub fn is_offline(&self) -> bool {
        self.remote.settings.offline
    }

    /// Returns the current time.
    pub fn now(&self) -> Timestamp {
        self.server.registry.db.now()
    }

    /// Reads a document through the cache. `None` means that the upstream does not have it.
    #[boxed::future]
    pub async fn get(&self, fetch: Fetch) -> Result<Option<Bytes>> {
        let fetch = Fetch {
            is_marked: self.is_listing,
            ..fetch
        };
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
    /// The cached files that may stand in for newer ones.
    pub(crate) cached: CachedReleases,
    created: Timestamp,
}

impl Weighed for Listing {
    fn bytes(&self) -> usize {
        let packages = self.packages.iter().map(|index| index.bytes());
        let cached = self.cached.values().flatten().map(|it| it.release.bytes());
        packages.chain(cached).sum::<usize>() + 512 * self.documents.len()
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
        let parsed = match parsed {
            Err(error)
                if !matches!(
                    error.status,
                    StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE
                ) =>
            {
                return Err(error);
            }
            Ok(packages) if packages.iter().any(|it| !it.releases.is_empty()) => {
                return Ok(packages);
            }
            parsed => parsed,
        };
        // A notice must not stay cached, nor pass for a missing name that a later remote may then supply.
        let (reads, mut has_notice) = (upstream.reads().clone(), false);
        for (fetch, found) in &reads {
            if let Some(entry) = found {
                has_notice |= self
                    .server
                    .upstreams
                    .discard_notice(remote, fetch, entry)
                    .await?;
            }
        }
        match parsed {
            Err(error) => Err(remote.failed(error).into()),
            Ok(_) if has_notice => Err(remote
                .failed("it sent something else instead of the index")
                .into()),
            Ok(packages) => Ok(packages),
        }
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
            is_listing: true,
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
        let cached = match needs_times {
            true => (self.date_content(remote, subject, &mut packages, &reads)).await?,
            false => CachedReleases::new(),
        };
        let mut times = Vec::from_iter(cached.values().flatten().map(CachedRelease::published));
        let digest =
            |(fetch, found): (Fetch, Option<Cached>)| (fetch, found.map(|entry| entry.blob.digest));
        let documents = Vec::from_iter(reads.into_iter().map(digest));
        let fingerprint = Fingerprint::of((
            key,
            &removed,
            refused,
            &times,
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
            for release in releases {
                times.extend(release.files.iter().filter_map(|file| file.published));
                times.extend(release.published);
            }
            times.sort_unstable();
            let packages = packages.into_iter().map(Arc::new).collect();
            Ok(Listing {
                packages,
                fingerprint,
                changed,
                times,
                documents,
                removed,
                cached,
                created,
            })
        };
        self.blocking(finish).await
    }
}

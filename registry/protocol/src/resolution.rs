//! The upstream indexes and files that one request uses: checking and recording their versions,
//! revalidating after a miss, and marking the response.

use std::sync::{Arc, MutexGuard, PoisonError};

use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use registry_upstream::{REMOVED_HEADER, Remote, Tracking, VersionRecord};
use runtime::Timestamp;

use crate::limits::{MAX_CONSULTED_INDEXES, MAX_FILE_RECORD_BYTES};
use crate::package::Origin;
use crate::removed::FileRecord;
use crate::upstream::{Listing, Subject};
use crate::{Context, Error, Fetch, Freshness, Package, Release, ReleaseFile, Result, Upstream};

/// An index in which a request has looked for a package.
#[derive(Clone, Debug)]
pub(crate) struct Consulted {
    remote: Arc<Remote>,
    key: String,
    listing: Arc<Listing>,
}

/// The state of a request's lookups in upstreams.
#[derive(Debug, Default)]
pub(crate) struct Resolution {
    consulted: Vec<Consulted>,
    /// The version that was found. Files that its index does not list belong to it.
    pub(crate) version: Option<String>,
    /// Whether the response has content that the upstream has removed.
    is_removed: bool,
    /// Whether a merged package lacks the versions of a remote that failed.
    pub(crate) is_incomplete: bool,
    /// Whether a remote offers only what it has cached.
    pub(crate) is_steered: bool,
    /// Whether a package lacks files for that reason.
    pub(crate) lacks_files: bool,
    /// Whether the request may be for such a file, so that nothing is left out.
    pub(crate) needs_all_files: bool,
    /// The failure that ended the search for a merged package. It replaces a 404, which clients remember.
    pub(crate) failure: Option<Error>,
}

/// An upstream's file that may be served.
pub(crate) struct Admitted<'a> {
    pub(crate) remote: &'a Remote,
    /// Its package and version, if it belongs to one.
    version: Option<(String, String)>,
    /// The index that lists the version, and the file if that is listed too.
    listed: Option<(Consulted, &'a Release, Option<&'a ReleaseFile>)>,
}

impl Admitted<'_> {
    /// Returns the record of the file's version, if it belongs to one.
    pub(crate) fn record(&self, freshness: Freshness) -> Option<Arc<VersionRecord>> {
        let (name, version) = self.version.clone()?;
        let mut tracking = match freshness {
            Freshness::Immutable => Tracking::Probe,
            Freshness::Revalidate => Tracking::Entry,
        };
        if let Some((index, release, file)) = &self.listed {
            let unlisted = ReleaseFile::default();
            let file = file.unwrap_or(&unlisted);
            let document =
                serde_json::to_string(&FileRecord::of(release, file)).unwrap_or_default();
            if document.len() <= MAX_FILE_RECORD_BYTES {
                tracking = Tracking::Index {
                    listing: index.key.clone(),
                    file: file.name.clone(),
                    document,
                };
            }
        }
        Some(Arc::new(VersionRecord {
            name,
            version,
            tracking,
        }))
    }

    /// Whether the file belongs to a version that stays served when the upstream removes it.
    pub(crate) fn is_kept(&self) -> bool {
        self.version.is_some() && self.remote.keeps_removed()
    }
}

impl Context {
    pub(crate) fn resolution(&self) -> MutexGuard<'_, Resolution> {
        self.resolution
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that a package was looked for in a listing. A package from it has this very `remote`.
    pub(crate) fn note_listing(
        &self,
        remote: &Arc<Remote>,
        subject: Subject<'_>,
        listing: &Arc<Listing>,
    ) {
        let consulted = &mut self.resolution().consulted;
        if consulted.len() < MAX_CONSULTED_INDEXES {
            consulted.push(Consulted {
                remote: Arc::clone(remote),
                key: self.split_subject(subject).0.key(),
                listing: Arc::clone(listing),
            });
        }
    }

    /// Handles a read. If it misses in a cached index that the upstream has changed, or that lacks the uncached
    /// files, it runs once more.
    pub(crate) async fn handle_read(&self) -> Result<Response> {
        let started = self.now();
        let mut result = self.format.handle(self).await;
        let status = result
            .as_ref()
            .map_or_else(|it| it.status, Response::status);
        let failure = self.resolution().failure.take();
        if let Some(failure) = failure.filter(|_| status == StatusCode::NOT_FOUND) {
            return Err(failure);
        }
        let lacks_files = self.resolution().lacks_files;
        if status == StatusCode::NOT_FOUND
            && (Box::pin(self.revalidate_indexes(started)).await || lacks_files)
        {
            self.resolution().needs_all_files = lacks_files;
            result = self.format.handle(self).await;
        }
        if let Err(error) = &mut result
            && error.is_not_found()
            && self.source.remotes.iter().any(|it| it.settings.offline)
        {
            error.message += "; an offline remote serves only what it has cached";
        }
        let (mut response, resolution) = (result?, self.resolution());
        let headers = response.headers_mut();
        if resolution.is_removed {
            headers.insert(REMOVED_HEADER, HeaderValue::from_static("true"));
        }
        if resolution.is_incomplete || resolution.is_steered {
            let warning = "199 - \"An upstream is unavailable, so versions may be missing\"";
            headers.insert(header::WARNING, HeaderValue::from_static(warning));
        }
        Ok(response)
    }

    /// Revalidates the indexes in which nothing was found, and returns whether one has changed.
    async fn revalidate_indexes(&self, started: Timestamp) -> bool {
        let resolution = std::mem::take(&mut *self.resolution());
        let mut has_changed = false;
        for Consulted {
            remote, listing, ..
        } in &resolution.consulted
        {
            if resolution.version.is_some() || remote.settings.max_age_seconds == 0 {
                continue;
            }
            for (fetch, digest) in &listing.documents {
                if digest.is_some()
                    && fetch.freshness == Freshness::Revalidate
                    && let Ok(found) = self
                        .server
                        .upstreams
                        .revalidate(remote, fetch, started)
                        .await
                    && found.map(|entry| entry.blob.digest) != *digest
                {
                    has_changed = true;
                }
            }
        }
        has_changed
    }

    /// Finds the remote and the version of a package's upstream file, and checks that it may be served.
    pub(crate) async fn admit_file<'a>(
        &self,
        package: &'a Package,
        file: &'a ReleaseFile,
    ) -> Result<Admitted<'a>> {
        let listed = package.release_with(file);
        let release = listed.or_else(|| package.release(self.resolution().version.as_deref()?));
        let Origin::Remote(remote) = package.origin_of(release) else {
            return Err(Error::internal("an upstream's file has no remote"));
        };
        let Some(release) = release else {
            let admitted = self.admit_path(remote).await?;
            // Only here is it known that this remote has the file.
            if let Some((name, version)) = &admitted.version {
                self.check_firewall(remote, (name, version), None).await?;
            }
            return Ok(admitted);
        };
        let (name, version) = (package.name.clone(), release.version.clone());
        self.check_version(remote, &name, &version, Some(release))
            .await?;
        self.check_firewall(remote, (&name, &version), Some(release))
            .await?;
        let mut resolution = self.resolution();
        resolution.version = Some(version.clone());
        let index = (resolution.consulted.iter()).find(|it| Arc::ptr_eq(&it.remote, remote));
        Ok(Admitted {
            remote,
            version: Some((name, version)),
            listed: index.map(|it| (it.clone(), release, listed.map(|_| file))),
        })
    }

    /// Like [`admit_file`](Self::admit_file) for the file at the request's path, which no index lists.
    pub(crate) async fn admit_path<'a>(&self, remote: &'a Remote) -> Result<Admitted<'a>> {
        let version = self.format.version_at(&self.path());
        if let Some((name, version)) = &version {
            self.check_version(remote, name, version, None).await?;
        }
        Ok(Admitted {
            remote,
            version,
            listed: None,
        })
    }

    /// Records the version of a file that was found. `is_removed` is the state of its cache entry.
    pub(crate) async fn note_file(
        &self,
        admitted: &Admitted<'_>,
        fetch: &Fetch,
        mut is_removed: bool,
    ) {
        if let Some(record) = &fetch.record {
            if let Some((index, _, file)) = &admitted.listed {
                let file = file.map(|it| it.name.clone()).unwrap_or_default();
                is_removed |= index.listing.removed.contains(&(
                    record.name.to_lowercase(),
                    record.version.clone(),
                    file,
                ));
            }
            is_removed |= self
                .server
                .upstreams
                .record_file((admitted.remote, fetch), record)
                .await;
        }
        self.resolution().is_removed |= is_removed;
    }

    /// Fails if an upstream may not serve a version. It is for types that [`locate`](Self::locate) names.
    #[boxed::future]
    pub async fn check_upstream_version(
        &self,
        upstream: &Upstream,
        name: &str,
        version: &str,
    ) -> Result<()> {
        self.check_version(&upstream.remote, name, version, None)
            .await
    }

    /// Records that content of such an upstream belongs to a version, which can then be purged. The
    /// response is marked if the upstream has removed the content.
    #[boxed::future]
    pub async fn note_upstream_file(
        &self,
        upstream: &Upstream,
        version: (&str, &str),
        fetch: &Fetch,
    ) -> Result<()> {
        let (upstreams, remote) = (&self.server.upstreams, &upstream.remote);
        upstreams
            .record_file((remote, fetch), &VersionRecord::new(version.0, version.1))
            .await;
        if fetch.freshness == Freshness::Revalidate {
            let entry = upstreams.peek(remote, fetch).await?;
            self.resolution().is_removed |= entry.is_some_and(|it| it.removed.is_some());
        }
        Ok(())
    }
}

//! The package versions that a remote's cache entries belong to. A record counts only while its entry exists.

use std::collections::HashSet;
use std::sync::Arc;

use http::{Method, StatusCode};
use platform_db::scope;
use platform_db::{SqlBuilder, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use registry_core::search_text;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::fetch::Read;
use crate::limits::{EXPIRY_ROWS, MAX_COORDINATE_BYTES, RECORD_CHECK_INTERVAL, RECORD_MEMORY};
use crate::{CacheScope, Fetch, Remote, UpstreamError, Upstreams};

/// The response header that marks content which the upstream no longer has.
pub const REMOVED_HEADER: &str = "x-removed-upstream";

/// The way in which the removal of a file is noticed.
#[derive(Clone, Debug)]
pub enum Tracking {
    /// An index lists the file.
    Index {
        /// The name of that index among the remote's.
        listing: String,
        /// The file's name; empty if the index lists only its version.
        file: String,
        /// The file's part of the index, from which it is listed again.
        document: String,
    },
    /// A download asks the upstream in the background, at most once a day.
    Probe,
    /// Only by the revalidation of its cache entry.
    Entry,
    /// Like `Entry`, for a part of an image.
    Part {
        /// The digest of the manifest that the version last stood for.
        manifest: String,
        /// Whether serving the part depends on the record, which is then stored before the response.
        is_required: bool,
    },
}

/// The tie between cached content and a package's version.
#[derive(Clone, Debug)]
pub struct VersionRecord {
    /// The package.
    pub name: String,
    /// The version.
    pub version: String,
    /// The way in which its removal is noticed.
    pub tracking: Tracking,
}

impl VersionRecord {
    /// Creates a record with [`Tracking::Entry`].
    pub fn new(name: &str, version: &str) -> Self {
        Self {
            name: name.to_owned(),
            version: version.to_owned(),
            tracking: Tracking::Entry,
        }
    }

    pub(crate) fn lists_file(&self) -> bool {
        matches!(&self.tracking, Tracking::Index { file, .. } if !file.is_empty())
    }

    fn fits(&self) -> bool {
        self.name.len().max(self.version.len()) <= MAX_COORDINATE_BYTES
    }

    fn row<'a>(&'a self, scope: &CacheScope, entry: &'a str) -> RecordRow<'a> {
        let (listing, file, document) = match &self.tracking {
            Tracking::Index {
                listing,
                file,
                document,
            } => (scope.entry_id(listing), file.as_str(), document.as_str()),
            Tracking::Part { manifest, .. } => (String::new(), "", manifest.as_str()),
            Tracking::Probe | Tracking::Entry => (String::new(), "", ""),
        };
        RecordRow {
            entry,
            listing,
            name: &self.name,
            version: &self.version,
            file,
            document,
        }
    }
}

/// A record in its stored form.
pub(crate) struct RecordRow<'a> {
    /// The id of its cache entry.
    pub(crate) entry: &'a str,
    /// The hash of its index; may be empty.
    pub(crate) listing: String,
    pub(crate) name: &'a str,
    pub(crate) version: &'a str,
    pub(crate) file: &'a str,
    pub(crate) document: &'a str,
}

impl RecordRow<'_> {
    /// Returns its id, and a digest that changes if the upstream replaces the file.
    pub(crate) fn identity(&self, scope: &CacheScope) -> (String, String) {
        let key = [self.entry, &self.listing, self.name, self.version].join(" ");
        (scope.entry_id(&key), scope.entry_id(self.document))
    }

    pub(crate) fn upsert(&self, scope: &CacheScope, now: Timestamp) -> Statement {
        let (id, digest) = self.identity(scope);
        sql!(
            "INSERT INTO registry_cached_files (id, scope, entry_id, name, name_key, version, version_key, \
             listing_hash, file_path, document, digest, checked) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12) ON CONFLICT (id) DO UPDATE \
             SET document = excluded.document, digest = excluded.digest, checked = excluded.checked",
            id,
            scope.id,
            self.entry,
            search_text(self.name),
            name_key(self.name),
            search_text(self.version),
            version_key(self.version),
            self.listing,
            search_text(self.file),
            self.document,
            digest,
            now,
        )
    }
}

impl Read {
    /// Returns the statement that records the request's version, if it has one.
    pub(crate) fn record_statement(&self) -> Option<Statement> {
        let record = self.fetch.record.as_ref().filter(|it| it.fits())?;
        let (scope, entry) = (&self.remote.scope, self.id());
        Some(record.row(scope, &entry).upsert(scope, self.now()))
    }
}

/// A cached file that an index has listed.
#[derive(Debug, Deserialize)]
pub struct ListedFile {
    /// The id of its record.
    pub id: String,
    /// Its package.
    pub name: String,
    /// Its version.
    pub version: String,
    /// Its name.
    pub file_path: String,
    /// The time since which the index lacks it.
    pub removed_at: Option<Timestamp>,
    /// The SHA-256 of the cached content.
    pub sha256: String,
    /// Its MD5; may be empty.
    pub md5: String,
    stored: Timestamp,
    modified: Option<Timestamp>,
    source_url: Option<String>,
}

impl ListedFile {
    /// Returns a time at which the file certainly existed: its arrival, or the `Last-Modified` of the upstream's
    /// own server.
    pub fn existed(&self, remote: &Remote) -> Timestamp {
        let is_own = (self.source_url.as_deref()).is_some_and(|it| remote.is_own(it));
        match self.modified {
            Some(modified) if is_own => modified.min(self.stored),
            _ => self.stored,
        }
    }
}

/// Returns the form in which versions are compared. File names of system packages have no epoch.
pub(crate) fn version_key(version: &str) -> String {
    let rest = match version.split_once(':') {
        Some((epoch, rest)) if epoch.parse::<u32>().is_ok() => rest,
        _ => version,
    };
    search_text(rest).to_lowercase()
}

pub(crate) fn name_key(name: &str) -> String {
    search_text(name).to_lowercase()
}

impl Upstreams {
    /// Records that fetched content belongs to a package's version, and returns whether a probe found
    /// it removed. A failure is only logged, since the content can still be served.
    #[boxed::future]
    pub async fn record_file(
        self: &Arc<Self>,
        (remote, fetch): (&Remote, &Fetch),
        record: &VersionRecord,
    ) -> bool {
        if !record.fits() {
            return false;
        }
        let recorded = self.try_record((remote, fetch), record);
        let is_removed = recorded.await.unwrap_or_else(|error| {
            tracing::warn!(%error, "the version of a cached file was not recorded");
            false
        });
        is_removed && matches!(record.tracking, Tracking::Probe)
    }

    async fn try_record(
        self: &Arc<Self>,
        (remote, fetch): (&Remote, &Fetch),
        record: &VersionRecord,
    ) -> Result<bool, UpstreamError> {
        let (db, scope) = (&self.registry.db, &remote.scope);
        let (entry, now) = (scope.entry_id(&fetch.locate(remote)?.1), db.now());
        let (id, digest) = record.row(scope, &entry).identity(scope);
        let memo = (format!("{id}{digest}"), remote.updated);
        if let Some((is_removed, _)) = self.recorded.get(&memo).filter(|it| now < it.1) {
            return Ok(is_removed);
        }
        let find =
            "SELECT checked, removed_at FROM registry_cached_files WHERE id = $1 AND digest = $2";
        let found: Option<(Timestamp, Option<Timestamp>)> =
            db.fetch_optional(sql!(find, id, digest)).await?;
        let is_due = found.is_none_or(|(checked, _)| checked.plus(RECORD_CHECK_INTERVAL) <= now)
            && scope::offline_age().is_none();
        if is_due {
            scope::require_exact().await;
            let upsert = record.row(scope, &entry).upsert(scope, now);
            if found.is_some() {
                db.record_use(upsert.into()).await?;
            } else if self.registry.state.reads.is_remote()
                && !remote.settings.skip_when_down
                && !matches!(
                    record.tracking,
                    Tracking::Part {
                        is_required: true,
                        ..
                    }
                )
            {
                self.record_after(entry, upsert);
            } else {
                // The record keeps another remote from standing in for this one.
                db.execute(upsert).await?;
            }
        }
        let is_removed = found.is_some_and(|it| it.1.is_some());
        let until = now.plus(RECORD_MEMORY);
        // A scope writes the record later, and not at all if it is abandoned.
        if scope::current().is_none_or(|it| !is_due && !it.reader.is_stale()) {
            self.recorded.insert(memo.clone(), (is_removed, until));
        }
        if is_due && found.is_some() && matches!(record.tracking, Tracking::Probe) {
            let (this, remote, fetch) = (Arc::clone(self), remote.clone(), fetch.clone());
            let task = async move {
                match this.probe(&remote, &fetch, id).await {
                    Ok(is_removed) => this.recorded.insert(memo, (is_removed, until)),
                    Err(error) => tracing::debug!(%error, "a cached file was not checked"),
                }
            };
            let tasks = &self.registry.state.runtime.tasks;
            tasks.spawn("upstream probe", Box::pin(task));
        }
        Ok(is_removed)
    }

    /// Returns up to `limit` versions of a [part](Tracking::Part) with their manifests, the most recently used first.
    #[boxed::future]
    pub async fn versions_of_part(
        &self,
        (remote, fetch): (&Remote, &Fetch),
        limit: u32,
    ) -> Result<Vec<(String, String)>, UpstreamError> {
        let query = SqlBuilder::new(sql!("SELECT version, document FROM registry_cached_files"))
            .push_in(
                "WHERE entry_id",
                remote.scope.entry_ids(&fetch.locate(remote)?.1),
            )
            .push(sql!("ORDER BY checked DESC, id LIMIT $1", limit))
            .build();
        Ok(self.registry.db.fetch_all(query).await?)
    }

    /// Asks whether the upstream has removed a file, and records the result.
    async fn probe(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        id: String,
    ) -> Result<bool, UpstreamError> {
        let read = Read::new(self, remote, fetch)?;
        let mut request = read.request(None).await?;
        request.method = Method::HEAD;
        let is_removed = match read.send(request).await?.status() {
            StatusCode::OK => false,
            StatusCode::NOT_FOUND | StatusCode::GONE => true,
            status => return Err(remote.failed(format!("it responded with {status}"))),
        };
        self.mark_removed(&[id], is_removed).await?;
        Ok(is_removed)
    }

    /// Returns the cached files that an index has listed, the most recently used first.
    #[boxed::future]
    pub async fn listed_files(
        &self,
        remote: &Remote,
        listing: &str,
        package: Option<&str>,
    ) -> Result<Vec<ListedFile>, UpstreamError> {
        let select = "SELECT f.id, f.name, f.version, f.file_path, f.removed_at, c.sha256, c.md5, c.stored, c.modified, c.source_url \
             FROM registry_cached_files f JOIN registry_cache c ON c.id = f.entry_id WHERE $1 IN ('', f.name)";
        let query = SqlBuilder::new(sql!(select, package.unwrap_or_default()))
            .push_in("AND f.listing_hash", remote.scope.entry_ids(listing))
            .push(sql!("ORDER BY f.checked DESC, f.id"))
            .build();
        let mut files: Vec<ListedFile> = self.fetch_files(query).await?;
        // A file may have been both downloaded and imported.
        if remote.scope.origin.is_some() {
            let mut seen = HashSet::new();
            files.retain(|it| {
                seen.insert([&it.name, &it.version, &it.file_path, &it.sha256].map(String::clone))
            });
        }
        Ok(files)
    }

    /// Returns the ids and documents of a few [`ListedFile`]s.
    #[boxed::future]
    pub async fn file_documents(
        &self,
        ids: &[String],
    ) -> Result<Vec<(String, String)>, UpstreamError> {
        let query = SqlBuilder::new(sql!("SELECT id, document FROM registry_cached_files"))
            .push_in("WHERE id", ids)
            .build();
        Ok(self.registry.db.fetch_all(query).await?)
    }

    /// Records that the upstream has removed files, or has them again.
    #[boxed::future]
    pub async fn mark_removed(
        &self,
        ids: &[String],
        is_removed: bool,
    ) -> Result<(), UpstreamError> {
        if scope::offline_age().is_some() {
            return Ok(());
        }
        let db = &self.registry.db;
        for ids in ids.chunks(EXPIRY_ROWS as usize) {
            let update = SqlBuilder::new(sql!("UPDATE registry_cached_files SET"))
                .push(match is_removed {
                    true => sql!("removed_at = coalesce(removed_at, $1)", db.now()),
                    false => sql!("removed_at = NULL"),
                })
                .push_in("WHERE id", ids)
                .build();
            db.execute(update).await?;
        }
        Ok(())
    }
}

/// The job that removes the records whose cache entries are gone.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct ExpireRecords {}

impl Job for ExpireRecords {
    const NAME: &'static str = "registry.expire_cached_files";
}

impl ExpireRecords {
    pub(crate) async fn run(upstreams: Arc<Upstreams>, _: Self) -> Result<Progress, JobError> {
        let db = &upstreams.registry.db;
        // A newer record may be that of a running download, or one that a frontend remembers.
        let age = 2000 * RECORD_CHECK_INTERVAL.as_secs();
        let before = Timestamp(db.now().millis().saturating_sub(age));
        let due = "SELECT f.id FROM registry_cached_files f WHERE f.checked < $1 \
             AND NOT EXISTS (SELECT 1 FROM registry_cache c WHERE c.id = f.entry_id) LIMIT $2";
        let ids: Vec<String> = db.fetch_all(sql!(due, before, EXPIRY_ROWS)).await?;
        if !ids.is_empty() {
            let delete = sql!(
                "DELETE FROM registry_cached_files WHERE checked < $1",
                before
            );
            let delete = SqlBuilder::new(delete).push_in("AND id", &ids).build();
            db.execute(delete).await?;
        }
        Ok(Progress::more_if(!ids.is_empty()))
    }
}

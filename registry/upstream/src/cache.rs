//! Cached content in the blob store, which all frontends share. An entry expires when unused.

use std::convert::Infallible;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunking::{BlobId, DigestSet, Hashes};
use domain::AccountId;
use domain::quotas::{QuotaKind, UsageSource};
use futures_util::{Stream, stream};
use platform_blobs::{Blob, Expected, Reference, StagedBlob, UnstagedBlob, WriteOptions};
use platform_db::{Batch, SqlBuilder, Statement, scope, sql};
use registry_core::Checksums;
use runtime::Timestamp;
use serde::Deserialize;
use storage_node_api::DedupDomain;

use crate::limits::USE_PRECISION;
use crate::{Fetch, Remote, UpstreamError, Upstreams};

pub(crate) const REFERENCE_KIND: &str = "registry_cache";

/// The content of an owner's remotes.
pub(crate) const USAGE: UsageSource = UsageSource {
    kind: QuotaKind::Packages,
    digests: None,
    rows: "SELECT owner_id, sha256, size FROM registry_cache GROUP BY owner_id, sha256, size",
};

/// A group of cache entries, such as those of one remote.
#[derive(Clone, Debug)]
pub struct CacheScope {
    /// The id of the registry or account.
    pub id: i64,
    /// The account whose quota the entries count towards.
    pub charged_to: Option<AccountId>,
    /// The deduplication domain of the content.
    pub domain: DedupDomain,
    /// How long an unused entry is kept at least.
    pub keep: Duration,
    /// The id of the remote whose entries were imported, from which the ids of new entries are derived.
    pub origin: Option<i64>,
}

fn hash_key(scope: i64, key: &str) -> String {
    let identity = format!("{scope}/{key}");
    hex::encode(&BlobId::of(identity.as_bytes()).as_bytes()[..20])
}

impl CacheScope {
    pub(crate) fn entry_id(&self, key: &str) -> String {
        match self.origin {
            Some(origin) => self.imported_id(&hash_key(origin, key)),
            None => hash_key(self.id, key),
        }
    }

    /// Returns the id of a key, and then the one that it had before the first import.
    pub(crate) fn entry_ids(&self, key: &str) -> Vec<String> {
        let mut ids = vec![self.entry_id(key)];
        ids.extend(self.origin.map(|_| hash_key(self.id, key)));
        ids
    }

    /// Returns the id here of what has this id at the origin.
    pub(crate) fn imported_id(&self, hash: &str) -> String {
        format!("{}-{hash}", self.id)
    }

    pub(crate) fn write_options(&self, max_size: u64) -> WriteOptions {
        WriteOptions {
            digests: DigestSet::CHECKSUMS,
            max_size,
            ..WriteOptions::new(self.domain)
        }
    }

    /// Returns the expiry of an entry that is used now. The margin spares a write at each use.
    pub(crate) fn expiry(&self, now: Timestamp) -> Timestamp {
        now.plus(self.keep + self.keep / 8)
    }
}

/// An entry of the cache.
#[derive(Clone, Debug)]
pub struct Cached {
    /// The content.
    pub blob: Blob,
    /// Its SHA-256, and the other hashes that were needed when it arrived.
    pub checksums: Checksums,
    /// Its media type; may be empty.
    pub content_type: String,
    /// The time at which this content was stored.
    pub stored: Timestamp,
    /// The time since which the upstream reports it as missing.
    pub removed: Option<Timestamp>,
    pub(crate) etag: String,
    pub(crate) modified: Option<Timestamp>,
    pub(crate) checked: Timestamp,
    pub(crate) expires: Timestamp,
    /// Keeps content readable that is served before it is recorded.
    pub(crate) unstaged: Option<Arc<UnstagedBlob>>,
    /// When it was last used, if it may be evicted.
    pub(crate) last_used: Option<Timestamp>,
}

impl Cached {
    /// Returns a time at which the content certainly existed: its `Last-Modified`, or its arrival.
    pub fn existed(&self) -> Timestamp {
        self.modified
            .map_or(self.stored, |modified| modified.min(self.stored))
    }

    pub(crate) fn new(blob: Blob, hashes: &Hashes, scope: &CacheScope, now: Timestamp) -> Self {
        Self {
            blob,
            checksums: Checksums::of(hashes),
            content_type: String::new(),
            stored: now,
            removed: None,
            etag: String::new(),
            modified: None,
            checked: now,
            expires: scope.expiry(now),
            unstaged: None,
            last_used: None,
        }
    }
}

#[derive(Deserialize)]
struct Row {
    domain: DedupDomain,
    size: u64,
    sha256: String,
    sha512: String,
    sha1: String,
    md5: String,
    content_type: String,
    etag: String,
    modified: Option<Timestamp>,
    stored: Timestamp,
    removed: Option<Timestamp>,
    checked: Timestamp,
    expires: Timestamp,
    last_used: Option<Timestamp>,
}

impl Row {
    fn into_entry(self) -> Option<Cached> {
        let Self {
            sha256,
            sha512,
            sha1,
            md5,
            ..
        } = self;
        Some(Cached {
            blob: Blob::new(self.domain, sha256.parse().ok()?, self.size),
            checksums: Checksums {
                sha256,
                sha512,
                sha1,
                md5,
            },
            content_type: self.content_type,
            stored: self.stored,
            removed: self.removed,
            etag: self.etag,
            modified: self.modified,
            checked: self.checked,
            expires: self.expires,
            unstaged: None,
            last_used: self.last_used,
        })
    }
}

impl Upstreams {
    /// Looks up an entry and keeps it from expiring.
    #[boxed::future]
    pub async fn cached(
        &self,
        scope: &CacheScope,
        key: &str,
    ) -> Result<Option<Cached>, UpstreamError> {
        for id in scope.entry_ids(key) {
            if let Some(entry) = self.cached_by_id(scope, id).await? {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    pub(crate) async fn cached_by_id(
        &self,
        scope: &CacheScope,
        id: String,
    ) -> Result<Option<Cached>, UpstreamError> {
        let db = &self.registry.db;
        if let Some(entry) = self.pending().get(&id) {
            return Ok(Some(entry.clone()));
        }
        // A lost entry is fetched again.
        let query = format!(
            "SELECT domain, size, sha256, sha512, sha1, md5, content_type, etag, modified, \
             stored, removed, checked, expires, last_used FROM registry_cache WHERE id = $1 AND NOT {}",
            platform_blobs::is_lost_sql("registry_cache")
        );
        let found = db
            .fetch_optional(sql!(query, id))
            .await?
            .and_then(Row::into_entry);
        if found.as_ref().is_some_and(|it| {
            it.expires < db.now().plus(scope.keep)
                || it
                    .last_used
                    .is_some_and(|time| db.now().since(time) >= USE_PRECISION)
        }) {
            let renew = "UPDATE registry_cache SET expires = $1, last_used = CASE WHEN last_used < $3 THEN $3 ELSE last_used END \
                 WHERE id = $2";
            db.record_use(sql!(renew, scope.expiry(db.now()), id, db.now()).into())
                .await?;
        }
        Ok(found)
    }

    /// Stores bytes under a key, replacing its entry. Nothing is stored in an offline read or on a full disk.
    #[boxed::future]
    pub async fn cache_bytes(
        &self,
        scope: &CacheScope,
        key: &str,
        content_type: &str,
        bytes: Bytes,
    ) -> Result<(), UpstreamError> {
        if scope::offline_age().is_some() {
            return Ok(());
        }
        let body = stream::iter([Ok::<_, Infallible>(bytes)]);
        match self.cache_stream(scope, key, content_type, body).await {
            Err(error) if error.is_full() => Ok(()),
            stored => stored.map(drop),
        }
    }

    /// Like [`cache_bytes`](Self::cache_bytes) for a stream. Returns the entry.
    pub async fn cache_stream<E: Display>(
        &self,
        scope: &CacheScope,
        key: &str,
        content_type: &str,
        body: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<Cached, UpstreamError> {
        let (blobs, options) = (
            &self.registry.state.forge.blobs,
            scope.write_options(u64::MAX),
        );
        let staged = blobs.put(&options, &Expected::default(), body).await?;
        let entry = Cached {
            content_type: content_type.to_owned(),
            ..Cached::new(staged.blob, &staged.hashes, scope, self.registry.db.now())
        };
        self.store(scope, key, &staged, &entry).await?;
        Ok(entry)
    }

    /// Stores a blob of the scope's domain under a key, replacing its entry.
    #[boxed::future]
    pub async fn cache_blob(
        &self,
        scope: &CacheScope,
        key: &str,
        staged: &StagedBlob,
    ) -> Result<(), UpstreamError> {
        let entry = Cached::new(staged.blob, &staged.hashes, scope, self.registry.db.now());
        Box::pin(self.store(scope, key, staged, &entry)).await
    }

    /// Takes entries off their owner's quota and sets their expiry, unless that was done before.
    #[boxed::future]
    pub async fn discharge(
        &self,
        scope: &CacheScope,
        keys: &[String],
        expires: Timestamp,
    ) -> Result<(), UpstreamError> {
        let update = "UPDATE registry_cache SET owner_id = 0, expires = $1 WHERE owner_id + 0 <> 0";
        let update = SqlBuilder::new(sql!(update, expires))
            .push_in("AND id", keys.iter().map(|key| scope.entry_id(key)))
            .build();
        self.registry.db.execute(update).await?;
        Ok(())
    }

    /// Caches a fetched entry, whose content is `bytes`, as the response to another request too.
    /// Returns that request's entry, which stays if there is one.
    #[boxed::future]
    pub async fn cache_copy(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        (entry, bytes): (&Cached, Bytes),
    ) -> Result<Cached, UpstreamError> {
        let (scope, (_, key)) = (&remote.scope, fetch.locate(remote)?);
        if let Some(existing) = self.cached(scope, &key).await? {
            return Ok(existing);
        }
        let (id, expires) = (scope.entry_id(&key), scope.expiry(self.registry.db.now()));
        let copy = Cached {
            expires,
            removed: None,
            ..entry.clone()
        };
        if scope::offline_age().is_some() {
            return Ok(copy);
        }
        scope::require_exact().await;
        let store = Arc::clone(self).store_copy(scope.clone(), key, copy.clone(), bytes);
        let Some(pending) = self.publish_early(id.clone(), &copy) else {
            return store.await.or_else(|error| {
                if error.is_full() {
                    Ok(copy)
                } else {
                    Err(error)
                }
            });
        };
        self.recent.remove(&id);
        let task = async move {
            if let Err(error) = store.await {
                tracing::warn!(%error, "content of an upstream was served but not cached");
            }
            drop(pending);
        };
        self.registry
            .state
            .runtime
            .tasks
            .spawn("upstream copy", Box::pin(task));
        Ok(copy)
    }

    /// Caches content that was made here as the response to a request, unless there is one.
    #[boxed::future]
    pub async fn cache_response(
        &self,
        (remote, fetch): (&Remote, &Fetch),
        content_type: &str,
        bytes: Bytes,
    ) -> Result<(), UpstreamError> {
        let (scope, (_, key)) = (&remote.scope, fetch.locate(remote)?);
        if self.cached(scope, &key).await?.is_none() {
            self.cache_bytes(scope, &key, content_type, bytes).await?;
        }
        Ok(())
    }

    async fn store_copy(
        self: Arc<Self>,
        scope: CacheScope,
        key: String,
        mut entry: Cached,
        bytes: Bytes,
    ) -> Result<Cached, UpstreamError> {
        let (blobs, options) = (
            &self.registry.state.forge.blobs,
            scope.write_options(u64::MAX),
        );
        let staged = blobs
            .put_bytes(&options, &Expected::default(), bytes)
            .await?;
        entry.blob = staged.blob;
        self.store(&scope, &key, &staged, &entry).await?;
        self.recent.remove(&scope.entry_id(&key));
        Ok(entry)
    }

    pub(crate) async fn store(
        &self,
        scope: &CacheScope,
        key: &str,
        staged: &StagedBlob,
        entry: &Cached,
    ) -> Result<(), UpstreamError> {
        let (reference, batch) = (
            Reference::new(REFERENCE_KIND, scope.entry_id(key)),
            self.entry_batch(scope, key, entry, None, false),
        );
        self.registry
            .state
            .forge
            .blobs
            .commit(staged, &reference, batch)
            .await?;
        Ok(())
    }

    /// Returns the statements that replace an entry, without the reference to its blob.
    pub(crate) fn entry_batch(
        &self,
        scope: &CacheScope,
        key: &str,
        entry: &Cached,
        source_url: Option<&str>,
        is_evictable: bool,
    ) -> Batch {
        self.replace_entry(scope, &scope.entry_id(key), entry, source_url, is_evictable)
    }

    /// Like [`entry_batch`](Self::entry_batch), for an entry's id.
    pub(crate) fn replace_entry(
        &self,
        scope: &CacheScope,
        id: &str,
        entry: &Cached,
        source_url: Option<&str>,
        is_evictable: bool,
    ) -> Batch {
        let sums = &entry.checksums;
        let mut batch = Batch::from(self.remove_entries(&[id.to_owned()]));
        batch.push(sql!(
            "INSERT INTO registry_cache (id, scope, owner_id, domain, size, sha256, sha512, sha1, md5, \
             content_type, etag, modified, stored, checked, expires, source_url, last_used, removed) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18)",
            id,
            scope.id,
            scope.charged_to.map_or(0, |owner| owner.0),
            entry.blob.domain.0,
            entry.blob.size,
            sums.sha256,
            sums.sha512,
            sums.sha1,
            sums.md5,
            entry.content_type,
            entry.etag,
            entry.modified,
            entry.stored,
            entry.checked,
            entry.expires,
            source_url,
            is_evictable.then_some(entry.checked),
            entry.removed,
        ));
        batch.push(sql!("DELETE FROM registry_absences WHERE id = $1", id));
        batch
    }

    pub(crate) fn remove_entries(&self, ids: &[String]) -> Vec<Statement> {
        let list = Vec::from_iter((1..=ids.len()).map(|number| format!("${number}"))).join(",");
        let params = || ids.iter().map(|id| id.clone().into());
        let mut statements =
            self.registry
                .state
                .forge
                .blobs
                .release(REFERENCE_KIND, &list, params());
        statements.push(Statement::new(
            format!("DELETE FROM registry_cache WHERE id IN ({list})"),
            params(),
        ));
        statements
    }

    /// Returns the number of entries and their bytes for each of the scopes that has any.
    #[boxed::future]
    pub async fn cache_sizes(&self, scopes: &[i64]) -> Result<Vec<(i64, u64, u64)>, UpstreamError> {
        let select = "SELECT scope, CAST(sum(copies) AS BIGINT) AS entries, CAST(sum(size) AS BIGINT) AS bytes \
                      FROM (SELECT scope, size, count(*) AS copies FROM registry_cache";
        let mut query = SqlBuilder::new(sql!(select));
        query
            .push_in("WHERE scope", scopes)
            .push(sql!("GROUP BY scope, sha256, size) c GROUP BY scope"));
        Ok(self.registry.db.fetch_all(query.build()).await?)
    }
}

//! Evicts the least used files when the disk or a quota is full. A file goes only if its upstream still has it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use async_trait::async_trait;
use domain::AccountId;
use frontend_core::space::Reclaimable;
use headers::{ContentLength, HeaderMapExt};
use http::{Method, StatusCode};
use platform_db::{Batch, DbError, sql};
use platform_jobs::{Job, JobError, Lane, Progress};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::fetch::Read;
use crate::flight::Mode;
use crate::limits::{EVICTED_BYTES, EXPIRY_ROWS, RECENT_PERIOD, USE_PRECISION};
use crate::{Cached, Fetch, Freshness, Remote, UpstreamError, Upstreams};

/// Makes room in an owner's quota.
#[derive(Serialize, Deserialize)]
pub(crate) struct Evict {
    owner: AccountId,
    bytes: u64,
}

impl Job for Evict {
    const NAME: &'static str = "registry.evict_cache";
    const LANE: Lane = Lane::Own(1);

    fn dedup_key(&self) -> Option<String> {
        Some(self.owner.to_string())
    }
}

impl Evict {
    /// Files in daily use stay, since replacing them would gain nothing.
    pub(crate) async fn run(upstreams: Arc<Upstreams>, job: Self) -> Result<Progress, JobError> {
        let unused = upstreams
            .registry
            .db
            .now()
            .millis()
            .saturating_sub(2000 * USE_PRECISION.as_secs());
        upstreams
            .evict_files(job.owner, Timestamp(unused), job.bytes)
            .await?;
        Ok(Progress::Done)
    }
}

#[derive(Deserialize)]
struct Candidate {
    id: String,
    scope: i64,
    size: u64,
    source_url: String,
    last_used: Timestamp,
}

#[async_trait]
impl Reclaimable for Upstreams {
    fn name(&self) -> &'static str {
        "Content of remotes"
    }

    async fn measure(&self) -> Result<(u64, Option<Timestamp>), DbError> {
        let select = "SELECT (SELECT CAST(coalesce(sum(size), 0) AS BIGINT) FROM registry_cache) AS bytes, \
             (SELECT max(expires) FROM registry_cache) AS latest";
        self.registry.db.fetch_one(sql!(select)).await
    }

    async fn evict(self: Arc<Self>, bytes: u64) -> Result<u64, JobError> {
        Ok(self
            .evict_files(AccountId(0), self.registry.db.now(), bytes)
            .await?)
    }
}

impl Read {
    /// Whether it reads a file, as opposed to an index.
    pub(crate) fn is_file(&self, mode: Mode) -> bool {
        mode == Mode::Stream || self.fetch.freshness == Freshness::Immutable
    }

    /// Records the address of a file that an earlier release cached, so that it can be evicted.
    pub(crate) async fn note_source(&self, entry: &Cached, mode: Mode) {
        if entry.last_used.is_none()
            && entry.blob.size >= EVICTED_BYTES
            && self.is_file(mode)
            && self.url.scheme() != "oci"
        {
            let update = "UPDATE registry_cache SET source_url = $2, last_used = $3 WHERE id = $1";
            let update = sql!(
                update,
                self.remote.scope.entry_id(&self.key),
                self.url.as_str(),
                self.now()
            );
            if entry.unstaged.is_none()
                && let Err(error) = self.upstreams.registry.db.record_use(update.into()).await
            {
                tracing::debug!(%error, "the address of a cached file was not recorded");
            }
        }
    }
}

impl Upstreams {
    pub(crate) async fn request_eviction(
        &self,
        owner: AccountId,
        bytes: u64,
    ) -> Result<(), DbError> {
        let mut batch = Batch::new();
        Evict { owner, bytes }.enqueue_after(&self.registry.db, &mut batch, RECENT_PERIOD)?;
        self.registry.db.execute(batch).await.map(drop)
    }

    /// Evicts `bytes` of the files that were last used by `before`, of one owner unless that is 0.
    #[boxed::future]
    async fn evict_files(
        self: &Arc<Self>,
        owner: AccountId,
        before: Timestamp,
        bytes: u64,
    ) -> Result<u64, UpstreamError> {
        let select = "SELECT id, scope, size, source_url, last_used FROM registry_cache \
             WHERE last_used >= $1 AND (last_used > $1 OR id > $2) AND last_used <= $3 AND removed IS NULL \
             AND $4 IN (0, owner_id) ORDER BY last_used, id LIMIT $5";
        let (db, mut remotes, mut evicted) = (&self.registry.db, BTreeMap::new(), 0);
        let mut after = (Timestamp(0), String::new());
        loop {
            let page: Vec<Candidate> = db
                .fetch_all(sql!(select, after.0, after.1, before, owner, EXPIRY_ROWS))
                .await?;
            let Some(last) = page.last() else {
                return Ok(evicted);
            };
            after = (last.last_used, last.id.clone());
            for file in page {
                if let Entry::Vacant(vacant) = remotes.entry(file.scope) {
                    vacant.insert(self.remote(file.scope).await?);
                }
                let Some(remote) = &remotes[&file.scope] else {
                    continue;
                };
                match Box::pin(self.is_upstream(remote, &file)).await {
                    Ok(true) => {
                        db.execute(self.remove_entries(std::slice::from_ref(&file.id)))
                            .await?;
                        self.recent.remove(&file.id);
                        evicted += file.size;
                    }
                    Ok(false) => {}
                    // Builds depend on the cache while an upstream fails.
                    Err(_) => drop(remotes.insert(file.scope, None)),
                }
                if evicted >= bytes {
                    return Ok(evicted);
                }
            }
        }
    }

    async fn is_upstream(
        self: &Arc<Self>,
        remote: &Remote,
        file: &Candidate,
    ) -> Result<bool, UpstreamError> {
        let read = Read::new(self, remote, &Fetch::index(&file.source_url))?;
        let mut request = read.request(None).await?;
        request.method = Method::HEAD;
        let Some(response) = read.exchange(request).await? else {
            return Ok(false);
        };
        let (status, length) = (
            response.status(),
            response.headers().typed_get::<ContentLength>(),
        );
        if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            return Err(remote.failed(status));
        }
        Ok(status == StatusCode::OK && length == Some(ContentLength(file.size)))
    }
}

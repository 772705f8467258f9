//! Content that a remote has cached under another address is found by its digest, and is not downloaded again.
//!
//! The digest must come from the upstream's index or manifest. One that only a client names finds nothing.

use platform_blobs::Reference;
use platform_db::{Batch, sql};

use crate::cache::REFERENCE_KIND;
use crate::fetch::Read;
use crate::limits::EVICTED_BYTES;
use crate::{Cached, Freshness, UpstreamError};

impl Read {
    /// Returns another entry of the remote with the expected content.
    pub(crate) async fn find_by_digest(&self) -> Result<Option<Cached>, UpstreamError> {
        let (db, expected, scope) = (
            &self.upstreams.registry.db,
            &self.fetch.expected,
            &self.remote.scope,
        );
        let digest = [("sha256", &expected.sha256), ("sha512", &expected.sha512)]
            .into_iter()
            .find(|it| !it.1.is_empty());
        let Some((column, digest)) =
            digest.filter(|_| self.fetch.freshness == Freshness::Immutable)
        else {
            return Ok(None);
        };
        let is_listed = self.fetch.record.as_ref().is_some_and(|it| it.lists_file());
        let query = format!(
            "SELECT id FROM registry_cache WHERE owner_id = $1 AND {column} = $2 AND scope + 0 = $3 AND removed IS NULL \
             AND ($4 = 1 OR EXISTS (SELECT 1 FROM registry_cached_files WHERE entry_id = $5)) LIMIT 1"
        );
        let digest = registry_core::search_text(digest).to_ascii_lowercase();
        let query = sql!(
            query,
            scope.charged_to,
            digest,
            scope.id,
            is_listed,
            self.id()
        );
        let Some(id) = db.fetch_optional(query).await? else {
            return Ok(None);
        };
        let found = self
            .upstreams
            .cached_by_id(scope, id)
            .await?
            .filter(|it| self.fetch.accepts(it));
        // The minimum age counts from its arrival at this address.
        Ok(found.map(|entry| Cached {
            stored: self.now(),
            checked: self.now(),
            modified: None,
            expires: scope.expiry(self.now()),
            ..entry
        }))
    }

    /// Gives such content an entry at this address, so that it stays when the other is purged.
    pub(crate) async fn share(&self, entry: &Cached) {
        let (upstreams, registry) = (&self.upstreams, &self.upstreams.registry);
        let is_evictable = entry.blob.size >= EVICTED_BYTES;
        let mut batch: Batch = upstreams.entry_batch(
            &self.remote.scope,
            &self.key,
            entry,
            Some(self.url.as_str()),
            is_evictable,
        );
        batch.extend(self.record_statement());
        batch.extend(
            registry
                .state
                .forge
                .blobs
                .link(&entry.blob, &Reference::new(REFERENCE_KIND, self.id())),
        );
        if let Err(error) = registry.db.execute(batch).await {
            tracing::warn!(%error, "content of an upstream was served but not cached");
        }
    }
}

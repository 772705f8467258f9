//! Queries of an upstream that are not cached, such as audits and searches.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, header};
use platform_db::{SqlBuilder, sql};
use platform_outbound::RetryPolicy;

use crate::fetch::Read;
use crate::{Fetch, Remote, UpstreamError, Upstreams};

/// The largest response to a query.
const MAX_RESPONSE_BYTES: u64 = 16 << 20;

/// The longest time for a query.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The cache entries that one statement looks up.
const ENTRIES_PER_STATEMENT: usize = 300;

impl Upstreams {
    /// Returns for each request whether the cache has a response, even one that the upstream has removed since.
    #[boxed::future]
    pub async fn are_stored(
        &self,
        remote: &Remote,
        fetches: &[Fetch],
    ) -> Result<Vec<bool>, UpstreamError> {
        let mut all = Vec::new();
        for group in fetches.chunks(ENTRIES_PER_STATEMENT) {
            let mut ids = Vec::new();
            for fetch in group {
                let key = fetch.locate(remote).map(|it| it.1).unwrap_or_default();
                ids.push(remote.scope.entry_id(&key));
            }
            // An entry stops being pending once it is stored, so this comes first.
            let pending = Vec::from_iter(ids.iter().map(|id| self.pending().contains_key(id)));
            let query = SqlBuilder::new(sql!("SELECT id FROM registry_cache"))
                .push_in("WHERE id", &ids)
                .build();
            let stored: Vec<String> = self.registry.db.fetch_all(query).await?;
            all.extend(
                (ids.iter().zip(pending)).map(|(id, is_pending)| is_pending || stored.contains(id)),
            );
        }
        Ok(all)
    }

    /// Sends a query, with `POST` if it has a media type and a body, and returns the response's body.
    /// `None` means that the upstream has no such endpoint. It is sent once, and its failure does not
    /// pause the remote's downloads.
    #[boxed::future]
    pub async fn query(
        self: &Arc<Self>,
        remote: &Remote,
        location: &str,
        content: Option<(&'static str, Bytes)>,
    ) -> Result<Option<Bytes>, UpstreamError> {
        if self.is_failing(remote) {
            return Err(remote.failed(crate::fetch::JUST_FAILED));
        }
        let fetch = Fetch::index(location).accept("application/json");
        let read = Read::new(self, remote, &fetch)?;
        let mut request = read.request(None).await?;
        (request.timeout, request.max_response_bytes) = (Some(TIMEOUT), MAX_RESPONSE_BYTES);
        if let Some((content_type, body)) = content {
            (request.method, request.body) = (Method::POST, body);
            let content_type = HeaderValue::from_static(content_type);
            request.headers.insert(header::CONTENT_TYPE, content_type);
        }
        let response = self
            .http
            .send_with_retries(request, RetryPolicy::BRIEF, &self.registry.state.runtime)
            .await;
        let response = response.map_err(|error| remote.failed(error))?;
        match response.status().as_u16() {
            200 => {
                let body = response.bytes().await;
                Ok(Some(body.map_err(|error| remote.failed(error))?.into()))
            }
            404 | 405 | 410 | 501 => Ok(None),
            _ => Err(remote.failed(format!("it responded with {}", response.status()))),
        }
    }
}

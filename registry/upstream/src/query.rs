//! Queries of an upstream that are not cached, such as audits and searches.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{HeaderValue, Method, header};
use platform_outbound::RetryPolicy;

use crate::fetch::Read;
use crate::{Fetch, Remote, UpstreamError, Upstreams};

/// The largest response to a query.
const MAX_RESPONSE_BYTES: u64 = 16 << 20;

/// The longest time for a query.
const TIMEOUT: Duration = Duration::from_secs(60);

impl Upstreams {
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

//! Reading a few bytes of an upstream's file past the cache.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use headers::HeaderMapExt;
use http::StatusCode;
use tokio::time::timeout;

use crate::fetch::Read;
use crate::{Fetch, Remote, UpstreamError, Upstreams};

impl Upstreams {
    /// Returns a short range of a file. The bytes are neither verified nor cached.
    #[boxed::future]
    pub async fn fetch_range(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        range: Range<u64>,
    ) -> Result<Bytes, UpstreamError> {
        Read::new(self, remote, fetch)?.range(range).await
    }
}

impl Read {
    pub(crate) async fn range(&self, range: Range<u64>) -> Result<Bytes, UpstreamError> {
        let refused = || self.remote.failed("it does not send a range of the file");
        let mut request = self.request(None).await?;
        let header = headers::Range::bytes(range.clone()).map_err(|_| refused())?;
        request.headers.typed_insert(header);
        let mut response = self.exchange(request).await?.ok_or_else(refused)?;
        match (response.status(), range.start) {
            (StatusCode::PARTIAL_CONTENT, _) | (StatusCode::OK, 0) => {}
            _ => return Err(refused()),
        }
        let (mut bytes, length) = (Vec::new(), (range.end - range.start) as usize);
        while bytes.len() < length {
            match timeout(self.idle_timeout(), response.chunk()).await {
                Ok(Ok(Some(chunk))) => bytes.extend_from_slice(&chunk),
                _ => return Err(refused()),
            }
        }
        Ok(Bytes::copy_from_slice(&bytes[..length]))
    }
}

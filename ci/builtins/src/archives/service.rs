//! Requests to the server's artifact and cache services.

use std::fs::File;
use std::io::Seek;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use reqwest::header::{CONTENT_TYPE, LOCATION};
use reqwest::{RequestBuilder, Response, StatusCode};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::io::AsyncWriteExt;

use super::files::{blocking, failed};
use crate::retry::{Backoff, OUTAGE, is_temporary};
use crate::{Error, Invocation};

/// The default size of the blocks of an upload.
pub(super) const BLOCK_BYTES: u64 = 8 << 20;
/// The blocks that are sent at once.
const PARALLEL_BLOCKS: usize = 4;
/// The start of the path of a signed URL.
const BLOBS: &str = "/api/actions_pipeline/blobs/";

/// A failed request.
pub(crate) struct Failure {
    /// The status, if the server responded.
    pub(crate) status: Option<StatusCode>,
    pub(crate) message: String,
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        Self(failure.message)
    }
}

impl From<reqwest::Error> for Failure {
    fn from(error: reqwest::Error) -> Self {
        // The URL may hold a signature.
        let error = error.without_url();
        let causes =
            std::iter::successors(Some(&error as &dyn std::error::Error), |it| it.source());
        let cause = causes.last().map(ToString::to_string).unwrap_or_default();
        Self {
            status: None,
            message: format!("the request to the server failed: {cause}"),
        }
    }
}

/// A downloaded file.
pub(super) struct Download {
    /// A temporary file without a name, at its start.
    pub(super) file: File,
    /// Its SHA-256 in hexadecimal.
    pub(super) digest: String,
    pub(super) is_zip: bool,
}

/// The server, as a step reaches it.
pub(crate) struct Service<'a>(pub(crate) &'a Invocation<'a>);

impl Service<'_> {
    /// Calls a method such as `CacheService/CreateCacheEntry`.
    pub(super) async fn twirp(&self, method: &str, body: &Value) -> Result<Value, Failure> {
        let url = format!(
            "{}/twirp/github.actions.results.api.v1.{method}",
            self.0.server_url
        );
        let request = || {
            let request = self.0.http.post(&url).bearer_auth(&self.0.runtime_token);
            request
                .header(CONTENT_TYPE, "application/json")
                .body(body.to_string())
        };
        self.json(request).await
    }

    /// Deletes an artifact of the run, if it exists.
    pub(super) async fn delete_artifact(&self, name: &str) -> Result<(), Failure> {
        let request = json!({ "name": name });
        match self.twirp("ArtifactService/DeleteArtifact", &request).await {
            Err(failure) if failure.status != Some(StatusCode::NOT_FOUND) => Err(failure),
            _ => Ok(()),
        }
    }

    /// Sends a request and returns the JSON of its response.
    pub(crate) async fn json(
        &self,
        request: impl Fn() -> RequestBuilder,
    ) -> Result<Value, Failure> {
        let read = || async { Ok(send(request()).await?.bytes().await?) };
        serde_json::from_slice(&self.retry(read).await?).map_err(|error| Failure {
            status: None,
            message: format!("the server's response is not JSON: {error}"),
        })
    }

    /// Moves a signed URL to the address at which the runner knows the server.
    pub(super) fn local_url(&self, signed: Option<&str>) -> Result<String, Error> {
        let (_, rest) = (signed.and_then(|it| it.rsplit_once(BLOBS)))
            .ok_or_else(|| failed("the server's response has no signed URL"))?;
        Ok(format!("{}{BLOBS}{rest}", self.0.server_url))
    }

    /// Uploads the first `size` bytes of a file to a signed URL.
    pub(super) async fn upload(
        &self,
        signed: &Value,
        file: File,
        size: u64,
        block_bytes: u64,
    ) -> Result<(), Error> {
        let (url, file) = (&self.local_url(signed.as_str())?, &Arc::new(file));
        let put = |url: String, body: Bytes| async move {
            self.retry(|| send(self.0.http.put(&url).body(body.clone())))
                .await?;
            Ok::<_, Error>(())
        };
        let read = |index: u64| {
            let (file, start) = (Arc::clone(file), index * block_bytes);
            blocking(move |_| {
                let mut block = vec![0; block_bytes.min(size - start) as usize];
                file.read_exact_at(&mut block, start)?;
                Ok(Bytes::from(block))
            })
        };
        if size <= block_bytes {
            return put(url.clone(), read(0).await?).await;
        }
        let (blocks, put, read) = (0..size.div_ceil(block_bytes), &put, &read);
        let puts = stream::iter(blocks.clone()).map(|index| async move {
            put(
                format!("{url}&comp=block&blockid={index:08}"),
                read(index).await?,
            )
            .await
        });
        puts.buffer_unordered(PARALLEL_BLOCKS)
            .try_collect::<()>()
            .await?;
        let list: String = blocks
            .map(|index| format!("<Latest>{index:08}</Latest>"))
            .collect();
        put(
            format!("{url}&comp=blocklist"),
            format!("<BlockList>{list}</BlockList>").into(),
        )
        .await
    }

    /// Downloads from a signed URL, or from an address that redirects to one.
    pub(super) async fn download(
        &self,
        request: impl Fn() -> RequestBuilder,
    ) -> Result<Download, Error> {
        self.retry(|| self.try_download(request())).await?
    }

    /// Returns the inner error for a local failure, which is not retried.
    async fn try_download(
        &self,
        request: RequestBuilder,
    ) -> Result<Result<Download, Error>, Failure> {
        let mut response = send(request).await?;
        let location = response.headers().get(LOCATION);
        if let Ok(url) = self.local_url(location.and_then(|it| it.to_str().ok())) {
            response = send(self.0.http.get(url)).await?;
        }
        let is_zip =
            (response.headers().get(CONTENT_TYPE)).is_some_and(|it| it == "application/zip");
        let (mut digest, mut interruption) = (Sha256::new(), None);
        let store = async {
            let mut file = tokio::fs::File::from_std(tempfile::tempfile_in(&self.0.job_directory)?);
            while let Some(bytes) = response.chunk().await.unwrap_or_else(|error| {
                interruption = Some(error);
                None
            }) {
                digest.update(&bytes);
                file.write_all(&bytes).await?;
            }
            file.flush().await?;
            let mut file = file.into_std().await;
            file.rewind().map(|()| file)
        };
        let file = store
            .await
            .map_err(|error| Error(format!("cannot store the download: {error}")));
        let digest = hex::encode(digest.finalize());
        match interruption {
            Some(error) => Err(error.into()),
            None => Ok(file.map(|file| Download {
                file,
                digest,
                is_zip,
            })),
        }
    }

    /// Repeats an attempt while the server is unavailable.
    pub(crate) async fn retry<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Failure>>,
    {
        let mut backoff = Backoff::default();
        loop {
            let failure = match attempt().await {
                Err(failure) if failure.status.is_none_or(is_temporary) => failure,
                result => return result,
            };
            let log = |line: &str| self.0.step.log(line);
            if !backoff.wait(OUTAGE, &failure.message, log).await {
                return Err(failure);
            }
        }
    }
}

async fn send(request: RequestBuilder) -> Result<Response, Failure> {
    let response = request.send().await?;
    let status = response.status();
    if status.is_success() || status == StatusCode::FOUND {
        return Ok(response);
    }
    let body: Value = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
    let message = body["message"].as_str().map(str::to_owned);
    let message = message.unwrap_or_else(|| format!("the server responded with {status}"));
    Err(Failure {
        status: Some(status),
        message,
    })
}

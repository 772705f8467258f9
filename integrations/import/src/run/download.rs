//! The body of a download as a stream.

use std::sync::{Arc, OnceLock};

use axum::body::{Body, Bytes, to_bytes};
use futures_util::{Stream, StreamExt, stream};
use integrations_sources::registries::Hashes;
use platform_outbound::{HttpError, HttpResponse};
use registry_core::Checksums;
use sha1::Sha1;
use sha2::{Digest, Sha256, Sha512};

use super::{Result, Stop};

/// Computes SHA-256, and the other hashes that a source states.
#[derive(Default)]
struct Verifier {
    expected: Hashes,
    sha1: Sha1,
    sha256: Sha256,
    sha512: Sha512,
}

impl Verifier {
    fn update(&mut self, chunk: &[u8]) {
        self.sha256.update(chunk);
        if !self.expected.sha1.is_empty() {
            self.sha1.update(chunk);
        }
        if !self.expected.sha512.is_empty() {
            self.sha512.update(chunk);
        }
    }

    fn finish(self) -> Result<String> {
        let actual = Checksums {
            sha1: hex::encode(self.sha1.finalize()),
            sha256: hex::encode(self.sha256.finalize()),
            sha512: hex::encode(self.sha512.finalize()),
            md5: String::new(),
        };
        let Hashes {
            sha1,
            sha256,
            sha512,
        } = self.expected;
        let expected = Checksums {
            sha1,
            sha256,
            sha512,
            md5: String::new(),
        };
        actual.verify(&expected).map_err(Stop::Permanent)?;
        Ok(actual.sha256)
    }
}

/// The end of a download whose stream is read elsewhere: its SHA-256 hash, or why it failed.
#[derive(Clone, Default)]
pub(crate) struct Outcome(Arc<OnceLock<Result<String>>>);

impl Outcome {
    /// Returns the hash if the stream was read to its end.
    pub(crate) fn sha256(&self) -> Result<Option<String>> {
        self.0.get().cloned().transpose()
    }

    /// Streams a response, and records how that ends. With a wrong hash, the stream ends in an error,
    /// so that its reader stores nothing.
    pub(crate) fn verify(
        &self,
        response: HttpResponse,
        expected: Hashes,
    ) -> impl Stream<Item = Result<Bytes, &'static str>> + Send + use<> {
        let verifier = Verifier {
            expected,
            ..Verifier::default()
        };
        let start = (response, verifier, self.clone());
        stream::try_unfold(start, |(mut response, mut verifier, outcome)| async move {
            let end = match response.chunk().await {
                Ok(Some(chunk)) => {
                    verifier.update(&chunk);
                    return Ok(Some((chunk, (response, verifier, outcome))));
                }
                Ok(None) => verifier.finish(),
                Err(cause) => Err(Stop::Temporary(format!("a download broke off: {cause}"))),
            };
            match outcome.0.get_or_init(|| end) {
                Ok(_) => Ok(None),
                Err(_) => Err("the download failed"),
            }
        })
    }

    /// Reads this outcome's stream into memory.
    pub(crate) async fn collect(&self, content: Body, limit: usize) -> Result<Bytes> {
        let bytes = to_bytes(content, limit).await;
        self.sha256()?;
        bytes.map_err(|_| Stop::Permanent(format!("it is larger than {limit} bytes")))
    }

    /// Reads this outcome's stream only for its hash.
    pub(crate) async fn finish(&self, content: Body) -> Result<String> {
        let mut chunks = content.into_data_stream();
        while let Some(Ok(_)) = chunks.next().await {}
        Ok(self.sha256()?.unwrap_or_default())
    }
}

/// Streams a response.
pub(super) fn chunks(
    response: HttpResponse,
) -> impl Stream<Item = Result<Bytes, HttpError>> + Send {
    stream::try_unfold(response, |mut response| async move {
        let chunk = response.chunk().await?;
        Ok(chunk.map(|chunk| (chunk, response)))
    })
}

/// Reads a whole response of at most `limit` bytes.
pub(crate) async fn read(mut response: HttpResponse, limit: usize) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let broken = |cause| Stop::Temporary(format!("a download broke off: {cause}"));
    while let Some(chunk) = response.chunk().await.map_err(broken)? {
        if bytes.len() + chunk.len() > limit {
            return Err(Stop::Permanent(format!("it is larger than {limit} bytes")));
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

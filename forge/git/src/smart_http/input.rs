use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::Body;
use frontend_core::request::{BodyError, BodyStream, Fault};
use git_serve::{Gunzip, Service};
use http::{HeaderMap, StatusCode, header};
use tokio::io::{AsyncRead, ReadBuf};
use tokio_util::io::StreamReader;

use crate::GitState;
use crate::smart_http::GitError;

/// A request body as git-serve reads it.
pub(super) type Input = Box<dyn AsyncRead + Send + Unpin>;

/// Decompresses a request body and limits its size. An uncompressed push is not limited here,
/// because git-serve enforces the pack limit with a better error message.
pub(super) fn decode_body(
    state: &GitState,
    service: Service,
    headers: &HeaderMap,
    body: Body,
) -> Result<(Input, Fault), GitError> {
    let stream = BodyStream::new(body, state.runtime.clone());
    let fault = stream.fault();
    let reader = StreamReader::new(stream);
    let limit = state.config.max_negotiation_bytes;
    let encoding = headers
        .get(header::CONTENT_ENCODING)
        .map(|value| value.as_bytes());
    let input: Input = match encoding {
        None | Some(b"identity") if service == Service::ReceivePack => Box::new(reader),
        None | Some(b"identity") => Box::new(LimitedReader::new(reader, limit, fault.clone())),
        Some(b"gzip" | b"x-gzip") => {
            // Twice the limit, so that `LimitedReader` fails first and reports the cause.
            let decompressed = Gunzip::new(reader, limit.saturating_mul(2));
            Box::new(LimitedReader::new(decompressed, limit, fault.clone()))
        }
        Some(_) => {
            let message = "the request's Content-Encoding is not supported: use gzip or none";
            return Err(GitError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
        }
    };
    Ok((input, fault))
}

/// A reader that fails once more than `limit` bytes were read.
struct LimitedReader<R> {
    inner: R,
    remaining: u64,
    limit: u64,
    fault: Fault,
}

impl<R> LimitedReader<R> {
    fn new(inner: R, limit: u64, fault: Fault) -> Self {
        Self {
            inner,
            remaining: limit,
            limit,
            fault,
        }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for LimitedReader<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let this = self.get_mut();
        let before = buffer.filled().len();
        ready!(Pin::new(&mut this.inner).poll_read(context, buffer))
            .map_err(|_| this.fault.note(BodyError::Broken))?;
        let read = (buffer.filled().len() - before) as u64;
        match this.remaining.checked_sub(read) {
            Some(remaining) => {
                this.remaining = remaining;
                Poll::Ready(Ok(()))
            }
            None => Poll::Ready(Err(this
                .fault
                .note(BodyError::TooLarge { limit: this.limit }))),
        }
    }
}

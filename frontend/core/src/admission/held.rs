use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};

/// A response body that keeps a value alive until it is dropped.
pub(super) struct Held<T> {
    inner: Body,
    /// A frame was yielded and the next has not been polled for.
    is_waiting: Arc<AtomicBool>,
    _held: T,
}

impl<T> Held<T> {
    pub(super) fn new(inner: Body, held: T) -> Self {
        Self {
            inner,
            is_waiting: Arc::default(),
            _held: held,
        }
    }

    /// Returns a function that reports whether the body is waiting for the client.
    pub(super) fn watch(&self) -> impl Fn() -> bool + Send + 'static + use<T> {
        let is_waiting = Arc::clone(&self.is_waiting);
        move || is_waiting.load(Ordering::Relaxed)
    }
}

impl<T: Unpin> HttpBody for Held<T> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = Pin::new(&mut self.inner).poll_frame(context);
        self.is_waiting.store(polled.is_ready(), Ordering::Relaxed);
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.inner.size_hint()
    }
}

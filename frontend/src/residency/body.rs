use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};

/// The most bytes that one request keeps for a second reading.
const REQUEST_BYTES: usize = 64 << 20;

/// The most bytes that all requests keep, besides the first [`FREE_BYTES`] of each.
const TOTAL_BYTES: usize = 256 << 20;
const FREE_BYTES: usize = 128 << 10;

static KEPT_BYTES: AtomicUsize = AtomicUsize::new(0);

/// A request body that can be read again from its start, while what was read fits into memory.
pub(super) struct Replayable {
    shared: Arc<Mutex<Shared>>,
    /// The index of the next frame.
    next: usize,
}

struct Shared {
    rest: Body,
    frames: Vec<Bytes>,
    bytes: usize,
    is_recording: bool,
}

impl Replayable {
    pub(super) fn new(rest: Body) -> Self {
        Self {
            shared: Arc::new(Mutex::new(Shared {
                rest,
                frames: Vec::new(),
                bytes: 0,
                is_recording: true,
            })),
            next: 0,
        }
    }

    /// Returns a reader from the start. Earlier readers must not be used any more.
    pub(super) fn rewind(&self) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            next: 0,
        }
    }

    /// Returns the whole body for its last reading, unless a part was dropped.
    pub(super) fn into_whole(self) -> Option<Body> {
        let is_whole = std::mem::take(&mut self.lock().is_recording);
        is_whole.then(|| Body::new(self.rewind()))
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Shared {
    fn record(&mut self, data: &Bytes) {
        self.frames.push(data.clone());
        self.bytes += data.len();
        let total = KEPT_BYTES.fetch_add(data.len(), Ordering::Relaxed);
        if self.bytes > REQUEST_BYTES || (self.bytes > FREE_BYTES && total > TOTAL_BYTES) {
            self.release();
        }
    }

    fn release(&mut self) {
        KEPT_BYTES.fetch_sub(self.bytes, Ordering::Relaxed);
        (self.frames, self.bytes, self.is_recording) = (Vec::new(), 0, false);
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        self.release();
    }
}

impl HttpBody for Replayable {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let mut shared = self.lock();
        let frame = match shared.frames.get(self.next) {
            Some(data) => Some(Frame::data(data.clone())),
            None => {
                let frame = ready!(Pin::new(&mut shared.rest).poll_frame(context)).transpose()?;
                if let Some(data) = frame
                    .as_ref()
                    .and_then(Frame::data_ref)
                    .filter(|_| shared.is_recording)
                {
                    shared.record(data);
                }
                frame
            }
        };
        drop(shared);
        self.next += 1;
        Poll::Ready(frame.map(Ok))
    }

    fn size_hint(&self) -> SizeHint {
        let shared = self.lock();
        let kept: usize = shared.frames.iter().skip(self.next).map(Bytes::len).sum();
        shared
            .rest
            .size_hint()
            .exact()
            .map_or_else(SizeHint::new, |rest| {
                SizeHint::with_exact(rest + kept as u64)
            })
    }
}

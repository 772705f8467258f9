use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, ReadBuf};

/// A reader that records whether it is currently waiting for the client.
pub(super) struct IdleReader<R> {
    inner: R,
    is_idle: Arc<AtomicBool>,
}

impl<R> IdleReader<R> {
    pub(super) fn new(inner: R) -> Self {
        Self {
            inner,
            is_idle: Arc::default(),
        }
    }

    /// Returns a function that reports whether the reader is waiting.
    pub(super) fn idle_probe(&self) -> impl Fn() -> bool + Send + Sync + use<R> {
        let is_idle = Arc::clone(&self.is_idle);
        move || is_idle.load(Ordering::Relaxed)
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for IdleReader<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let read = Pin::new(&mut this.inner).poll_read(context, target);
        this.is_idle.store(read.is_pending(), Ordering::Relaxed);
        read
    }
}

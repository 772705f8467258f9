use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, ReadBuf};

/// What a client sends, and whether the server waits for it.
pub(super) struct Awaited<R> {
    inner: R,
    is_awaited: Arc<AtomicBool>,
}

impl<R> Awaited<R> {
    pub(super) fn new(inner: R) -> Self {
        Self {
            inner,
            is_awaited: Arc::default(),
        }
    }

    /// By which it is seen from elsewhere whether the server waits.
    pub(super) fn watch(&self) -> impl Fn() -> bool + Send + Sync + use<R> {
        let is_awaited = Arc::clone(&self.is_awaited);
        move || is_awaited.load(Ordering::Relaxed)
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for Awaited<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let read = Pin::new(&mut this.inner).poll_read(context, target);
        this.is_awaited.store(read.is_pending(), Ordering::Relaxed);
        read
    }
}

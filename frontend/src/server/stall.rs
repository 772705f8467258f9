use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use runtime::{BoxFuture, Clock};

tokio::task_local! {
    /// The progress of the response that this stream's task sends.
    static PROGRESS: Arc<Progress>;
}

/// The largest chunk handed to a connection at once. Unsent data is counted in chunks of this size.
const PIECE: usize = 64 << 10;

/// The progress of a response on an HTTP/2 stream.
///
/// On HTTP/1.1 a client that stops reading fills the socket. On HTTP/2 it can stall one stream and
/// keep using the others, so the connection looks healthy while the response waits for ever.
#[derive(Debug, Default)]
pub(super) struct Progress {
    /// The whole body was handed over.
    is_whole: AtomicBool,
    /// Counts polls for more data. Odd while a chunk waits for the client.
    polls: AtomicU64,
}

/// A response body in bounded chunks that reports its progress on HTTP/2.
pub(super) struct ProgressBody {
    inner: Body,
    /// The remainder of an oversized chunk.
    rest: Bytes,
    progress: Option<Arc<Progress>>,
}

impl Progress {
    pub(super) fn is_whole(&self) -> bool {
        self.is_whole.load(Ordering::Relaxed)
    }

    /// Returns the number of the chunk that waits for the client, if any.
    fn waiting(&self) -> Option<u64> {
        let polls = self.polls.load(Ordering::Relaxed);
        (polls % 2 == 1).then_some(polls)
    }

    fn asked(&self) {
        self.polls
            .fetch_add(u64::from(self.waiting().is_some()), Ordering::Relaxed);
    }

    fn given(&self) {
        self.polls.fetch_add(1, Ordering::Relaxed);
    }
}

impl ProgressBody {
    /// Wraps the body that this task sends.
    pub(super) fn new(inner: Body) -> Self {
        let body = Self {
            inner,
            rest: Bytes::new(),
            progress: PROGRESS.try_with(Arc::clone).ok(),
        };
        body.note_end(body.is_end_stream());
        body
    }

    fn note_end(&self, is_end: bool) {
        if let (true, Some(progress)) = (is_end, &self.progress) {
            progress.is_whole.store(true, Ordering::Relaxed);
        }
    }

    fn poll_piece(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.rest.is_empty() {
            match Pin::new(&mut self.inner).poll_frame(context) {
                Poll::Ready(Some(Ok(frame))) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                other => return other,
            }
        }
        let piece = self.rest.split_to(self.rest.len().min(PIECE));
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }
}

impl HttpBody for ProgressBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = self.get_mut();
        if let Some(progress) = &this.progress {
            progress.asked();
        }
        let piece = this.poll_piece(context);
        if let (Some(progress), Poll::Ready(Some(Ok(_)))) = (&this.progress, &piece) {
            progress.given();
        }
        this.note_end(matches!(piece, Poll::Ready(None)) || this.is_end_stream());
        piece
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.inner.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let mut hint = self.inner.size_hint();
        let rest = self.rest.len() as u64;
        if let Some(upper) = hint.upper() {
            hint.set_upper(upper + rest);
        }
        hint.set_lower(hint.lower() + rest);
        hint
    }
}

/// Runs a stream's task until it ends or its client has read nothing for the timeout. Returns
/// whether it ended.
pub(super) async fn watch(
    stream: impl Future<Output = ()>,
    progress: &Arc<Progress>,
    clock: &dyn Clock,
    timeout: Duration,
) -> bool {
    let mut stream = std::pin::pin!(PROGRESS.scope(Arc::clone(progress), stream));
    let mut wait: Option<(u64, BoxFuture<'static, ()>)> = None;
    poll_fn(|context| {
        if stream.as_mut().poll(context).is_ready() {
            return Poll::Ready(true);
        }
        let Some(piece) = progress.waiting() else {
            wait = None;
            return Poll::Pending;
        };
        if wait.as_ref().is_none_or(|(since, _)| *since != piece) {
            wait = Some((piece, clock.sleep(timeout)));
        }
        let over = wait.as_mut().map(|(_, over)| over.as_mut().poll(context));
        match over {
            Some(Poll::Ready(())) => Poll::Ready(false),
            _ => Poll::Pending,
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use axum::body::Body;
    use bytes::Bytes;
    use futures_util::StreamExt;
    use hyper::body::Body as _;
    use runtime::Runtime;
    use tokio::sync::mpsc;

    use super::{PIECE, Progress, ProgressBody, watch};

    const PATIENCE: Duration = Duration::from_secs(60);

    /// Sends a body to a client that reads one chunk per message from the test.
    async fn send(body: Body, mut wanted: mpsc::Receiver<()>) {
        let mut body = Body::new(ProgressBody::new(body)).into_data_stream();
        while let Some(piece) = body.next().await {
            assert!(piece.unwrap().len() <= PIECE);
            wanted.recv().await.unwrap();
        }
    }

    #[tokio::test]
    async fn who_takes_nothing_of_an_answer_is_given_up_and_who_is_slow_is_not() {
        let (runtime, clock) = Runtime::simulated(1);
        let (want, wanted) = mpsc::channel(1);
        let progress = Arc::new(Progress::default());
        let seen = Arc::clone(&progress);
        let watched = tokio::spawn(async move {
            let body = Body::from(vec![0; 3 * PIECE]);
            watch(send(body, wanted), &seen, &*runtime.clock, PATIENCE).await
        });
        for _ in 0..2 {
            tokio::task::yield_now().await;
            clock.advance(PATIENCE * 2 / 3);
            want.send(()).await.unwrap();
            tokio::task::yield_now().await;
            assert!(!watched.is_finished());
        }
        assert!(progress.is_whole(), "the last piece waits");
        clock.advance(PATIENCE);
        assert!(!watched.await.unwrap());
    }

    #[tokio::test]
    async fn a_server_that_takes_its_time_is_not_its_clients_fault() {
        let (runtime, clock) = Runtime::simulated(1);
        let (pieces, coming) = mpsc::channel::<Bytes>(1);
        let (want, wanted) = mpsc::channel(4);
        let body = futures_util::stream::unfold(coming, |mut coming| async {
            Some((Ok::<_, std::io::Error>(coming.recv().await?), coming))
        });
        let progress = Arc::new(Progress::default());
        let watched = tokio::spawn(async move {
            let stream = send(Body::from_stream(body), wanted);
            watch(stream, &progress, &*runtime.clock, PATIENCE).await
        });
        for _ in 0..2 {
            tokio::task::yield_now().await;
            clock.advance(3 * PATIENCE);
            tokio::task::yield_now().await;
            want.send(()).await.unwrap();
            pieces.send(Bytes::from_static(b"x")).await.unwrap();
        }
        drop(pieces);
        assert!(watched.await.unwrap());
    }

    #[test]
    fn a_body_outside_a_stream_is_not_watched() {
        let body = ProgressBody::new(Body::from("12345"));
        assert!(body.progress.is_none());
        assert_eq!(body.size_hint().exact(), Some(5));
    }
}

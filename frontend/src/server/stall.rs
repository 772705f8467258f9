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
    /// What is known of the answer that the task of a stream sends.
    static TAKEN: Arc<Taken>;
}

/// The most bytes of an answer that are given to a connection at once: what its
/// client has not taken is counted, and known to be in memory, in pieces of this
/// size.
const PIECE: usize = 64 << 10;

/// How far the answer on a stream of HTTP/2 is.
///
/// On a connection of its own a client that takes nothing is noticed by the
/// socket, which fills up. Here it may keep one stream shut and go on with the
/// others, so that the connection is well and the answer waits for ever.
#[derive(Debug, Default)]
pub(super) struct Taken {
    /// All of it was given.
    is_whole: AtomicBool,
    /// How often more of it was asked for. Odd while a piece waits to be taken.
    turns: AtomicU64,
}

/// The body of an answer, in pieces. On a stream of HTTP/2 it tells how far it is
/// taken.
pub(super) struct TakenBody {
    inner: Body,
    /// What is left of a piece too large to be given at once.
    rest: Bytes,
    taken: Option<Arc<Taken>>,
}

impl Taken {
    pub(super) fn is_whole(&self) -> bool {
        self.is_whole.load(Ordering::Relaxed)
    }

    /// The piece that waits for the client, if one does.
    fn waiting(&self) -> Option<u64> {
        let turns = self.turns.load(Ordering::Relaxed);
        (turns % 2 == 1).then_some(turns)
    }

    fn asked(&self) {
        self.turns
            .fetch_add(u64::from(self.waiting().is_some()), Ordering::Relaxed);
    }

    fn given(&self) {
        self.turns.fetch_add(1, Ordering::Relaxed);
    }
}

impl TakenBody {
    /// The body of an answer that this task sends.
    pub(super) fn new(inner: Body) -> Self {
        let body = Self {
            inner,
            rest: Bytes::new(),
            taken: TAKEN.try_with(Arc::clone).ok(),
        };
        body.note_end(body.is_end_stream());
        body
    }

    fn note_end(&self, is_end: bool) {
        if let (true, Some(taken)) = (is_end, &self.taken) {
            taken.is_whole.store(true, Ordering::Relaxed);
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

impl HttpBody for TakenBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = self.get_mut();
        if let Some(taken) = &this.taken {
            taken.asked();
        }
        let piece = this.poll_piece(context);
        if let (Some(taken), Poll::Ready(Some(Ok(_)))) = (&this.taken, &piece) {
            taken.given();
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

/// Runs the task of a stream until it ends, or until its client has taken
/// nothing of an answer for so long. Says whether it ended.
pub(super) async fn watch(
    stream: impl Future<Output = ()>,
    taken: &Arc<Taken>,
    clock: &dyn Clock,
    patience: Duration,
) -> bool {
    let mut stream = std::pin::pin!(TAKEN.scope(Arc::clone(taken), stream));
    let mut wait: Option<(u64, BoxFuture<'static, ()>)> = None;
    poll_fn(|context| {
        if stream.as_mut().poll(context).is_ready() {
            return Poll::Ready(true);
        }
        let Some(piece) = taken.waiting() else {
            wait = None;
            return Poll::Pending;
        };
        if wait.as_ref().is_none_or(|(since, _)| *since != piece) {
            wait = Some((piece, clock.sleep(patience)));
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

    use super::{PIECE, Taken, TakenBody, watch};

    const PATIENCE: Duration = Duration::from_secs(60);

    /// A stream whose client takes a piece for each word from the test.
    async fn send(body: Body, mut wanted: mpsc::Receiver<()>) {
        let mut body = Body::new(TakenBody::new(body)).into_data_stream();
        while let Some(piece) = body.next().await {
            assert!(piece.unwrap().len() <= PIECE);
            wanted.recv().await.unwrap();
        }
    }

    #[tokio::test]
    async fn who_takes_nothing_of_an_answer_is_given_up_and_who_is_slow_is_not() {
        let (runtime, clock) = Runtime::simulated(1);
        let (want, wanted) = mpsc::channel(1);
        let taken = Arc::new(Taken::default());
        let seen = Arc::clone(&taken);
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
        assert!(taken.is_whole(), "the last piece waits");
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
        let taken = Arc::new(Taken::default());
        let watched = tokio::spawn(async move {
            let stream = send(Body::from_stream(body), wanted);
            watch(stream, &taken, &*runtime.clock, PATIENCE).await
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
        let body = TakenBody::new(Body::from("12345"));
        assert!(body.taken.is_none());
        assert_eq!(body.size_hint().exact(), Some(5));
    }
}

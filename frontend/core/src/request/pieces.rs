use std::future::Future;
use std::io;

use axum::body::Body;
use bytes::Bytes;
use futures_util::stream;
use tokio::sync::mpsc;

/// The response ended early.
#[derive(Debug, thiserror::Error)]
#[error("the response was interrupted")]
struct BrokeOff;

/// Returns a body whose chunks arrive through a channel. If `whole` is false when the channel
/// closes, the body fails, so that the client cannot take it for complete.
pub fn streaming_body(
    first: Bytes,
    pieces: mpsc::Receiver<Bytes>,
    whole: impl Future<Output = bool> + Send + 'static,
) -> Body {
    let state = (Some(first), pieces, Some(Box::pin(whole)));
    let stream = stream::unfold(state, |(first, mut pieces, mut whole)| async move {
        if let Some(first) = first {
            return Some((Ok(first), (None, pieces, whole)));
        }
        if let Some(piece) = pieces.recv().await {
            return Some((Ok(piece), (None, pieces, whole)));
        }
        match whole.take()?.await {
            true => None,
            false => {
                // Lets the last chunk, which explains the failure, leave before the connection is
                // cut.
                tokio::task::yield_now().await;
                Some((Err(io::Error::other(BrokeOff)), (None, pieces, None)))
            }
        }
    });
    Body::from_stream(stream)
}

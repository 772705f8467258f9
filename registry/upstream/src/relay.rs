//! Passes a file from the upstream to one client without keeping it, for when the disk has no room.
//!
//! The whole file is still verified, and the last piece of the response waits for that.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunking::Digests;
use http::StatusCode;
use platform_blobs::Spool;
use registry_core::Checksums;
use tokio::sync::mpsc;

use crate::UpstreamError;
use crate::encoding::Decoded;
use crate::fetch::Read;
use crate::flight::cancelled;
use crate::transfer::Transfer;

/// The next piece, or `None` at the verified end.
type Next = Result<Option<Bytes>, UpstreamError>;

/// The bytes that the client already has from the shared download.
type Sent = (Arc<Spool>, Range<u64>);

/// A download for one client. It ends when this is dropped.
pub(crate) struct Relay(mpsc::Receiver<Next>);

impl Relay {
    /// Starts to download a file of that size, to pass on the bytes from the end of `sent` to `end`.
    pub(crate) fn start(read: &Arc<Read>, size: Option<u64>, sent: Sent, end: u64) -> Self {
        let ((sender, receiver), own) = (mpsc::channel(4), Arc::clone(read));
        let task = async move {
            tokio::select! {
                () = sender.closed() => {}
                result = Box::pin(own.relay(size, sent, end, &sender)) => drop(sender.send(result.map(|()| None)).await),
            }
        };
        read.upstreams
            .registry
            .state
            .runtime
            .tasks
            .spawn("upstream relay", Box::pin(task));
        Self(receiver)
    }

    pub(crate) async fn next(&mut self) -> Next {
        self.0.recv().await.ok_or_else(cancelled)?
    }
}

impl Read {
    async fn relay(
        &self,
        size: Option<u64>,
        (spool, sent): Sent,
        end: u64,
        client: &mpsc::Sender<Next>,
    ) -> Result<(), UpstreamError> {
        let changed = || self.remote.failed("it sent two versions of a file");
        let response = self
            .exchange(self.request(None).await?)
            .await?
            .filter(|it| it.status() == StatusCode::OK);
        let mut transfer = Transfer::new(self, response.ok_or_else(changed)?, false);
        let mut body = Decoded::new(self, &mut transfer, false).await?;
        let mut hasher = self
            .upstreams
            .registry
            .state
            .forge
            .blobs
            .hasher(Digests::new(self.fetch.expected.kinds()));
        let (mut offset, mut held) = (0, None);
        while let Some(chunk) = body.next().await? {
            let [from, to, last] =
                [sent.start, sent.end, end].map(|it| it.clamp(offset, offset + chunk.len() as u64));
            let part =
                |from: u64, to: u64| chunk.slice((from - offset) as usize..(to - offset) as usize);
            if part(from, to) != spool.read_all(from..to).await?.concat() {
                return Err(changed());
            }
            if to < last
                && let Some(piece) = held.replace(part(to, last))
            {
                client
                    .send(Ok(Some(piece)))
                    .await
                    .map_err(|_| cancelled())?;
            }
            offset += chunk.len() as u64;
            hasher.update(chunk).await?;
        }
        if offset < sent.end || size.is_some_and(|size| size != offset) {
            return Err(changed());
        }
        let checksums = Checksums::of(&hasher.into_state().await?.finish());
        checksums
            .verify(&self.fetch.expected)
            .map_err(|cause| self.remote.failed(cause))?;
        client.send(Ok(held)).await.map_err(|_| cancelled())
    }
}

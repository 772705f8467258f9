//! Uploads that keep the bytes that have arrived when their connection breaks.

use std::collections::HashMap;
use std::future::ready;
use std::hash::Hash;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use platform_blobs::BlobError;
use runtime::Runtime;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tracing::Instrument;

use super::BodyStream;
use crate::limits::UPLOAD_TAKE_OVER;

/// The uploads that this frontend is receiving or joining, by a key `K`. A client that reconnects takes its upload
/// over from the earlier connection, which may be dead without the server having noticed.
#[derive(Clone, Debug)]
pub struct ActiveUploads<K>(Arc<Mutex<HashMap<K, Signals>>>);

#[derive(Clone, Debug, Default)]
struct Signals {
    stop: CancellationToken,
    ended: CancellationToken,
}

/// Marks an upload as active until it is dropped.
#[derive(Debug)]
pub struct ActiveUpload<K: Clone + Eq + Hash> {
    uploads: ActiveUploads<K>,
    key: K,
    signals: Signals,
}

impl<K> Default for ActiveUploads<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K: Clone + Eq + Hash> ActiveUploads<K> {
    /// Stops the upload if it is active, and waits until the bytes it received are stored.
    pub async fn take_over(&self, key: &K, runtime: &Runtime) {
        let signals = self.lock().get(key).cloned();
        if let Some(Signals { stop, ended }) = signals {
            stop.cancel();
            tokio::select! {
                () = ended.cancelled() => {}
                () = runtime.clock.sleep(UPLOAD_TAKE_OVER) => {}
            }
        }
    }

    /// Waits until the upload is not active.
    pub async fn wait_for(&self, key: &K) {
        let signals = self.lock().get(key).cloned();
        if let Some(Signals { ended, .. }) = signals {
            ended.cancelled().await;
        }
    }

    /// Marks an upload as active.
    pub fn register(&self, key: K) -> ActiveUpload<K> {
        let signals = Signals::default();
        self.lock().insert(key.clone(), signals.clone());
        ActiveUpload {
            uploads: self.clone(),
            key,
            signals,
        }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<K, Signals>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<K: Clone + Eq + Hash> ActiveUpload<K> {
    /// Returns the bytes of a body. They end without an error when it fails, or when the upload is taken over.
    pub fn until_cut(&self, body: BodyStream) -> BoxStream<'static, io::Result<Bytes>> {
        let stopped = self.signals.stop.clone().cancelled_owned();
        let body = body.take_while(|piece| ready(piece.is_ok()));
        body.take_until(stopped).boxed()
    }

    /// Whether another request has taken the upload over.
    pub fn is_taken_over(&self) -> bool {
        self.signals.stop.is_cancelled()
    }
}

impl<K: Clone + Eq + Hash> Drop for ActiveUpload<K> {
    fn drop(&mut self) {
        let mut uploads = self.uploads.lock();
        // A request that stopped waiting for this one has replaced the entry.
        let is_own = |signals: &Signals| signals.ended == self.signals.ended;
        if uploads.get(&self.key).is_some_and(is_own) {
            uploads.remove(&self.key);
        }
        self.signals.ended.cancel();
    }
}

/// Runs the work of an upload to its end, even if the client disconnects.
pub async fn run_detached<T: Send + 'static, E: From<BlobError> + Send + 'static>(
    runtime: &Runtime,
    work: impl Future<Output = Result<T, E>> + Send + 'static,
) -> Result<T, E> {
    let (sender, receiver) = oneshot::channel();
    let task = domain::read_only::inherit(async move { drop(sender.send(work.await)) });
    runtime
        .tasks
        .spawn("upload", Box::pin(task.in_current_span()));
    receiver
        .await
        .unwrap_or_else(|_| Err(BlobError::ShuttingDown.into()))
}

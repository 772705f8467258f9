//! The resumable uploads that this frontend is working on.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use domain::lfs::UploadKey;
use runtime::Runtime;
use tokio_util::sync::CancellationToken;

use crate::limits::LFS_TAKE_OVER;

/// Uploads that are being received or joined. A client that reconnects takes its upload over from
/// the earlier connection, which may be dead without the server having noticed.
#[derive(Clone, Debug, Default)]
pub(crate) struct ActiveUploads(Arc<Mutex<HashMap<UploadKey, Signals>>>);

#[derive(Clone, Debug, Default)]
struct Signals {
    stop: CancellationToken,
    ended: CancellationToken,
}

/// Marks an upload as active until it is dropped.
#[derive(Debug)]
pub(super) struct ActiveUpload {
    uploads: ActiveUploads,
    key: UploadKey,
    signals: Signals,
}

impl ActiveUploads {
    /// Stops the upload if it is active, and waits until the bytes it received are stored.
    pub(super) async fn take_over(&self, key: &UploadKey, runtime: &Runtime) {
        let signals = self.lock().get(key).cloned();
        if let Some(Signals { stop, ended }) = signals {
            stop.cancel();
            tokio::select! {
                () = ended.cancelled() => {}
                () = runtime.clock.sleep(LFS_TAKE_OVER) => {}
            }
        }
    }

    /// Waits until the upload is not active.
    pub(super) async fn wait_for(&self, key: &UploadKey) {
        let signals = self.lock().get(key).cloned();
        if let Some(Signals { ended, .. }) = signals {
            ended.cancelled().await;
        }
    }

    pub(super) fn register(&self, key: UploadKey) -> ActiveUpload {
        let signals = Signals::default();
        self.lock().insert(key, signals.clone());
        ActiveUpload {
            uploads: self.clone(),
            key,
            signals,
        }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<UploadKey, Signals>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ActiveUpload {
    /// Completes when another request takes the upload over.
    pub(super) async fn taken_over(&self) {
        self.signals.stop.cancelled().await;
    }
}

impl Drop for ActiveUpload {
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

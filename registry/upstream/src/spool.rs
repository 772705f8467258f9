//! A temporary file with the bytes of a running download, which each client reads at its own pace.
//!
//! The file has no name, so it disappears with its last reader or with the process. A spool that runs out
//! of space stops growing; the download is not affected.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use platform_db::Failure;
use runtime::run_blocking;
use tokio::sync::watch;

use crate::limits::{MAX_SPOOLED_BYTES, MIN_FREE_DISK_BYTES};
use crate::{Cached, UpstreamError, Upstreams};

/// The state of a download.
#[derive(Clone, Default)]
pub(crate) struct Progress {
    /// The bytes in the spool.
    pub(crate) written: u64,
    /// The verified entry or the failure, once the download has ended.
    pub(crate) end: Option<Result<Arc<Cached>, UpstreamError>>,
}

struct SpoolFile {
    upstreams: Arc<Upstreams>,
    file: File,
    /// Its part of the frontend's spooled bytes.
    reserved: AtomicU64,
}

impl SpoolFile {
    fn append(&self, chunk: &[u8]) -> io::Result<()> {
        let length = chunk.len() as u64;
        let offset = self.reserved.fetch_add(length, Ordering::Relaxed);
        let total = self
            .upstreams
            .spooled_bytes
            .fetch_add(length, Ordering::Relaxed);
        check_space(&self.file, total + length)?;
        self.file.write_all_at(chunk, offset)
    }
}

impl Drop for SpoolFile {
    fn drop(&mut self) {
        let reserved = *self.reserved.get_mut();
        self.upstreams
            .spooled_bytes
            .fetch_sub(reserved, Ordering::Relaxed);
    }
}

fn check_space(file: &File, spooled_bytes: u64) -> io::Result<()> {
    let disk = rustix::fs::fstatvfs(file)?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    match spooled_bytes < MAX_SPOOLED_BYTES && free > MIN_FREE_DISK_BYTES {
        true => Ok(()),
        false => Err(io::ErrorKind::StorageFull.into()),
    }
}

async fn blocking<T: Send + 'static>(
    upstreams: &Upstreams,
    call: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> io::Result<T> {
    let tasks = &*upstreams.registry.state.runtime.tasks;
    run_blocking(tasks, "upstream spool", call)
        .await
        .map_err(io::Error::other)?
}

fn warn(error: &io::Error) {
    tracing::warn!(%error, "cannot write a download to the cache directory; its clients wait for its end");
}

/// The writing end.
pub(crate) struct Spool {
    file: Arc<SpoolFile>,
    progress: watch::Sender<Progress>,
    is_full: bool,
}

impl Spool {
    /// Creates a spool, unless the cache directory cannot take one.
    pub(crate) async fn create(upstreams: &Arc<Upstreams>) -> Option<Self> {
        let directory = upstreams.registry.state.git.config.cache_directory.clone();
        let total = upstreams.spooled_bytes.load(Ordering::Relaxed);
        let create = move || {
            let file = tempfile::tempfile_in(directory)?;
            check_space(&file, total).map(|()| file)
        };
        let file = SpoolFile {
            file: blocking(upstreams, create).await.inspect_err(warn).ok()?,
            upstreams: Arc::clone(upstreams),
            reserved: AtomicU64::new(0),
        };
        Some(Self {
            file: Arc::new(file),
            progress: watch::Sender::new(Progress::default()),
            is_full: false,
        })
    }

    pub(crate) fn reader(&self) -> SpoolReader {
        SpoolReader {
            file: Arc::clone(&self.file),
            progress: self.progress.subscribe(),
        }
    }

    pub(crate) async fn append(&mut self, chunk: Bytes) {
        if self.is_full {
            return;
        }
        let (file, length) = (Arc::clone(&self.file), chunk.len() as u64);
        let appended = blocking(&self.file.upstreams, move || file.append(&chunk)).await;
        match appended.inspect_err(warn) {
            Ok(()) => self.progress.send_modify(|it| it.written += length),
            Err(_) => self.is_full = true,
        }
    }

    pub(crate) fn finish(self, end: Result<Cached, UpstreamError>) {
        self.progress
            .send_modify(|it| it.end = Some(end.map(Arc::new)));
    }
}

/// A reading end.
#[derive(Clone)]
pub(crate) struct SpoolReader {
    file: Arc<SpoolFile>,
    pub(crate) progress: watch::Receiver<Progress>,
}

impl SpoolReader {
    /// Reads bytes that have been written.
    pub(crate) async fn read(&self, offset: u64, length: usize) -> Result<Bytes, UpstreamError> {
        let (spool, mut bytes) = (Arc::clone(&self.file), vec![0; length]);
        let read = move || {
            spool
                .file
                .read_exact_at(&mut bytes, offset)
                .map(|()| Bytes::from(bytes))
        };
        blocking(&self.file.upstreams, read).await.map_err(|error| {
            UpstreamError::Other(
                Failure::Unavailable,
                format!("read a download from the cache directory: {error}"),
            )
        })
    }
}

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::{Failure, Repository};
use futures_util::future::{Either, select};
use git_pack::{Objects, ReadError, TreeLimit};
use git_serve::RefSnapshot;
use git_services::{ArchiveError, CachedServices, FormatContext, FormatRef};
use runtime::{AnyValue, run_blocking};

use crate::cache::{CacheError, Entry};
use crate::limits::READ_TIMEOUT;
use crate::{GitStore, PackCache, error_chain};

/// A read-only snapshot of a repository.
#[derive(Debug, boxed::ThreadSafe)]
pub struct View {
    refs: Arc<RefSnapshot>,
    version: u64,
    entry: Arc<Entry>,
    cache: Arc<PackCache>,
    results: git_services::Cache,
}

/// An error while reading a repository.
#[derive(Debug, thiserror::Error)]
pub enum ViewError {
    /// The refs or packs could not be loaded.
    #[error(transparent)]
    Cache(#[from] CacheError),
    /// An object could not be read.
    #[error("read objects")]
    Read(#[source] ReadError),
    /// Trees exceed a limit, so a retry does not help.
    #[error(transparent)]
    TooLarge(TreeLimit),
    /// The time limit was exceeded.
    #[error("the request timed out: request less at a time")]
    TimedOut,
    /// The requested archive could not be created.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
}

impl From<ReadError> for ViewError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::TooLarge(limit) => Self::TooLarge(limit),
            error => Self::Read(error),
        }
    }
}

impl ViewError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Cache(error) => error.failure(),
            Self::Read(_) => Failure::Internal,
            Self::TimedOut | Self::TooLarge(_) => Failure::Invalid,
            Self::Archive(error) => match error {
                ArchiveError::NotATree { .. } | ArchiveError::NoSuchPath { .. } => {
                    Failure::NotFound
                }
                ArchiveError::TooManyEntries
                | ArchiveError::TooDeep { .. }
                | ArchiveError::ExpansionTooLarge { .. } => Failure::Invalid,
                ArchiveError::Read(_) | ArchiveError::Write(_) => Failure::Internal,
            },
        }
    }
}

impl View {
    /// Opens the repository at its current refs. Packs are downloaded only when objects are read.
    #[boxed::future]
    pub async fn open(store: &GitStore, repository: &Repository) -> Result<Self, ViewError> {
        let entry = store.cache.entry(repository.storage, repository.hash);
        let refs = store.cache.refs(&entry).await?;
        let results = store.results().clone();
        Ok(Self {
            refs: Arc::clone(&refs.snapshot),
            version: refs.version,
            entry,
            cache: Arc::clone(&store.cache),
            results,
        })
    }

    /// Returns the refs.
    pub fn refs(&self) -> &RefSnapshot {
        &self.refs
    }

    /// Returns a shared handle to the refs.
    pub fn snapshot(&self) -> Arc<RefSnapshot> {
        Arc::clone(&self.refs)
    }

    /// Returns the refs and the time for the `export-subst` placeholders of an archive.
    pub fn format_context(&self) -> FormatContext {
        let refs = self.refs.refs().iter().map(|reference| FormatRef {
            name: reference.name.clone(),
            id: reference.id,
            peeled: reference.peeled,
        });
        let now = self.cache.runtime.clock.now().seconds().cast_signed();
        FormatContext::new(refs, self.refs.head_target().cloned(), now)
    }

    /// Returns the objects, once all packs are cached.
    #[boxed::future]
    pub async fn objects(&self) -> Result<Objects, ViewError> {
        Ok(self.cache.objects(&self.entry, self.version).await?)
    }

    /// Reads objects on a blocking thread.
    pub fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Objects) -> Result<T, ReadError> + Send + 'static,
    ) -> impl Future<Output = Result<T, ViewError>> + Send {
        self.run(move |services| work(services.objects))
    }

    /// Like [`View::read`], with the git services. They are cancelled if the future is dropped.
    pub fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&CachedServices<'_>) -> Result<T, ReadError> + Send + 'static,
    ) -> impl Future<Output = Result<T, ViewError>> + Send {
        self.run_with_timeout(READ_TIMEOUT, work)
    }

    /// Like [`View::run`], with a custom time limit.
    pub fn run_with_timeout<T: Send + 'static>(
        &self,
        timeout: Duration,
        work: impl FnOnce(&CachedServices<'_>) -> Result<T, ReadError> + Send + 'static,
    ) -> impl Future<Output = Result<T, ViewError>> + Send {
        self.run_typed(
            timeout,
            Box::new(move |services| AnyValue::erase(work(services))),
        )
    }

    async fn run_typed<T: 'static>(&self, timeout: Duration, work: Work) -> Result<T, ViewError> {
        AnyValue::restore(self.run_boxed(timeout, work).await)
    }

    #[boxed::future]
    async fn run_boxed(&self, timeout: Duration, work: Work) -> Result<AnyValue, ViewError> {
        let objects = self.objects().await?;
        let guard = CancelOnDrop::default();
        let cancel = Arc::clone(&guard.cancel);
        let cache = self.results.clone();
        let task = move || {
            let read = work(&CachedServices {
                objects: &objects,
                cache: &cache,
                cancel: &cancel,
            });
            // Even a result is dropped, because the work may have taken an error for an absence.
            (!objects.is_damaged())
                .then_some(read)
                .ok_or(CacheError::Damaged)
        };
        let mut reading = pin!(async {
            let read = run_blocking(&*self.cache.runtime.tasks, "read objects", task).await;
            read.map_err(|_| CacheError::ShuttingDown)?
        });
        let timer = self.cache.runtime.clock.sleep(timeout);
        let read = match select(reading.as_mut(), timer).await {
            Either::Left((read, _)) => read?,
            Either::Right(_) => {
                guard.cancel.store(true, Ordering::Relaxed);
                // Wait for the thread, so that the caller holds its permit until the work stops.
                match reading.await {
                    Ok(Ok(value)) => return Ok(value),
                    _ => return Err(ViewError::TimedOut),
                }
            }
        };
        read.map_err(|error| {
            tracing::debug!(repo.id = %self.entry.id, error = %error_chain(&error), "cannot read objects");
            error.into()
        })
    }
}

type Work = Box<dyn FnOnce(&CachedServices<'_>) -> Result<AnyValue, ReadError> + Send>;

/// Sets the cancellation flag when dropped.
#[derive(Debug, Default)]
pub(crate) struct CancelOnDrop {
    pub(crate) cancel: Arc<AtomicBool>,
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.cancel.store(true, Ordering::Relaxed);
    }
}

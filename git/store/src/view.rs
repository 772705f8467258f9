use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::{Failure, Repository as Row};
use futures_util::future::{Either, select};
use git_pack::{Objects, ReadError};
use git_serve::RefSnapshot;
use git_services::{ArchiveError, CachedServices};

use crate::cache::{CacheError, Entry};
use crate::error_chain;
use crate::limits::LONGEST_WORK;
use crate::{GitStore, PackCache};

/// A repository at one moment, to look into.
#[derive(Debug)]
pub struct View {
    refs: Arc<RefSnapshot>,
    version: u64,
    entry: Arc<Entry>,
    cache: Arc<PackCache>,
    results: git_services::Cache,
}

/// Why a repository could not be looked into.
#[derive(Debug, thiserror::Error)]
pub enum ViewError {
    /// Its refs or packs are not at hand.
    #[error(transparent)]
    Cache(#[from] CacheError),
    /// An object could not be read.
    #[error("read objects")]
    Read(#[from] ReadError),
    /// It was broken off.
    #[error("this takes too long: ask for less at a time")]
    TooLong,
    /// What was asked for cannot be archived.
    #[error(transparent)]
    Archive(#[from] ArchiveError),
}

impl ViewError {
    pub fn failure(&self) -> Failure {
        match self {
            Self::Cache(error) => error.failure(),
            Self::Read(_) => Failure::Internal,
            Self::TooLong => Failure::Invalid,
            Self::Archive(error) => match error {
                ArchiveError::NotATree { .. } | ArchiveError::NoSuchPath { .. } => {
                    Failure::NotFound
                }
                ArchiveError::TooManyEntries | ArchiveError::TooDeep { .. } => Failure::Invalid,
                ArchiveError::Read(_) | ArchiveError::Write(_) => Failure::Internal,
            },
        }
    }
}

impl View {
    /// The repository with its present refs. Packs are fetched only by
    /// [`View::read`].
    pub async fn open(store: &GitStore, row: &Row) -> Result<Self, ViewError> {
        let entry = store.cache.entry(row.storage, row.hash);
        let refs = store.cache.refs(&entry).await?;
        Ok(Self {
            refs: Arc::clone(&refs.snapshot),
            version: refs.version,
            entry,
            cache: Arc::clone(&store.cache),
            results: store.results.clone(),
        })
    }

    pub fn refs(&self) -> &RefSnapshot {
        &self.refs
    }

    /// The same, to be kept.
    pub fn snapshot(&self) -> Arc<RefSnapshot> {
        Arc::clone(&self.refs)
    }

    /// The objects, with all packs at hand.
    pub async fn objects(&self) -> Result<Objects, ViewError> {
        Ok(self.cache.objects(&self.entry, self.version).await?)
    }

    /// Reads objects, away from the asynchronous threads.
    pub async fn read<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Objects) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ViewError> {
        self.work(move |services| work(services.objects)).await
    }

    /// As [`View::read`], with the services: they end when nobody waits any more.
    pub async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce(&CachedServices<'_>) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ViewError> {
        self.work_for(LONGEST_WORK, work).await
    }

    /// The same with another limit in time.
    pub async fn work_for<T: Send + 'static>(
        &self,
        longest: Duration,
        work: impl FnOnce(&CachedServices<'_>) -> Result<T, ReadError> + Send + 'static,
    ) -> Result<T, ViewError> {
        let objects = self.objects().await?;
        let waiting = Waiting::default();
        let cancel = Arc::clone(&waiting.cancel);
        let cache = self.results.clone();
        let look = move || {
            work(&CachedServices {
                objects: &objects,
                cache: &cache,
                cancel: &cancel,
            })
        };
        let mut reading = pin!(self.cache.blocking("read objects", look));
        let patience = self.cache.runtime.clock.sleep(longest);
        let read = match select(reading.as_mut(), patience).await {
            Either::Left((read, _)) => read?,
            Either::Right(_) => {
                waiting.cancel.store(true, Ordering::Relaxed);
                // Whoever asked keeps the turn for as long as there is work.
                match reading.await {
                    Ok(Ok(found)) => return Ok(found),
                    _ => return Err(ViewError::TooLong),
                }
            }
        };
        read.map_err(|error| {
            tracing::debug!(repo.id = %self.entry.id, error = %error_chain(&error), "cannot read objects");
            error.into()
        })
    }
}

/// Somebody who waits for work; when dropped, the work is told to end.
#[derive(Debug, Default)]
struct Waiting {
    cancel: Arc<AtomicBool>,
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.cancel.store(true, Ordering::Relaxed);
    }
}

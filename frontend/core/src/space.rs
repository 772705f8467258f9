//! The space for stored content: whether it is used up, and the modules that can give some back.

use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use async_trait::async_trait;
use axum::extract::Request;
use domain::Failure;
use http::Method;
use platform_db::DbError;
use platform_jobs::JobError;
pub use platform_resources::DiskFull;
use runtime::Timestamp;

use crate::error::ToFailure;

/// Stored content that is kept only for a time.
#[async_trait]
pub trait Reclaimable: Debug + Send + Sync {
    /// Returns its name for administrators.
    fn name(&self) -> &'static str;

    /// Returns its size before deduplication, and the time at which the last of it expires.
    async fn measure(&self) -> Result<(u64, Option<Timestamp>), DbError>;

    /// Removes about `bytes` of what can be fetched again, the least used first. Returns the size removed.
    async fn evict(self: Arc<Self>, _bytes: u64) -> Result<u64, JobError> {
        Ok(0)
    }

    /// Removes for good what users have deleted and could still restore. Only an administrator orders that.
    async fn purge_deleted(&self) -> Result<(), DbError> {
        Ok(())
    }
}

/// A frontend's knowledge of the space for content.
#[derive(Debug, Default)]
pub struct Space {
    is_exhausted: AtomicBool,
    has_deletions: AtomicBool,
    /// The bytes that remotes may still cache, once that is known.
    cache_room: Mutex<Option<u64>>,
    sources: Mutex<Vec<Weak<dyn Reclaimable>>>,
}

impl Space {
    /// Adds a kind of content for as long as it lives.
    pub fn add(&self, source: Arc<dyn Reclaimable>) {
        self.sources
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(Arc::downgrade(&source));
    }

    /// Returns the kinds of content.
    pub fn sources(&self) -> Vec<Arc<dyn Reclaimable>> {
        self.sources
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
            .filter_map(Weak::upgrade)
            .collect()
    }

    /// Fails if content that can be fetched again has no room at present.
    pub fn check_cache(&self, bytes: u64) -> Result<(), DiskFull> {
        let room = *self
            .cache_room
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        room.is_none_or(|room| bytes < room)
            .then_some(())
            .ok_or(DiskFull)
    }

    /// Takes space for content that can be fetched again. The last of the disk is left to other content.
    pub fn take_for_cache(&self, bytes: u64) -> Result<(), DiskFull> {
        if let Some(room) = &mut *self
            .cache_room
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
        {
            *room = room.checked_sub(bytes).ok_or(DiskFull)?;
        }
        Ok(())
    }

    /// Records the bytes that remotes may cache, and whether the remaining space is needed for deletions.
    pub fn update(&self, cache_room: u64, is_exhausted: bool) {
        *self
            .cache_room
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = Some(cache_room);
        self.is_exhausted.store(is_exhausted, Ordering::Relaxed);
    }

    /// Fails while the remaining space is needed for deletions.
    pub fn check(&self) -> Result<(), DiskFull> {
        (!self.is_exhausted.load(Ordering::Relaxed))
            .then_some(())
            .ok_or(DiskFull)
    }

    /// Returns whether a request deletes something, and if so remembers that a collection may be worthwhile.
    pub fn note_deletion(&self, request: &Request) -> bool {
        let last = request.uri().path().rsplit('/').next().unwrap_or_default();
        let is_deletion = request.method() == Method::DELETE
            || request.method() == Method::POST
                && ["delete", "purge", "remove"]
                    .iter()
                    .any(|it| last.starts_with(it));
        if is_deletion {
            self.has_deletions.store(true, Ordering::Relaxed);
        }
        is_deletion
    }

    /// Returns whether a deletion was requested since the last call.
    pub fn take_deletions(&self) -> bool {
        self.has_deletions.swap(false, Ordering::Relaxed)
    }
}

impl ToFailure for DiskFull {
    fn failure(&self) -> Failure {
        Failure::Full
    }
}

//! Shares a frontend's processors, memory and disk. `docs/design/resources.md` describes the rules.
//!
//! Every request and job runs as a [`Work`], which is measured and charged to a tenant. The [`Scheduler`] paces a
//! tenant's requests by those measurements, and supplies the order of every queue. [`Disk`] divides the free space
//! between caches, indexes and temporary files.

mod disk;
mod scheduler;

pub use disk::{Disk, DiskConfig, DiskFull, LocalStore, Purpose, TemporaryFile};
pub use scheduler::{Class, Probe, Reading, Scheduler, TenantId, TenantUsage, Work, metered};

fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

//! The requests and jobs in progress that may have read a repository's content, and may still store a copy of it.
//!
//! A purge waits for those that began before it emptied the caches, and then removes the copies again. Short jobs count
//! as readers of every repository, because they also copy from rows and events. Long jobs and requests count only for
//! the repositories that they open, so that an import or an upload elsewhere delays nothing.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use storage_node_api::RepositoryId;
use tokio::sync::watch::{Receiver, Sender};

tokio::task_local! {
    /// The repositories that the current request or job has opened.
    static OPENED: Option<RefCell<HashMap<RepositoryId, Receiver<()>>>>;
}

/// The readers of one process. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct ContentReaders(Arc<Mutex<Groups>>);

/// Each reader holds a receiver of its group's channel, on which nothing is sent.
#[derive(Debug, Default)]
struct Groups {
    short_jobs: Option<Sender<()>>,
    by_repository: HashMap<RepositoryId, Sender<()>>,
}

/// The readers that were in progress at some moment.
#[derive(Clone, Debug)]
pub struct EarlierReaders {
    short_jobs: Option<Sender<()>>,
    others: Vec<Sender<()>>,
}

impl ContentReaders {
    /// Runs a request or a job, which stays a reader of each repository that it opens until it ends. A task that
    /// continues the current one also stays a reader of what that has opened.
    pub fn track<F: Future>(work: F) -> impl Future<Output = F::Output> {
        let inherited = OPENED.try_with(Clone::clone).ok().flatten();
        OPENED.scope(Some(inherited.unwrap_or_default()), work)
    }

    /// Runs work that copies nothing, and that no purge waits for.
    pub fn exempt<F: Future>(work: F) -> impl Future<Output = F::Output> {
        OPENED.scope(None, work)
    }

    /// Records that the current request or job, if there is one, opens a repository.
    pub fn note_open(&self, id: RepositoryId) {
        let _ = OPENED.try_with(|opened| {
            if let Some(opened) = opened {
                let mut opened = opened.borrow_mut();
                opened.entry(id).or_insert_with(|| self.join(id));
            }
        });
    }

    fn join(&self, id: RepositoryId) -> Receiver<()> {
        let mut groups = self.lock();
        let groups = &mut groups.by_repository;
        // The map grows only with the repositories that are read at once.
        if groups.len() == groups.capacity() {
            groups.retain(|_, group| !group.is_closed());
        }
        groups.entry(id).or_insert_with(new_group).subscribe()
    }

    /// Returns a guard that counts as a reader of every repository.
    pub(crate) fn begin_short_job(&self) -> Receiver<()> {
        let mut groups = self.lock();
        groups.short_jobs.get_or_insert_with(new_group).subscribe()
    }

    /// Returns the readers of some repositories that no earlier call has returned.
    pub fn take(&self, ids: &[RepositoryId]) -> EarlierReaders {
        let mut groups = self.lock();
        let short_jobs = groups.short_jobs.take();
        let others = ids.iter().filter_map(|id| groups.by_repository.remove(id));
        let others = others.collect();
        EarlierReaders { short_jobs, others }
    }

    fn lock(&self) -> MutexGuard<'_, Groups> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn new_group() -> Sender<()> {
    Sender::new(())
}

impl EarlierReaders {
    /// Returns whether all of them have ended.
    pub fn have_ended(&self) -> bool {
        let mut groups = self.short_jobs.iter().chain(&self.others);
        groups.all(Sender::is_closed)
    }

    /// Waits until the short jobs among them have ended.
    #[boxed::future]
    pub async fn wait_for_short_jobs(&self) {
        if let Some(group) = &self.short_jobs {
            group.closed().await;
        }
    }
}

//! The requests and jobs in progress that may have read a repository's content, and may still store a copy of it.
//!
//! A purge waits for those that began before it emptied the caches, and then removes the copies again. Short jobs count
//! as readers of every repository, because they also copy from rows and events. Long jobs and requests count only for
//! the repositories that they open, so that an import or an upload elsewhere delays nothing.

use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use platform_db::text_enum;
use runtime::Timestamp;
use storage_node_api::RepositoryId;
use tokio::sync::watch::{Receiver, Sender};

/// The repositories that a request or job has opened.
type Opened = RefCell<HashMap<RepositoryId, Receiver<Reader>>>;

tokio::task_local! {
    /// The current request or job.
    static CURRENT: Option<(ReaderKind, Opened)>;
}

text_enum! {
    /// The kind of work that reads content.
    pub enum ReaderKind {
        /// An HTTP request or an SSH command.
        Request = "request",
        /// A job, or other background work.
        Job = "job",
    }
}

/// A request or job as a reader of one repository, or of all.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reader {
    /// What it is.
    pub kind: ReaderKind,
    /// The repository, or `None` for a short job.
    pub repository: Option<RepositoryId>,
    /// When it began to read.
    pub since: Timestamp,
}

/// The readers of one process. Clones share their state.
#[derive(Clone, Debug, Default)]
pub struct ContentReaders(Arc<Mutex<Groups>>);

/// The readers by their repository, the oldest first.
type Groups = HashMap<Option<RepositoryId>, Vec<ReaderHandle>>;

/// Observes a reader, which holds a receiver of this channel until it ends. Nothing is sent.
#[derive(Clone, Debug)]
pub struct ReaderHandle(Sender<Reader>);

impl ContentReaders {
    /// Runs a request or a job, which stays a reader of each repository that it opens until it ends. A task that
    /// continues the current one also stays a reader of what that has opened.
    pub fn track<F: Future>(kind: ReaderKind, work: F) -> impl Future<Output = F::Output> {
        let inherited = CURRENT.try_with(Clone::clone).ok().flatten();
        let opened = inherited.map(|it| it.1).unwrap_or_default();
        CURRENT.scope(Some((kind, opened)), work)
    }

    /// Runs work that copies nothing, and that no purge waits for.
    pub fn exempt<F: Future>(work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(None, work)
    }

    /// Records that the current request or job, if there is one, opens a repository.
    pub fn note_open(&self, id: RepositoryId, now: Timestamp) {
        let _ = CURRENT.try_with(|current| {
            if let Some((kind, opened)) = current {
                let mut opened = opened.borrow_mut();
                let join = || self.join(*kind, Some(id), now);
                opened.entry(id).or_insert_with(join);
            }
        });
    }

    /// Returns a guard that counts as a reader of every repository.
    pub(crate) fn begin_short_job(&self, now: Timestamp) -> Receiver<Reader> {
        self.join(ReaderKind::Job, None, now)
    }

    fn join(
        &self,
        kind: ReaderKind,
        repository: Option<RepositoryId>,
        since: Timestamp,
    ) -> Receiver<Reader> {
        let (sender, receiver) = tokio::sync::watch::channel(Reader {
            kind,
            repository,
            since,
        });
        let is_running = |handle: &ReaderHandle| !handle.0.is_closed();
        // The map and its lists grow only with the readers that run at once.
        let mut groups = self.lock();
        if groups.len() == groups.capacity() {
            groups.retain(|_, group| group.iter().any(is_running));
        }
        let group = groups.entry(repository).or_default();
        if group.len() == group.capacity() {
            group.retain(is_running);
        }
        group.push(ReaderHandle(sender));
        receiver
    }

    /// Returns the readers of some repositories that no earlier call has returned, for each repository the oldest first.
    pub fn take(&self, ids: &[RepositoryId]) -> Vec<ReaderHandle> {
        let mut groups = self.lock();
        let keys = ids.iter().copied().map(Some).chain([None]);
        keys.filter_map(|key| groups.remove(&key))
            .flatten()
            .collect()
    }

    fn lock(&self) -> MutexGuard<'_, Groups> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ReaderHandle {
    /// Returns the reader, unless it has ended.
    pub fn running(&self) -> Option<Reader> {
        let reader = *self.0.borrow();
        (!self.0.is_closed()).then_some(reader)
    }

    /// Waits until the reader has ended.
    #[boxed::future]
    pub async fn ended(&self) {
        self.0.closed().await;
    }
}

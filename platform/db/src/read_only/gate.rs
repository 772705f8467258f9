//! The task-local gate that refuses writes during a window.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;

use runtime::BoxFuture;

use super::{SITE, Window};
use crate::{Db, DbError};

/// The number of owners beyond which a gate remembers only those that are read-only already.
const MAX_OWNERS: usize = 256;

tokio::task_local! {
    static CURRENT: Option<Entered>;
}

#[derive(Clone)]
struct Entered {
    gate: Gate,
    is_exempt: bool,
}

/// The gate of one request or job. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Gate(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    db: Db,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    is_enforced: bool,
    ignores_owners: bool,
    owners: BTreeSet<i64>,
    /// The newest revision of the windows that a query has returned.
    revision: i64,
    refusal: Option<Arc<Window>>,
}

impl Gate {
    /// Creates a gate. One that is not enforced admits every write, such as the caching that a read causes.
    pub fn new(db: &Db, is_enforced: bool) -> Self {
        let state = State {
            is_enforced,
            ..State::default()
        };
        Self(Arc::new(Shared {
            db: db.clone(),
            state: Mutex::new(state),
        }))
    }

    /// Makes it the gate of work for one owner. With `None`, the work visits many owners, and only the site's window
    /// stops it.
    #[must_use]
    pub fn for_owner(self, owner: Option<i64>) -> Self {
        {
            let mut state = self.state();
            state.ignores_owners = owner.is_none();
            state.owners.extend(owner);
        }
        self
    }

    /// Runs work in the gate. A task that it spawns must [`inherit`] it.
    pub fn enter<F: Future>(&self, work: F) -> impl Future<Output = F::Output> + use<F> {
        let entered = Entered {
            gate: self.clone(),
            is_exempt: false,
        };
        CURRENT.scope(Some(entered), work)
    }

    /// Runs work that is safe to repeat, and cancels it as soon as a window covers it. The result is also discarded if a
    /// write was refused, because the work may have taken that for a failure.
    pub fn run_until_refused<'a, T: 'a>(
        self,
        work: BoxFuture<'a, T>,
    ) -> BoxFuture<'a, Result<T, Arc<Window>>> {
        let mut work = Box::pin(self.enter(work));
        Box::pin(poll_fn(move |context| {
            if let Some(window) = self.refuse() {
                return Poll::Ready(Err(window));
            }
            match work.as_mut().poll(context) {
                Poll::Ready(result) => Poll::Ready(self.refusal().map_or(Ok(result), Err)),
                Poll::Pending => self
                    .refuse()
                    .map_or(Poll::Pending, |it| Poll::Ready(Err(it))),
            }
        }))
    }

    /// Returns the window because of which a write was refused.
    pub fn refusal(&self) -> Option<Arc<Window>> {
        self.state().refusal.clone()
    }

    /// Returns the window that covers the work, and records it as the refusal.
    fn refuse(&self) -> Option<Arc<Window>> {
        let (windows, mut state) = (self.0.db.windows(), self.state());
        if state.is_enforced && state.refusal.is_none() {
            let mut owners = state.owners.iter().copied().chain([SITE]);
            let window = owners.find_map(|it| windows.covering(it)).cloned();
            state.refusal = window;
        }
        state.refusal.clone()
    }

    async fn check(&self) -> Result<(), DbError> {
        let (db, revision) = (&self.0.db, self.state().revision);
        if revision > db.windows().revision {
            db.load_windows().await?;
        }
        self.refuse()
            .map_or(Ok(()), |it| Err(DbError::ReadOnly(it)))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn current() -> Option<Entered> {
    CURRENT.try_with(Clone::clone).ok()?
}

/// Returns this task's gate, if it refuses writes here.
fn enforcing() -> Option<Gate> {
    let gate = current().filter(|it| !it.is_exempt)?.gate;
    let is_enforced = gate.state().is_enforced;
    is_enforced.then_some(gate)
}

/// Returns whether this task may write. It may not if the windows are outdated and cannot be read.
pub(crate) async fn admits_write() -> bool {
    match enforcing() {
        Some(gate) => gate.check().await.is_ok(),
        None => true,
    }
}

/// Records that this task may change an account's data.
pub fn note_owner(owner: i64) {
    let Some(gate) = enforcing() else { return };
    let mut state = gate.state();
    if !state.ignores_owners
        && (state.owners.len() < MAX_OWNERS || gate.0.db.windows().covering(owner).is_some())
    {
        state.owners.insert(owner);
    }
}

/// Records the highest `revision` of the table `read_only_windows`, as a query of this task has returned it.
pub fn note_revision(revision: i64) {
    if let Some(Entered { gate, .. }) = current() {
        let mut state = gate.state();
        state.revision = state.revision.max(revision);
    }
}

/// Tells this task's gate whether the request is a change, where its method does not say so.
pub fn set_enforced(is_enforced: bool) {
    if let Some(Entered { gate, .. }) = current() {
        gate.state().is_enforced = is_enforced;
    }
}

/// Returns the window because of which a write of this task was refused.
pub fn refusal() -> Option<Arc<Window>> {
    current()?.gate.refusal()
}

/// Runs work whose writes go on during a window, such as the bookkeeping of a sign-in.
pub fn exempt<F: Future>(work: F) -> impl Future<Output = F::Output> {
    let entered = current().map(|it| Entered {
        is_exempt: true,
        ..it
    });
    CURRENT.scope(entered, work)
}

/// Returns work that stays in this task's gate when another task runs it.
pub fn inherit<F: Future>(work: F) -> impl Future<Output = F::Output> {
    CURRENT.scope(current(), work)
}

impl Db {
    /// Fails if a window covers a change to an account's data, for protocols that refuse before they receive content.
    #[boxed::future]
    pub async fn check_writable(&self, owner: i64) -> Result<(), DbError> {
        note_owner(owner);
        let window = match enforcing() {
            Some(gate) => return gate.check().await,
            None if current().is_some() => None,
            None => self.windows().covering(owner).cloned(),
        };
        window.map_or(Ok(()), |it| Err(DbError::ReadOnly(it)))
    }
}

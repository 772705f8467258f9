//! Read scopes, in which a request confirms each group's freshness once.
//!
//! A scope is task-local. Inside it, a linearizable read is only as fresh as the scope, and writes are
//! refused. Work that needs more is [run](run) again. Outside a scope, the functions here do nothing.
//! `docs/design/reads.md` has the guarantees.

mod reader;
mod run;
mod stale;

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use runtime::BoxFuture;

pub use self::reader::{Location, Options, Reader, Readers};
pub use self::run::{ReadOnly, run};
pub use self::stale::StaleQueries;

/// The time after which a long request, such as an SSH session, confirms a group again.
pub const CONFIRMATION_LIFE: Duration = Duration::from_secs(5);

tokio::task_local! {
    static CURRENT: Option<Arc<Scope>>;
}

type Effect = Box<dyn FnOnce() + Send>;

/// One attempt at a reading request.
pub struct Scope {
    /// Serves its reads.
    pub reader: Arc<dyn Reader>,
    needs_exact: AtomicBool,
    needs_unscoped: AtomicBool,
    closes_on_write: bool,
    is_closed: AtomicBool,
    /// The effects that wait until the attempt is final; `None` from then on.
    deferred: Mutex<Option<Vec<Effect>>>,
}

impl Scope {
    fn new(reader: Arc<dyn Reader>) -> Self {
        Self {
            reader,
            needs_exact: AtomicBool::new(false),
            needs_unscoped: AtomicBool::new(false),
            closes_on_write: false,
            is_closed: AtomicBool::new(false),
            deferred: Mutex::new(Some(Vec::new())),
        }
    }

    /// Creates the scope of work that cannot be repeated, such as a process's start. Its first write closes it,
    /// so that write must not depend on the reads.
    pub fn until_first_write(reader: Arc<dyn Reader>) -> Arc<Self> {
        Arc::new(Self {
            closes_on_write: true,
            deferred: Mutex::new(None),
            ..Self::new(reader)
        })
    }

    /// Makes all later work in it unscoped.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::Relaxed);
    }
}

impl fmt::Debug for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scope").finish_non_exhaustive()
    }
}

/// Returns the scope of this task.
pub fn current() -> Option<Arc<Scope>> {
    let scope = CURRENT.try_with(Clone::clone).ok()??;
    (!scope.is_closed.load(Ordering::Relaxed)).then_some(scope)
}

/// Runs work in a scope, or with `None` outside of any.
pub fn enter<'a, T: 'a>(scope: Option<Arc<Scope>>, work: BoxFuture<'a, T>) -> BoxFuture<'a, T> {
    Box::pin(CURRENT.scope(scope, work))
}

/// Returns whether reads may miss a write that was acknowledged before the request.
pub fn is_stale() -> bool {
    current().is_some_and(|scope| scope.reader.is_stale())
}

/// Returns the age of the data if it is read without a quorum.
pub fn offline_age() -> Option<Duration> {
    current()?.reader.offline_age()
}

/// Abandons this attempt unless its reads are exact.
pub async fn require_exact() {
    let Some(scope) = current() else { return };
    scope.needs_exact.store(true, Ordering::Relaxed);
    if scope.reader.is_stale() {
        tokio::task::yield_now().await;
    }
}

/// Abandons this attempt if it has a scope. Only a task that has inherited the scope then continues, with `false`.
pub async fn require_unscoped() -> bool {
    let Some(scope) = current() else { return true };
    if scope.closes_on_write {
        scope.close();
        return true;
    }
    scope.needs_unscoped.store(true, Ordering::Relaxed);
    tokio::task::yield_now().await;
    false
}

/// Runs an effect, such as counting a download, once it is certain that the request is not run again.
pub fn defer(effect: Effect) {
    if let Some(scope) = current()
        && let Some(effects) = &mut *scope
            .deferred
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    {
        return effects.push(effect);
    }
    effect();
}

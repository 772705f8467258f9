//! Running a request with bounded reads, then with exact ones, then without a scope, until one suffices.

use std::future::poll_fn;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError};
use std::task::Poll;
use std::time::Duration;

use runtime::BoxFuture;

use super::{Options, Readers, Scope, enter};

/// The refusal of a request that needs a quorum while there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this server cannot reach a quorum of its cluster, so it is read-only and serves only what it has a copy of; try again later"
)]
pub struct ReadOnly;

impl Scope {
    fn is_abandoned(&self) -> bool {
        self.needs_unscoped.load(Ordering::Relaxed)
            || (self.needs_exact.load(Ordering::Relaxed) && self.reader.is_stale())
    }

    /// Decides whether a finished attempt stands, and if so runs its effects.
    async fn accept(&self, is_miss: bool) -> bool {
        let reader = &self.reader;
        let stands = match is_miss {
            true => !reader.is_stale() && !reader.has_missed_content().await,
            false => true,
        };
        if !stands || !reader.is_ordered().await {
            return false;
        }
        let effects = self
            .deferred
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        effects.into_iter().flatten().for_each(|effect| effect());
        true
    }
}

/// Runs `attempt` up to three times. `is_miss` recognises a refusal or an absence, which must rest on exact
/// reads. Returns the result with its scope, if it had one.
pub async fn run<'a, T: 'a>(
    readers: &dyn Readers,
    mut options: Options,
    attempt: &(dyn Fn() -> BoxFuture<'a, T> + Sync),
    is_miss: &(dyn Fn(&T) -> bool + Sync),
) -> Result<(T, Option<Arc<Scope>>), ReadOnly> {
    loop {
        let scope = Arc::new(Scope::new(readers.reader(options)));
        let (mut work, watched) = (enter(Some(Arc::clone(&scope)), attempt()), &scope);
        let result = poll_fn(move |context| match work.as_mut().poll(context) {
            _ if watched.is_abandoned() => Poll::Ready(None),
            progress => progress.map(Some),
        })
        .await;
        if let Some(result) = result {
            let is_miss = is_miss(&result);
            if scope.accept(is_miss).await {
                return Ok((result, Some(scope)));
            }
        }
        if readers.is_offline() || scope.reader.offline_age().is_some() {
            return Err(ReadOnly);
        }
        if options.max_age.is_zero() || scope.needs_unscoped.load(Ordering::Relaxed) {
            return Ok((enter(None, attempt()).await, None));
        }
        options.max_age = Duration::ZERO;
    }
}

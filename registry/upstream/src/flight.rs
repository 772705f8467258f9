//! Single flight: concurrent requests for the same content share one read, which outlives them.

use std::collections::HashMap;
use std::sync::{Arc, MutexGuard, PoisonError};

use platform_db::Failure;
use platform_db::scope::{self, Scope};
use runtime::Timestamp;
use tokio::sync::watch;

use crate::fetch::Read;
use crate::limits::{FORCED_INTERVAL, MAX_FLIGHTS, MAX_OWNER_FLIGHTS};
use crate::{Arriving, Cached, Content, Fetch, Remote, UpstreamError, Upstreams};

type Outcome = Result<Option<Cached>, UpstreamError>;

/// The purpose of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// The caller needs all of the content.
    Whole,
    /// The caller passes the content on while it arrives.
    Stream,
    /// Like `Whole`, but the upstream is asked unless it confirmed the entry after this time.
    Force(Timestamp),
}

/// The result of a read. With a failure, the entry or the absence is stale.
#[derive(Clone, Debug)]
pub(crate) struct Found {
    pub(crate) entry: Option<Cached>,
    pub(crate) failure: Option<UpstreamError>,
    /// Whether the upstream's last response was "not found".
    pub(crate) was_absent: bool,
}

impl Found {
    pub(crate) fn current(entry: Option<Cached>) -> Self {
        Self {
            entry,
            failure: None,
            was_absent: false,
        }
    }

    /// Turns a stored response into the result of a failed read.
    pub(crate) fn after(self, failure: UpstreamError) -> Self {
        Self {
            failure: Some(failure),
            ..self
        }
    }

    pub(crate) fn is_known(&self) -> bool {
        self.entry.is_some() || self.was_absent
    }

    fn content(&self, fetch: &Fetch) -> Option<&Cached> {
        self.entry
            .as_ref()
            .filter(|it| fetch.keeps_removed || it.removed.is_none())
    }

    fn outcome(self, upstreams: &Upstreams, remote: &Remote, fetch: &Fetch) -> Outcome {
        if self.content(fetch).is_some() {
            return Ok(self.entry);
        }
        match (self.is_known(), self.failure) {
            (true, Some(failure @ UpstreamError::Unavailable { .. })) => {
                upstreams.note_replay(remote, failure)
            }
            (_, Some(failure)) => return Err(failure),
            (_, None) => {}
        }
        Ok(None)
    }
}

/// The state of a read, as its waiters see it.
#[derive(Clone, Debug, Default)]
pub(crate) struct FlightState {
    pub(crate) arriving: Option<Arriving>,
    pub(crate) found: Option<Found>,
}

/// The waiters' end of a read.
pub(crate) type Flight = watch::Receiver<FlightState>;

/// The running end of a read.
pub(crate) struct Waiters {
    pub(crate) mode: Mode,
    pub(crate) state: watch::Sender<FlightState>,
}

/// A result that is used without asking the database.
#[derive(Clone, Debug)]
pub(crate) struct Recent {
    entry: Option<Cached>,
    checked: Timestamp,
    until: Timestamp,
}

/// Ends a flight when its task does, even by a panic.
struct FlightGuard(Arc<Upstreams>, String);

impl Drop for FlightGuard {
    fn drop(&mut self) {
        self.0.flights().remove(&self.1);
    }
}

pub(crate) fn cancelled() -> UpstreamError {
    UpstreamError::Other(
        Failure::Unavailable,
        "the download was cancelled".to_owned(),
    )
}

impl Upstreams {
    /// Returns content from the cache, fetching or revalidating it if needed. `None` means that the
    /// upstream does not have it. The download continues if the caller goes away.
    #[boxed::future]
    pub async fn fetch(self: &Arc<Self>, remote: &Remote, fetch: &Fetch) -> Outcome {
        let state = self.follow(remote, fetch, Mode::Whole).await?;
        state
            .found
            .ok_or_else(cancelled)?
            .outcome(self, remote, fetch)
    }

    /// Like [`fetch`](Self::fetch), but asks the upstream unless that was done after `since`. This is
    /// throttled for each entry; past the limit, it is an ordinary `fetch`.
    #[boxed::future]
    pub async fn revalidate(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        since: Timestamp,
    ) -> Outcome {
        let state = self.follow(remote, fetch, Mode::Force(since)).await?;
        state
            .found
            .ok_or_else(cancelled)?
            .outcome(self, remote, fetch)
    }

    /// Like [`fetch`](Self::fetch), but returns as soon as a large or slow file begins to arrive.
    #[boxed::future]
    pub async fn open(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
    ) -> Result<Option<Content>, UpstreamError> {
        let state = self.follow(remote, fetch, Mode::Stream).await?;
        // A file that has no room here is relayed to each client.
        let is_relayed = |it: &Found| {
            state.arriving.is_some() && it.failure.as_ref().is_some_and(UpstreamError::is_full)
        };
        Ok(match state.found.filter(|it| !is_relayed(it)) {
            Some(found) => found.outcome(self, remote, fetch)?.map(Content::Cached),
            None => Some(Content::Arriving(state.arriving.ok_or_else(cancelled)?)),
        })
    }

    /// Returns the cached entry, however old, and even if the upstream has removed it.
    #[boxed::future]
    pub async fn peek(&self, remote: &Remote, fetch: &Fetch) -> Outcome {
        let (_, key) = fetch.locate(remote)?;
        self.cached(&remote.scope, &key).await
    }

    /// Whether the cache has the content, however old.
    #[boxed::future]
    pub async fn is_cached(&self, remote: &Remote, fetch: &Fetch) -> Result<bool, UpstreamError> {
        let found = Found::current(self.peek(remote, fetch).await?);
        Ok(found.content(fetch).is_some())
    }

    /// Waits until a read has something for a caller in this mode.
    pub(crate) async fn follow(
        self: &Arc<Self>,
        remote: &Remote,
        fetch: &Fetch,
        mode: Mode,
    ) -> Result<FlightState, UpstreamError> {
        let ended = |found| FlightState {
            arriving: None,
            found: Some(found),
        };
        if let Some(failure) = remote.earlier_failure().filter(|_| !fetch.has_checksum()) {
            let stored = Read::new(self, remote, fetch)?.stored().await?;
            return Ok(ended(stored.after(failure)));
        }
        let id = remote.scope.entry_id(&fetch.locate(remote)?.1);
        let recent = self.recent.get(&id);
        let blobs = &self.registry.state.forge.blobs;
        let recent = recent.filter(|it| {
            it.entry.as_ref().is_none_or(|entry| {
                fetch.accepts(entry)
                    && !blobs.was_just_reported(entry.blob.domain, entry.blob.digest)
            })
        });
        let is_usable = |recent: &Recent| match mode {
            Mode::Force(since) if recent.checked > since => true,
            Mode::Force(_) if !self.is_throttled(&id) => false,
            _ => self.registry.db.now() < recent.until,
        };
        if let Some(Recent { entry, .. }) = recent.filter(is_usable) {
            self.metrics
                .record(entry.as_ref().map_or("missing", |_| "hit"));
            return Ok(ended(Found::current(entry)));
        }
        let mode = match mode {
            Mode::Force(_) if self.is_throttled(&id) => Mode::Whole,
            mode => mode,
        };
        let read = Read::new(self, remote, fetch)?;
        if scope::current().is_some()
            && let Some(found) = self.find_in_scope(&id, &read, mode).await?
        {
            return Ok(ended(found));
        }
        let joined = self.join_flight(id, read, mode);
        let mut flight = match joined {
            Ok(flight) => flight,
            Err(overloaded) => {
                return Ok(ended(
                    Read::new(self, remote, fetch)?
                        .stored()
                        .await?
                        .after(overloaded),
                ));
            }
        };
        let is_ready =
            |it: &FlightState| it.found.is_some() || mode == Mode::Stream && it.arriving.is_some();
        let state = flight.wait_for(is_ready).await;
        state.map(|it| it.clone()).map_err(|_| cancelled())
    }

    /// Serves a read from the cache, or makes the request's reads exact, so that it may start a flight.
    async fn find_in_scope(
        &self,
        id: &str,
        read: &Read,
        mode: Mode,
    ) -> Result<Option<Found>, UpstreamError> {
        let cached = self.peek(&read.remote, &read.fetch).await?;
        let is_offline = scope::offline_age().is_some();
        match cached.filter(|it| read.fetch.accepts(it) && (is_offline || read.is_fresh(it, mode)))
        {
            Some(entry) => {
                read.note_source(&entry, mode).await;
                self.metrics.record("hit");
                if !scope::is_stale() && entry.unstaged.is_none() {
                    let recent = Recent {
                        checked: entry.checked,
                        until: read.valid_until(Some(&entry)),
                        entry: Some(entry.clone()),
                    };
                    self.recent.insert(id.to_owned(), recent);
                }
                Ok(Some(Found::current(Some(entry))))
            }
            None if is_offline => Ok(Some(match read.find_by_digest().await? {
                Some(entry) => Found::current(Some(entry)),
                None => read
                    .stored()
                    .await?
                    .after(read.remote.failed("this server is read-only")),
            })),
            None => {
                scope::require_exact().await;
                Ok(None)
            }
        }
    }

    fn is_throttled(&self, id: &str) -> bool {
        let until = self.forced.get(id);
        until.is_some_and(|until| self.registry.db.now() < until)
    }

    fn flights(&self) -> MutexGuard<'_, HashMap<String, Flight>> {
        self.flights.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn join_flight(
        self: &Arc<Self>,
        id: String,
        read: Read,
        mode: Mode,
    ) -> Result<Flight, UpstreamError> {
        let (owner, is_forced) = (
            format!("{}/", read.remote.owner),
            matches!(mode, Mode::Force(_)),
        );
        let name = format!("{owner}{id} {is_forced} {:?}", read.fetch.expected);
        let (state, flight) = watch::channel(FlightState::default());
        {
            let mut flights = self.flights();
            if let Some(flight) = flights.get(&name) {
                return Ok(flight.clone());
            }
            let of_owner = flights.keys().filter(|it| it.starts_with(&owner)).count();
            if flights.len() >= MAX_FLIGHTS || of_owner >= MAX_OWNER_FLIGHTS {
                let message = "too many downloads from upstreams are running; try again";
                return Err(UpstreamError::Other(
                    Failure::Overloaded,
                    message.to_owned(),
                ));
            }
            flights.insert(name.clone(), flight.clone());
        }
        let guard = FlightGuard(Arc::clone(self), name);
        let task = async move {
            let (upstreams, waiters) = (&read.upstreams, Waiters { mode, state });
            let (found, result) = Box::pin(read.run(&waiters)).await;
            upstreams.metrics.record(result);
            if found.failure.is_none()
                && found.entry.as_ref().is_none_or(|it| it.unstaged.is_none())
            {
                let entry = found.entry.as_ref();
                let recent = Recent {
                    entry: entry.cloned(),
                    checked: entry.map_or(read.now(), |it| it.checked),
                    until: read.valid_until(entry),
                };
                upstreams.recent.insert(id.clone(), recent);
            }
            // Only now, so that requests join a forced read while it runs.
            if is_forced {
                upstreams
                    .forced
                    .insert(id, read.now().plus(FORCED_INTERVAL));
            }
            drop(guard);
            waiters.state.send_modify(|it| it.found = Some(found));
        };
        let tasks = &self.registry.state.runtime.tasks;
        // Until it writes, the flight shares the request's confirmation.
        let reader = scope::current().map(|it| Arc::clone(&it.reader));
        let shared = reader
            .filter(|it| !it.is_stale())
            .map(Scope::until_first_write);
        tasks.spawn("upstream download", scope::enter(shared, Box::pin(task)));
        Ok(flight)
    }
}

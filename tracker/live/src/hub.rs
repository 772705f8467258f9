//! The open streams of a frontend. While there are any, one task reads the changes and wakes them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use domain::{DbError, Viewer};
use frontend_core::admission::Tenant;
use frontend_core::connections::{ConnectionLimiter, ConnectionLimits, ConnectionSlot};
use frontend_core::request::Peer;
use runtime::TaskHandle;
use tokio::sync::{Notify, Semaphore};
use tracker_core::{Topic, Tracker};

use crate::limits::{
    CONCURRENT_CHECKS, CONNECTION_SHARE, POLL_INTERVAL, READ_PAUSE, STREAMS_PER_USER,
};

#[derive(Debug)]
pub(crate) struct Hub {
    pub(crate) tracker: Tracker,
    pub(crate) checks: Semaphore,
    users: ConnectionLimiter,
    addresses: ConnectionLimiter,
    followers: Mutex<Followers>,
}

#[derive(Debug, Default)]
struct Followers {
    /// By the topic's name and the subscription's id.
    wakers: BTreeMap<(String, u64), Arc<Notify>>,
    last_id: u64,
    reader: Option<TaskHandle>,
}

/// A stream's place in the hub, released on drop.
pub(crate) struct Subscription {
    pub(crate) hub: Arc<Hub>,
    /// Notified when one of the topics may have changed.
    pub(crate) changed: Arc<Notify>,
    keys: Vec<(String, u64)>,
    _slots: [ConnectionSlot; 2],
}

impl Hub {
    pub(crate) fn new(tracker: &Tracker) -> Self {
        let config = &tracker.state.config;
        let limiter = |of_address| {
            ConnectionLimiter::new(ConnectionLimits {
                all: config.max_connections / CONNECTION_SHARE,
                of_address,
                unauthenticated: usize::MAX,
            })
        };
        Self {
            tracker: tracker.clone(),
            checks: Semaphore::new(CONCURRENT_CHECKS),
            users: limiter(STREAMS_PER_USER),
            addresses: limiter(config.max_connections_of_address.div_ceil(CONNECTION_SHARE)),
            followers: Mutex::default(),
        }
    }

    /// Subscribes to one or more topics. Returns `None` if a limit on streams is reached.
    pub(crate) fn subscribe(
        self: &Arc<Self>,
        viewer: &Viewer,
        peer: Peer,
        topics: &[Topic],
    ) -> Option<Subscription> {
        let of_user = self.users.take(Some(Tenant::of(viewer, peer))).ok()?;
        let address = Tenant::of(&Viewer::Anonymous, peer);
        let of_address = self.addresses.take(Some(address)).ok()?;
        let (mut followers, changed) = (self.lock(), Arc::new(Notify::new()));
        followers.last_id += 1;
        let keys = Vec::from_iter(topics.iter().map(|it| (it.to_string(), followers.last_id)));
        for key in &keys {
            followers.wakers.insert(key.clone(), Arc::clone(&changed));
        }
        if followers.reader.is_none() {
            let read = Box::pin(Arc::clone(self).read_changes());
            followers.reader = Some(self.tracker.state.runtime.tasks.spawn("live pages", read));
        }
        Some(Subscription {
            hub: Arc::clone(self),
            changed,
            keys,
            _slots: [of_user, of_address],
        })
    }

    async fn read_changes(self: Arc<Self>) {
        let (mut watch, mut position) = (Topic::CHANGES.watch(&self.tracker.db), None);
        loop {
            match self.wake_after(position).await {
                Ok(reached) => position = Some(reached),
                Err(error) => tracing::warn!(%error, "read the changes for live pages"),
            }
            self.tracker.state.runtime.clock.sleep(READ_PAUSE).await;
            watch.wait(POLL_INTERVAL).await;
        }
    }

    /// Wakes the streams whose topics have changed since a position of the event log, and returns the new one. If those
    /// are unknown or too many, it wakes all.
    async fn wake_after(&self, position: Option<i64>) -> Result<i64, DbError> {
        let db = &self.tracker.db;
        if let Some(position) = position
            && let Some(changes) = Topic::CHANGES.after(db, position).await?
            && changes.is_last
        {
            changes.subjects.into_iter().for_each(|it| self.wake(it));
            return Ok(changes.position);
        }
        let end = Topic::CHANGES.end(db).await?;
        self.lock().wakers.values().for_each(|it| it.notify_one());
        Ok(end)
    }

    fn wake(&self, topic: String) {
        let followers = self.lock();
        for (_, waker) in followers
            .wakers
            .range((topic.clone(), 0)..(topic, u64::MAX))
        {
            waker.notify_one();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Followers> {
        self.followers
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        let mut followers = self.hub.lock();
        for key in &self.keys {
            followers.wakers.remove(key);
        }
        if followers.wakers.is_empty()
            && let Some(reader) = followers.reader.take()
        {
            reader.abort();
        }
    }
}

//! Tells the nodes of uploads in progress, so that a sweep spares their chunks.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use storage_node_api::content::{Lease, Session};
use storage_node_api::limits::LEASE_RENEWAL;
use storage_node_api::node::Node;
use storage_node_api::{DedupDomain, Generation};

use super::client::Client;
use super::pace::Deadline;

/// How long one renewal may take. It also limits how many are pending at a silent node.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a lease is renewed after its latest upload began, so that a stalled one cannot keep garbage for ever.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);

/// Each lease, with the monotonic time at which its latest upload began.
type ByGeneration = BTreeMap<(DedupDomain, Generation), (Lease, Duration)>;

/// The leases that are in use. All uploads of one domain and generation share one.
#[derive(Debug, Default)]
pub(super) struct Leases(Mutex<ByGeneration>);

impl Leases {
    fn lock(&self) -> MutexGuard<'_, ByGeneration> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns when the latest upload under the session's lease began. Removes the lease if no upload holds it.
    fn latest_upload(&self, session: &Session) -> Option<Duration> {
        let (mut leases, key) = (self.lock(), (session.domain, session.generation));
        let (lease, began) = leases.get(&key)?;
        if lease.is_shared() {
            return Some(*began);
        }
        leases.remove(&key);
        None
    }
}

impl Client {
    pub(super) fn lease_of(&self, session: &Session) -> Lease {
        let key = (session.domain, session.generation);
        let now = self.runtime.clock.monotonic();
        let lease = match self.leases.lock().entry(key) {
            Entry::Occupied(known) => {
                let (lease, began) = known.into_mut();
                *began = now;
                return lease.clone();
            }
            Entry::Vacant(free) => free.insert((Lease::default(), now)).0.clone(),
        };
        let (leases, session) = (Arc::clone(&self.leases), *session);
        let (maps, links) = (Arc::clone(&self.maps), Arc::clone(&self.links));
        let runtime = self.runtime.clone();
        let renewing = async move {
            loop {
                runtime.clock.sleep(LEASE_RENEWAL).await;
                let Some(began) = leases.latest_upload(&session) else {
                    return;
                };
                let age = runtime.clock.monotonic().saturating_sub(began);
                let Some(map) = maps.cached().filter(|_| age < MAX_AGE) else {
                    continue;
                };
                for node in &map.nodes {
                    let deadline = Deadline::after(&runtime.clock, RENEWAL_TIMEOUT);
                    let renewal = renew(links.node(node), session, deadline);
                    runtime.tasks.spawn("renew a lease", Box::pin(renewal));
                }
            }
        };
        self.runtime.tasks.spawn("keep a lease", Box::pin(renewing));
        lease
    }
}

/// Ignores the answer: the next renewal follows soon.
async fn renew(node: Arc<dyn Node>, session: Session, deadline: Deadline) {
    let renewal = node.presence(&session, &[]);
    deadline.within(RENEWAL_TIMEOUT, renewal).await;
}

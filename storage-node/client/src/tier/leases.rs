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

/// The leases that are being renewed. All uploads of one domain and generation share one.
#[derive(Debug, Default)]
pub(super) struct Leases(Mutex<BTreeMap<(DedupDomain, Generation), Lease>>);

impl Leases {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(DedupDomain, Generation), Lease>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Removes the session's lease if no upload holds it, and returns whether it is gone.
    fn remove_if_unused(&self, session: &Session) -> bool {
        let (mut leases, key) = (self.lock(), (session.domain, session.generation));
        let is_unused = !leases.get(&key).is_some_and(Lease::is_shared);
        if is_unused {
            leases.remove(&key);
        }
        is_unused
    }
}

impl Client {
    pub(super) fn lease_of(&self, session: &Session) -> Lease {
        let key = (session.domain, session.generation);
        let lease = match self.leases.lock().entry(key) {
            Entry::Occupied(known) => return known.get().clone(),
            Entry::Vacant(free) => free.insert(Lease::default()).clone(),
        };
        let (leases, session) = (Arc::clone(&self.leases), *session);
        let (maps, links) = (Arc::clone(&self.maps), Arc::clone(&self.links));
        let runtime = self.runtime.clone();
        let renewing = async move {
            loop {
                runtime.clock.sleep(LEASE_RENEWAL).await;
                if leases.remove_if_unused(&session) {
                    return;
                }
                let Some(map) = maps.cached() else { continue };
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

/// Ignores the answer: the next renewal follows soon, and a node of an earlier release knows no leases.
async fn renew(node: Arc<dyn Node>, session: Session, deadline: Deadline) {
    let renewal = node.presence(&session, &[]);
    deadline.within(RENEWAL_TIMEOUT, renewal).await;
}

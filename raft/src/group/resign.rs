//! A leader that is heard, and hears no quorum in time, makes way for another.
//!
//! openraft lets such a leader refuse all writes and go on with its heartbeats, so that nobody stands for election:
//! behind a link that is cut one way, or whose replies come too late for the lease, it would hold its group up for
//! good. Its own remedy (`quorum_loss_probe_interval`) would silence leaders that wake from sleep. This is CheckQuorum
//! (Ongaro's dissertation, 6.2) by way of a [transfer](super::transfer); nothing that is safe rests on it.
//!
//! Late answers alone are no reason while nobody wants to write: on nodes that are overloaded, elections in all
//! groups would keep them so.

use std::sync::{MutexGuard, PoisonError};
use std::time::Duration;

use openraft::Instant;
use openraft::async_runtime::WatchReceiver;

use super::{Group, Replica};
use crate::NodeId;
use crate::hibernate::Rest;

/// For so many of the longest election timeouts a leader may be without its lease.
const PATIENCE: u32 = 2;

/// A time in which this node leads, is awake and has no lease.
#[derive(Debug, Default)]
pub(super) struct Lapse {
    /// When that was first seen.
    since: Option<Duration>,
    /// A proposal was refused for it.
    pub(super) has_refused: bool,
}

impl Group {
    /// To whom the leadership is to go now, if to anybody. To be asked once a heartbeat at least.
    pub(crate) fn due_to_resign(&self, now: Duration) -> Option<NodeId> {
        let replica = &*self.replica;
        let mut lapse = replica.lapse();
        let is_awake = matches!(replica.sleep.rest(), Rest::Awake | Rest::Waking);
        if !is_awake || !replica.leads_without_lease() {
            *lapse = Lapse::default();
            return None;
        }
        let lasts = now.saturating_sub(*lapse.since.get_or_insert(now));
        let patience = replica.config.timing().election_max * PATIENCE;
        if lasts < patience || (!lapse.has_refused && self.has_quorum()) {
            return None;
        }
        *lapse = Lapse::default();
        let voters = self.status().voters;
        let heirs = self.progress().into_iter();
        let (heir, _) = heirs
            .filter(|(node, _)| voters.contains_key(node))
            .min_by_key(|(node, progress)| {
                let is_silent = !replica.nodes.answers(*node, now);
                (is_silent, progress.behind.unwrap_or(u64::MAX))
            })?;
        Some(heir)
    }

    /// If the heir is not there, or not fit, the other voters have their turn.
    pub(crate) async fn resign(&self, heir: NodeId) {
        tracing::warn!(group.id = self.id().0, %heir, "no quorum responds in time, transferring leadership");
        // A replica that has stopped leads nothing.
        let _ = self.hand_on(self.status().term, heir).await;
    }
}

impl Replica {
    pub(super) fn lapse(&self) -> MutexGuard<'_, Lapse> {
        self.lapse.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn leads_without_lease(&self) -> bool {
        let metrics = self.core.metrics();
        let metrics = metrics.borrow_watched();
        let lease = self.config.timing().election_max;
        metrics.running_state.is_ok()
            && metrics.current_leader == Some(self.node)
            && !self.has_handed_on(metrics.current_term)
            && metrics
                .last_quorum_acked
                .is_none_or(|at| at.elapsed() > lease)
    }
}

//! Leadership that is handed on.
//!
//! A leader that has begun to hand on never leads again in its term: openraft then takes no proposals
//! and sends no heartbeats, so that the others elect a leader if the heir does not take over. A member
//! that sleeps would not miss the heartbeats, since it hangs on the leader's node, which lives. So such a
//! leader lets nobody sleep, and says again that it is going until another leads. It names each voter in turn then:
//! entries that it still sends may keep all of them from standing by themselves.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::future::join_all;
use openraft::async_runtime::WatchReceiver;

use super::{Group, Replica};
use crate::error::TransferError;
use crate::hibernate::Wake;
use crate::limits::CAUGHT_UP_ENTRIES;
use crate::net::Lane;
use crate::net::message::Message;
use crate::types::Fatal;
use crate::{Leader, NodeId};

impl Group {
    /// Hands the leadership to another voter and waits until it has it. Only the leader can.
    ///
    /// Proposals are refused from here on until a leader is there, and nothing acknowledged is
    /// lost. A voter that is behind, or has not answered lately, is refused at once, so that the
    /// group does not wait for it. If it fails in between, the others elect a leader as they do
    /// when one dies. To the leader itself: nothing is done.
    pub async fn transfer(&self, to: NodeId) -> Result<(), TransferError> {
        let replica = &*self.replica;
        let group = replica.id;
        let status = self.status();
        if status.leader != Some(replica.node) {
            let leader = status.leader.and_then(|node| {
                let peer = status.voters.get(&node)?.clone();
                Some(Leader { node, peer })
            });
            return Err(TransferError::NotLeader { group, leader });
        }
        if to == replica.node {
            return Ok(());
        }
        if !status.voters.contains_key(&to) {
            return Err(TransferError::NotAVoter { group, to });
        }
        let progress = self.progress().get(&to).copied();
        let behind = progress.and_then(|progress| progress.behind);
        let is_near = behind.is_some_and(|behind| behind <= CAUGHT_UP_ENTRIES);
        if !is_near || !progress.is_some_and(|progress| self.is_heard(&progress)) {
            return Err(TransferError::Behind { group, to, behind });
        }
        replica.rouse(Wake::Change).await;
        let trigger = self.hand_on(status.term, to).await;
        trigger.map_err(|fatal| TransferError::Stopped {
            group,
            reason: replica.reason(&fatal),
        })?;
        replica.led_by(to).await
    }

    /// Leads no more in this term, and tells the others who is to.
    pub(super) async fn hand_on(&self, term: u64, to: NodeId) -> Result<(), Fatal> {
        self.replica.handed_on.store(term, Ordering::SeqCst);
        self.see_off(to);
        self.replica.core.trigger().transfer_leader(to).await
    }

    /// For as long as nobody has taken over, wakes the others from time to time.
    fn see_off(&self, to: NodeId) {
        let replica = Arc::downgrade(&self.replica);
        let (runtime, patience) = (
            self.replica.runtime.clone(),
            self.replica.config.timing().election_max,
        );
        let clock = Arc::clone(&runtime.clock);
        let telling = async move {
            for turn in 0.. {
                clock.sleep(patience).await;
                let Some(replica) = replica.upgrade() else {
                    return;
                };
                let Some(told) = (Self { replica }).say_again(to, turn) else {
                    return;
                };
                told.await;
            }
        };
        runtime.tasks.spawn("raft-handover", Box::pin(telling));
    }

    /// Says to all other members that the leadership goes to the voter so many turns after the first heir; nothing if
    /// it has gone.
    fn say_again(
        &self,
        first: NodeId,
        turn: usize,
    ) -> Option<impl Future<Output = ()> + Send + use<>> {
        let replica = &*self.replica;
        let mut heirs = vec![first];
        let voters = self.status().voters.into_keys();
        heirs.extend(voters.filter(|node| ![first, replica.node].contains(node)));
        let to = heirs[turn % heirs.len()];
        let message = {
            let metrics = replica.core.metrics();
            let metrics = metrics.borrow_watched();
            let leads = metrics.running_state.is_ok()
                && metrics.current_leader == Some(replica.node)
                && replica.has_handed_on(metrics.current_term);
            leads.then(|| Message::Transfer {
                vote: (&metrics.vote).into(),
                to: to.0,
                last: metrics.last_applied.as_ref().map(Into::into),
            })?
        };
        let (outboxes, group, others) = (Arc::clone(&replica.outboxes), replica.id, self.others());
        Some(async move {
            let telling = others.iter().map(|(node, address)| {
                outboxes.send(*node, address, Lane::Signals, group, message.clone())
            });
            // Whoever does not hear it is told again.
            drop(join_all(telling).await);
        })
    }
}

impl Replica {
    /// Whether this node has begun to hand on its leadership of this term.
    pub(super) fn has_handed_on(&self, term: u64) -> bool {
        self.handed_on.load(Ordering::SeqCst) == term
    }

    async fn led_by(&self, to: NodeId) -> Result<(), TransferError> {
        let (group, after) = (self.id, self.config.propose_timeout);
        let waited = self
            .core
            .wait(Some(after))
            .metrics(
                |metrics| metrics.current_leader == Some(to),
                "another node leads",
            )
            .await;
        match waited {
            Ok(_) => Ok(()),
            Err(openraft::metrics::WaitError::Timeout(..)) => {
                Err(TransferError::Timeout { group, to, after })
            }
            Err(openraft::metrics::WaitError::ShuttingDown) => Err(TransferError::Stopped {
                group,
                reason: "it was closed".to_owned(),
            }),
        }
    }
}

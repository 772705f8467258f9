//! Linearizable reads.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::{Either, select};
use openraft::ReadPolicy;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};

use super::quorum::NEAR;
use super::{Group, Replica};
use crate::error::{Leader, ReadError};
use crate::hibernate::Wake;
use crate::id::NodeId;
use crate::net::Lane;
use crate::net::message::{Answer, Message};

/// Wait before a leader that refused, or that is not known, is asked for again.
const RETRY_AFTER: Duration = Duration::from_millis(30);

/// How long a quorum may take to tell a read point, and that to be applied, before the leader is asked.
const QUORUM_PATIENCE: Duration = Duration::from_millis(300);

/// How long the leader may take to be confirmed before a quorum is asked beside. Members of its own region answer
/// sooner.
const OWN_PATIENCE: Duration = Duration::from_millis(5);

/// What one attempt to get a read point gave.
enum Attempt {
    Point(u64),
    /// Someone else is said to lead.
    Elsewhere(Leader),
    /// Nobody can tell at the moment.
    Nobody,
    Stopped(String),
}

impl Group {
    /// Waits until a read of the local machine's state is linearizable, and returns an index up
    /// to which that state is applied: the read sees every write that was acknowledged anywhere
    /// before this call. It costs one round from the leader to a quorum, and on a follower one
    /// more to the leader. Reads have no effect, so this tries again until it is out of time.
    pub async fn read_index(&self) -> Result<u64, ReadError> {
        let replica = &*self.replica;
        if let Some(index) = replica.read_as_sole_voter() {
            return Ok(index);
        }
        let (group, after) = (replica.id, replica.config.read_timeout);
        let reading = pin!(replica.read_index());
        match select(reading, replica.runtime.clock.sleep(after)).await {
            Either::Left((result, _)) => result,
            Either::Right(((), _)) => Err(ReadError::Timeout { group, after }),
        }
    }

    /// Like [`read_index`](Self::read_index), but asks a quorum once and never the leader, so that a
    /// hibernating group stays asleep.
    pub async fn read_index_quietly(&self) -> Option<u64> {
        let replica = &*self.replica;
        if !replica.outboxes.may_ask_for_ends() {
            return None;
        }
        replica
            .applied_at_least(replica.quorum_point().await?)
            .await
            .ok()
    }

    /// Returns an index that every later read of the local machine includes.
    pub fn applied_index(&self) -> u64 {
        let metrics = self.replica.core.metrics();
        metrics
            .borrow_watched()
            .last_applied
            .map_or(0, |id| id.index())
    }

    /// Returns a committed index that no earlier read of the local machine has exceeded.
    pub fn visible_index(&self) -> u64 {
        self.replica
            .machine
            .applying
            .load(Ordering::SeqCst)
            .max(self.applied_index())
    }

    /// Makes the applied state durable, so that a restart has it without a leader. Returns whether it succeeded.
    pub async fn sync_applied(&self) -> bool {
        self.replica
            .machine
            .call(|machine| Ok(machine.sync()?))
            .await
            .is_ok()
    }

    /// Waits until the local machine has applied an index, which some other replica is known to
    /// have applied: a read that sees at least that, without asking anyone.
    pub async fn wait_applied(&self, index: u64) -> Result<(), ReadError> {
        let replica = &*self.replica;
        let (group, after) = (replica.id, replica.config.read_timeout);
        let applying = pin!(replica.applied_at_least(index));
        match select(applying, replica.runtime.clock.sleep(after)).await {
            Either::Left((result, _)) => result.map(drop),
            Either::Right(((), _)) => Err(ReadError::Timeout { group, after }),
        }
    }
}

impl Replica {
    /// Returns the applied index if this replica is the only voter and has applied its whole log.
    ///
    /// Nothing commits without the only voter, and a change of the voters starts as an entry in its
    /// log. The metrics may lag, but the log does not: if it ends at the entry that the metrics show
    /// as applied, their voters are current and no write is missing. That also holds while the group hibernates.
    fn read_as_sole_voter(&self) -> Option<u64> {
        let applied = {
            let metrics = self.core.metrics();
            let metrics = metrics.borrow_watched();
            let voters = metrics.membership_config.membership().get_joint_config();
            let mut voters = voters.iter().flatten();
            let is_alone = voters.next() == Some(&self.node) && voters.next().is_none();
            let leads = metrics.running_state.is_ok() && metrics.current_leader == Some(self.node);
            metrics.last_applied.filter(|_| is_alone && leads)?
        };
        (self.log.last() == Some(applied)).then(|| applied.index())
    }

    /// By the word of a quorum if that can be had, which is quicker where the leader is far.
    async fn read_index(&self) -> Result<u64, ReadError> {
        if !self.outboxes.may_ask_for_ends() {
            return self.read_by_leader().await;
        }
        if self.known_leader().is_none() {
            return self.read_as_leader().await;
        }
        let patience = || self.runtime.clock.sleep(QUORUM_PATIENCE);
        let point = match select(pin!(self.quorum_point()), patience()).await {
            Either::Left((Some(point), _)) => point,
            Either::Left((None, _)) | Either::Right(_) => return self.read_by_leader().await,
        };
        let by_leader = async {
            patience().await;
            self.read_by_leader().await
        };
        let applied = self.applied_at_least(point);
        select(pin!(applied), pin!(by_leader))
            .await
            .factor_first()
            .0
    }

    /// Reads on a node that may lead, by a quorum's logs or by confirming the leadership, whichever ends first.
    ///
    /// The logs have a head start while no write is pending: they need half the messages and wake no group.
    /// Otherwise the leadership has it, because it does not wait for that write. Its confirmations go to each member
    /// one at a time, so with distant members the logs can still be quicker.
    async fn read_as_leader(&self) -> Result<u64, ReadError> {
        let (applied, voters) = {
            let metrics = self.core.metrics();
            let metrics = metrics.borrow_watched();
            (
                metrics.last_applied,
                metrics.membership_config.membership().voter_ids().count(),
            )
        };
        let prefers_quorum = voters > 1 && self.log.last() == applied;
        let by_quorum = async {
            if !prefers_quorum {
                self.runtime.clock.sleep(OWN_PATIENCE).await;
            }
            match self.quorum_point().await {
                Some(point) => self.applied_at_least(point).await,
                None => std::future::pending().await,
            }
        };
        let by_leader = async {
            if prefers_quorum {
                self.runtime.clock.sleep(2 * NEAR).await;
            }
            self.read_by_leader().await
        };
        select(pin!(by_leader), pin!(by_quorum))
            .await
            .factor_first()
            .0
    }

    async fn read_by_leader(&self) -> Result<u64, ReadError> {
        let mut hint = None;
        let point = loop {
            let attempt = match hint.take().or_else(|| self.known_leader()) {
                Some(leader) => {
                    let (asking, left) =
                        (pin!(self.ask_leader(&leader)), pin!(self.left(leader.node)));
                    match select(asking, left).await {
                        Either::Left((attempt, _)) => attempt,
                        Either::Right(((), _)) => Attempt::Nobody,
                    }
                }
                None => self.read_point().await,
            };
            match attempt {
                Attempt::Point(point) => break point,
                Attempt::Elsewhere(leader) => hint = Some(leader),
                Attempt::Nobody => {}
                Attempt::Stopped(reason) => {
                    return Err(ReadError::Stopped {
                        group: self.id,
                        reason,
                    });
                }
            }
            if hint.is_none() {
                self.runtime.clock.sleep(RETRY_AFTER).await;
            }
        };
        self.applied_at_least(point).await
    }

    /// The leader, if it is another node.
    fn known_leader(&self) -> Option<Leader> {
        let metrics = self.core.metrics();
        let metrics = metrics.borrow_watched();
        let node = metrics.current_leader.filter(|node| *node != self.node)?;
        let peer = metrics.membership_config.get_node(&node)?.clone();
        Some(Leader { node, peer })
    }

    /// Waits until this replica learns that the leader which it asks may be none
    /// any more: a silent one would be waited for as long as an exchange may take.
    async fn left(&self, asked: NodeId) {
        let mut metrics = self.core.metrics();
        let before = metrics.borrow_watched().current_leader;
        while metrics.changed().await.is_ok() {
            let now = metrics.borrow_watched().current_leader;
            if now != before && now != Some(asked) {
                return;
            }
        }
        // The core has ended, which whoever asks it hears.
        std::future::pending().await
    }

    /// Asks this replica's own core, which knows only as the leader.
    async fn read_point(&self) -> Attempt {
        let unconfirmed = self.called(Wake::Read);
        let read = self.core.get_read_linearizer(ReadPolicy::ReadIndex).await;
        if unconfirmed {
            self.sleep.confirmed();
        }
        match read {
            Ok(linearizer) => Attempt::Point(linearizer.read_log_id().index()),
            Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward))) => {
                match self.leader(forward) {
                    Some(leader) => Attempt::Elsewhere(leader),
                    None => Attempt::Nobody,
                }
            }
            Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => Attempt::Nobody,
            Err(RaftError::Fatal(fatal)) => Attempt::Stopped(self.reason(&fatal)),
        }
    }

    async fn ask_leader(&self, leader: &Leader) -> Attempt {
        let address = Arc::from(leader.peer.address.as_str());
        let message = Message::ReadIndex;
        let asked = self
            .outboxes
            .send(leader.node, &address, Lane::Reads, self.id, message)
            .await;
        match asked {
            Ok(Answer::ReadIndex(point)) => Attempt::Point(point),
            // Reads often drop this future, which a request that expects a reply would log as an error.
            Ok(_) | Err(_) => match self.core.external_request(|_| {}).await {
                Err(fatal) => Attempt::Stopped(self.reason(&fatal)),
                Ok(()) => Attempt::Nobody,
            },
        }
    }

    /// Answers another replica's question.
    pub(super) async fn answer_read_index(&self) -> Answer {
        match self.read_point().await {
            Attempt::Point(point) => Answer::ReadIndex(point),
            Attempt::Elsewhere(leader) => {
                Answer::NotLeader(Some((leader.node.0, leader.peer.address)))
            }
            Attempt::Nobody => Answer::NotLeader(None),
            Attempt::Stopped(_) => Answer::Stopped,
        }
    }

    async fn applied_at_least(&self, point: u64) -> Result<u64, ReadError> {
        let waited = self
            .core
            .wait(Some(self.config.read_timeout))
            .applied_index_at_least(Some(point), "a linearizable read")
            .await;
        match waited {
            Ok(metrics) => Ok(metrics.last_applied.map_or(point, |id| id.index())),
            Err(openraft::metrics::WaitError::Timeout(after, _)) => Err(ReadError::Timeout {
                group: self.id,
                after,
            }),
            Err(openraft::metrics::WaitError::ShuttingDown) => Err(ReadError::Stopped {
                group: self.id,
                reason: "it is shutting down".to_owned(),
            }),
        }
    }
}

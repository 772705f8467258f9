//! Nodes as witnesses of each other's disks.
//!
//! Raft rests on a node keeping the votes and entries that it has synced. A disk that was put back
//! to a snapshot is whole, and has lost some: only another node can know. So each node counts the
//! syncs of its log, in the log, and every request and response bears a [`Stamp`] with that count
//! and with the last one heard from the other side. A node that began its run with fewer syncs than
//! it was heard to have is not listened to by the witness, and once told so it takes no part at all.
//!
//! What was heard is written down once in an election timeout, so a witness still knows after a
//! restart of the whole cluster. Nothing can tell a rolled-back node from a sound one among nodes
//! that have not heard from it since the snapshot; it is found out when one that has comes back,
//! unless it has made up for the lost syncs and started again by then.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use kv::{Batch, KeyValue};
use serde::{Deserialize, Serialize};

use crate::format::{decode, encode};
use crate::hibernate::Boot;
use crate::log::{STATE, heard_key, syncs_key};
use crate::{NodeId, StartError};

/// The proof that this node's disk has lost what it had synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RolledBack {
    /// Who knows.
    pub witness: NodeId,
    /// The syncs of its log that this node has told the witness of.
    pub told: u64,
    /// Those that its disk had.
    pub found: u64,
}

/// How far a node's log had come in one of its runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    pub(crate) boot: Boot,
    pub(crate) syncs: u64,
}

/// What a node says of both logs when it speaks to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stamp {
    /// The syncs that its disk had when this run began.
    pub(crate) began: u64,
    pub(crate) own: Mark,
    /// The last that it has heard from the other.
    pub(crate) heard: Option<Mark>,
}

/// What this node knows of its own log and of the others'.
#[derive(Debug)]
pub(crate) struct Witness {
    boot: Boot,
    began: u64,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    syncs: u64,
    heard: BTreeMap<NodeId, Mark>,
    /// More was heard than is written down.
    has_news: bool,
    /// All nodes can read stamps.
    may_stamp: bool,
    rolled_back: Option<RolledBack>,
}

impl Witness {
    /// What the log says at the start of this run. Blocks.
    pub(crate) fn load(log: &dyn KeyValue, boot: Boot) -> Result<Self, StartError> {
        let mut known = Known::default();
        if let Some(syncs) = log.get(STATE, syncs_key())? {
            known.syncs = decode(&syncs)?;
        }
        if let Some(heard) = log.get(STATE, heard_key())? {
            known.heard = decode(&heard)?;
        }
        known.may_stamp = !known.heard.is_empty();
        Ok(Self {
            boot,
            began: known.syncs,
            known: Mutex::new(known),
        })
    }

    /// That of a new node.
    #[cfg(test)]
    pub(crate) fn blank() -> std::sync::Arc<Self> {
        let log = kv::Memory::new(&crate::FAMILIES);
        Self::load(&log, Boot(0)).unwrap().into()
    }

    /// Counts a batch that `sync` makes durable. Nobody is told of it before it is. For the one
    /// writer of the log.
    pub(crate) fn count<E>(
        &self,
        mut batch: Batch,
        sync: impl FnOnce(Batch) -> Result<(), E>,
    ) -> Result<(), E> {
        let syncs = self.known().syncs + 1;
        batch.put(STATE, syncs_key(), encode(&syncs));
        sync(batch)?;
        self.known().syncs = syncs;
        Ok(())
    }

    /// What is to be written down, if more was heard since the last call.
    pub(crate) fn take_news(&self) -> Option<Batch> {
        let mut known = self.known();
        std::mem::take(&mut known.has_news).then(|| {
            let mut batch = Batch::new();
            batch.put(STATE, heard_key(), encode(&known.heard));
            batch
        })
    }

    /// Forgets nodes that will not be heard again.
    pub(crate) fn forget(&self, is_removed: impl Fn(NodeId) -> bool) {
        self.known().heard.retain(|node, _| !is_removed(*node));
    }

    /// Enables stamps.
    pub(crate) fn allow(&self) {
        self.known().may_stamp = true;
    }

    /// The stamp of a request or response that leaves now.
    pub(crate) fn stamp(&self, to: NodeId) -> Option<Stamp> {
        let known = self.known();
        known.may_stamp.then(|| Stamp {
            began: self.began,
            own: Mark {
                boot: self.boot,
                syncs: known.syncs,
            },
            heard: known.heard.get(&to).copied(),
        })
    }

    /// Takes note of a stamp, and says whether what bears it may be listened to: not if either
    /// side was rolled back.
    pub(crate) fn admits(&self, from: NodeId, stamp: Option<Stamp>) -> bool {
        let mut known = self.known();
        let Some(stamp) = stamp else {
            // Who has stamped before and does not now may have lost the knowledge with all else.
            return known.rolled_back.is_none() && !known.heard.contains_key(&from);
        };
        // Who stamps has learnt that all can read it.
        known.may_stamp = true;
        if let Some(Mark { boot, syncs: told }) = stamp.heard {
            // The same run goes back too, if a machine's memory is in the snapshot.
            let found = if boot == self.boot {
                known.syncs
            } else {
                self.began
            };
            if found < told {
                let witness = from;
                known.rolled_back.get_or_insert(RolledBack {
                    witness,
                    told,
                    found,
                });
            }
        }
        known.rolled_back.is_none() && known.note(from, stamp)
    }

    /// Whether another node has shown this one to be rolled back.
    pub(crate) fn rolled_back(&self) -> Option<RolledBack> {
        self.known().rolled_back
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Known {
    /// Whether the other's log goes on from what was heard of it. A late message of an earlier run
    /// does not either, so nothing is held against a node beyond the one message.
    fn note(&mut self, from: NodeId, Stamp { began, own, .. }: Stamp) -> bool {
        match self.heard.get(&from) {
            Some(last) if last.boot != own.boot && began < last.syncs => return false,
            Some(last) if last.boot == own.boot && own.syncs <= last.syncs => {}
            // It has promised nothing yet, and may be a copy of a node that runs, about to be refused.
            _ if own.syncs == began => {}
            _ => {
                self.heard.insert(from, own);
                self.has_news = true;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: NodeId = NodeId(1);
    const TWO: NodeId = NodeId(2);

    /// A run that began with so many syncs and has made so many more.
    fn run(boot: u64, began: u64, more: u64) -> Witness {
        let known = Known {
            syncs: began + more,
            may_stamp: true,
            ..Known::default()
        };
        Witness {
            boot: Boot(boot),
            began,
            known: Mutex::new(known),
        }
    }

    #[test]
    fn a_run_is_judged_by_where_it_began() {
        for (next, is_listened_to, found) in [
            (run(2, 10, 0), true, None),
            (run(2, 12, 3), true, None),
            (run(2, 9, 0), false, Some(9)),
            (run(2, 9, 100), false, Some(9)),
            (run(2, 0, 0), false, Some(0)),
            // To the witness it is a message that was overtaken; the node itself knows better.
            (run(1, 5, 2), true, Some(7)),
        ] {
            let witness = run(7, 0, 0);
            assert!(witness.admits(TWO, run(1, 5, 5).stamp(ONE)));
            assert_eq!(witness.admits(TWO, next.stamp(ONE)), is_listened_to);
            assert_eq!(next.admits(ONE, witness.stamp(TWO)), found.is_none());
            assert_eq!(next.rolled_back().map(|proof| proof.found), found);
            assert_eq!(next.admits(NodeId(3), None), found.is_none());
            assert_eq!(witness.rolled_back(), None);
        }
    }

    #[test]
    fn a_late_message_of_an_earlier_run_does_no_harm() {
        for (earlier, later) in [(run(1, 5, 5), run(2, 10, 1)), (run(1, 5, 0), run(2, 5, 0))] {
            let witness = run(7, 0, 0);
            assert!(witness.admits(TWO, later.stamp(ONE)));
            witness.admits(TWO, earlier.stamp(ONE));
            assert!(later.admits(ONE, witness.stamp(TWO)));
            assert!(witness.admits(TWO, later.stamp(ONE)));
        }
    }

    #[test]
    fn a_copy_that_only_greets_does_not_cost_the_original_its_place() {
        let (original, copy, witness) = (run(1, 100, 900), run(2, 500, 0), run(7, 0, 0));
        assert!(witness.admits(TWO, copy.stamp(ONE)));
        assert!(original.admits(ONE, witness.stamp(TWO)));
        assert!(witness.admits(TWO, original.stamp(ONE)));
        assert!(!witness.admits(TWO, copy.stamp(ONE)));
    }

    #[test]
    fn only_what_is_durable_is_told() {
        let node = run(1, 5, 0);
        let told = || node.stamp(TWO).unwrap().own.syncs;
        assert_eq!(node.count(Batch::new(), |_| Err(told())), Err(5));
        assert_eq!(told(), 5);
        node.count(Batch::new(), |_| Ok::<_, ()>(())).unwrap();
        assert_eq!(told(), 6);
    }

    #[test]
    fn nothing_is_stamped_while_an_earlier_release_may_run() {
        let node = Witness::blank();
        assert!(node.admits(TWO, None));
        assert_eq!(node.stamp(TWO), None);
        assert!(node.admits(TWO, run(1, 5, 1).stamp(ONE)));
        assert!(node.stamp(TWO).is_some());
        assert!(!node.admits(TWO, None), "a snapshot from before stamps");
    }

    /// They are in logs: they are never edited.
    #[test]
    fn the_bytes_on_disk_are_fixed() {
        use kv::{Durability, View};

        let (log, node) = (kv::Memory::new(&crate::FAMILIES), run(1, 5, 0));
        node.admits(TWO, run(300, 8, 1).stamp(ONE));
        let sync = |batch| log.write(batch, Durability::Synced);
        node.count(node.take_news().unwrap(), sync).unwrap();
        assert!(node.take_news().is_none());
        let stored = |key: &[u8]| log.get(STATE, key).unwrap().unwrap().to_vec();
        assert_eq!(stored(b"syncs"), [1, 6]);
        assert_eq!(stored(b"heard"), [1, 1, 2, 172, 2, 9]);
    }
}

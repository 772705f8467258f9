use std::collections::VecDeque;
use std::time::Duration;

use super::{Claim, Ticket};

/// What one tenant has under way and waiting.
#[derive(Debug)]
pub(super) struct Standing {
    /// Units under way.
    pub(super) working: u32,
    /// Units whose clients are slower than the server.
    pub(super) resting: u32,
    /// When it had its last turn, or else when it came, as the queue counts.
    pub(super) last_turn: u64,
    pub(super) waiting: VecDeque<Waiting>,
}

/// A request that waits.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waiting {
    pub(super) ticket: Ticket,
    pub(super) claim: Claim,
    pub(super) since: Duration,
}

impl Standing {
    pub(super) fn new(last_turn: u64) -> Self {
        Self {
            working: 0,
            resting: 0,
            last_turn,
            waiting: VecDeque::new(),
        }
    }

    pub(super) fn place_of(&self, ticket: Ticket) -> Option<usize> {
        let of = |waiting: &Waiting| waiting.ticket == ticket;
        self.waiting.iter().position(of)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.working == 0 && self.resting == 0 && self.waiting.is_empty()
    }
}

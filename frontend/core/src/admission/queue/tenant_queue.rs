use std::collections::VecDeque;
use std::time::Duration;

use super::{Claim, Ticket};

/// One tenant's running and queued requests.
#[derive(Debug)]
pub(super) struct TenantQueue {
    /// Running units.
    pub(super) working: u32,
    /// Units whose clients are slower than the server.
    pub(super) lent: u32,
    /// The sequence number of its last admission, or else of its arrival.
    pub(super) last_admitted: u64,
    pub(super) waiting: VecDeque<Waiting>,
}

/// A queued request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waiting {
    pub(super) ticket: Ticket,
    pub(super) claim: Claim,
    pub(super) since: Duration,
}

impl TenantQueue {
    pub(super) fn new(last_admitted: u64) -> Self {
        Self {
            working: 0,
            lent: 0,
            last_admitted,
            waiting: VecDeque::new(),
        }
    }

    pub(super) fn position_of(&self, ticket: Ticket) -> Option<usize> {
        let of = |waiting: &Waiting| waiting.ticket == ticket;
        self.waiting.iter().position(of)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.working == 0 && self.lent == 0 && self.waiting.is_empty()
    }
}

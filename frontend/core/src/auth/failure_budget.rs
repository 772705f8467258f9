use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::limits::{AUDITED_FAILURES, AUDITED_FAILURES_OF_ADDRESS, AUDITED_FAILURES_WINDOW};
use crate::request::Peer;

/// Limits the failed sign-ins that reach the audit log, so that a flood cannot fill the database.
#[derive(Debug, Default)]
pub(crate) struct FailureBudget(Mutex<Window>);

#[derive(Debug, Default)]
struct Window {
    start: Duration,
    /// The network of each failure that was recorded since `start`.
    recorded: Vec<Peer>,
    /// Failures that were not recorded since the last one that was.
    omitted: u64,
}

impl FailureBudget {
    /// Counts a failure. If it may be recorded, returns how many were omitted before it.
    pub(crate) fn take(&self, peer: Peer, now: Duration) -> Option<u64> {
        let mut window = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if now.saturating_sub(window.start) >= AUDITED_FAILURES_WINDOW {
            window.start = now;
            window.recorded.clear();
        }
        let network = peer.network();
        let of_network = window.recorded.iter().filter(|other| **other == network);
        if of_network.count() >= AUDITED_FAILURES_OF_ADDRESS
            || window.recorded.len() >= AUDITED_FAILURES
        {
            window.omitted += 1;
            return None;
        }
        window.recorded.push(network);
        Some(std::mem::take(&mut window.omitted))
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::time::Duration;

    use super::FailureBudget;
    use crate::limits::{AUDITED_FAILURES, AUDITED_FAILURES_OF_ADDRESS, AUDITED_FAILURES_WINDOW};
    use crate::request::Peer;

    #[test]
    fn a_flood_is_cut_off_and_counted() {
        let budget = FailureBudget::default();
        let take = |address: u32, now| budget.take(Peer(Ipv4Addr::from(address).into()), now);
        let of_one = (0..1000).filter_map(|_| take(0, Duration::ZERO)).count();
        assert_eq!(of_one, AUDITED_FAILURES_OF_ADDRESS);
        assert_eq!(take(1, Duration::ZERO), Some(1000 - of_one as u64));
        let of_many = (2..1002).filter_map(|it| take(it, Duration::ZERO)).count();
        assert_eq!(of_one + 1 + of_many, AUDITED_FAILURES);
        assert_eq!(
            take(0, AUDITED_FAILURES_WINDOW),
            Some(1000 - of_many as u64)
        );
    }
}

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::config::Proxies;
use crate::limits::{FAILED_SIGN_INS, FAILED_SIGN_INS_OF_ADDRESS, THROTTLE_WINDOW, THROTTLED};
use crate::request::Peer;

/// Counts failed sign-ins per [network](Peer::network), and per network and account.
///
/// A trusted proxy stands for many clients, so its own address is throttled only for single accounts.
#[derive(Debug, Default)]
pub struct Throttle {
    counts: Mutex<HashMap<Key, Count>>,
    proxies: Proxies,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Key {
    peer: Peer,
    /// The account's name in lower case; `None` counts for the address alone.
    account: Option<String>,
}

#[derive(Clone, Copy, Debug)]
struct Count {
    failures: u32,
    since: Duration,
}

impl Throttle {
    /// Creates a throttle without failures.
    pub fn new(proxies: Proxies) -> Self {
        Self {
            counts: Mutex::default(),
            proxies,
        }
    }

    /// Returns whether another attempt is allowed at `now`, a monotonic time.
    pub(crate) fn allows(&self, peer: Peer, account: &str, now: Duration) -> bool {
        self.allows_address(peer, now) && self.allow(&account_key(peer, account), now)
    }

    /// Returns whether the address may make another attempt, for any account.
    pub fn allows_address(&self, peer: Peer, now: Duration) -> bool {
        self.proxies.includes(peer.0) || self.allow(&address_key(peer), now)
    }

    /// Counts a failed attempt.
    pub fn failed(&self, peer: Peer, account: &str, now: Duration) {
        self.record_address_failure(peer, now);
        self.count(account_key(peer, account), now);
    }

    /// Counts a failed attempt that names no account.
    pub fn record_address_failure(&self, peer: Peer, now: Duration) {
        if !self.proxies.includes(peer.0) {
            self.count(address_key(peer), now);
        }
    }

    fn allow(&self, (key, limit): &(Key, u32), now: Duration) -> bool {
        let counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        counts
            .get(key)
            .is_none_or(|count| count.failures < *limit || is_over(count, now))
    }

    fn count(&self, (key, limit): (Key, u32), now: Duration) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        if counts.len() >= THROTTLED && !counts.contains_key(&key) {
            counts.retain(|_, count| !is_over(count, now));
            let oldest = counts.iter().min_by_key(|(_, count)| count.since);
            if let Some(oldest) = oldest.map(|(key, _)| key.clone())
                && counts.len() >= THROTTLED
            {
                counts.remove(&oldest);
            }
        }
        // The account's name is not logged, because it may be a password in the wrong field.
        let (address, is_for_one_account) = (key.peer.0, key.account.is_some());
        let fresh = Count {
            failures: 0,
            since: now,
        };
        let count = counts.entry(key).or_insert(fresh);
        if is_over(count, now) {
            *count = fresh;
        }
        count.failures += 1;
        if count.failures == limit {
            let seconds = (count.since + THROTTLE_WINDOW)
                .saturating_sub(now)
                .as_secs();
            tracing::warn!(%address, is_for_one_account, seconds, "throttling an address after failed sign-ins");
        }
    }
}

fn account_key(peer: Peer, account: &str) -> (Key, u32) {
    // No account has a longer name; cut ones may share a count.
    let account: String = account.chars().take(domain::limits::EMAIL).collect();
    let account = Some(account.to_lowercase());
    let peer = peer.network();
    (Key { peer, account }, FAILED_SIGN_INS)
}

fn address_key(peer: Peer) -> (Key, u32) {
    let key = Key {
        peer: peer.network(),
        account: None,
    };
    (key, FAILED_SIGN_INS_OF_ADDRESS)
}

fn is_over(count: &Count, now: Duration) -> bool {
    now.saturating_sub(count.since) >= THROTTLE_WINDOW
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};
    use std::time::Duration;

    use super::Throttle;
    use crate::config::Proxies;
    use crate::limits::{FAILED_SIGN_INS, FAILED_SIGN_INS_OF_ADDRESS, THROTTLE_WINDOW};
    use crate::request::Peer;

    #[test]
    fn an_account_is_throttled_per_address_and_for_a_while() {
        let throttle = Throttle::default();
        let peer = Peer(IpAddr::V4(Ipv4Addr::LOCALHOST));
        let other = Peer(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let now = Duration::from_secs(10);
        for _ in 0..FAILED_SIGN_INS {
            assert!(throttle.allows(peer, "alice", now));
            throttle.failed(peer, "alice", now);
        }
        assert!(!throttle.allows(peer, "ALICE", now));
        assert!(throttle.allows(peer, "bob", now));
        assert!(throttle.allows(other, "alice", now));
        assert!(throttle.allows(peer, "alice", now + THROTTLE_WINDOW));
    }

    #[test]
    fn a_trusted_proxy_is_throttled_only_for_single_accounts() {
        let throttle = Throttle::new(Proxies::parse("127.0.0.1").unwrap());
        let proxy = Peer(IpAddr::V4(Ipv4Addr::LOCALHOST));
        for _ in 0..FAILED_SIGN_INS_OF_ADDRESS {
            throttle.failed(proxy, "alice", Duration::ZERO);
        }
        assert!(throttle.allows_address(proxy, Duration::ZERO));
        assert!(throttle.allows(proxy, "bob", Duration::ZERO));
        assert!(!throttle.allows(proxy, "alice", Duration::ZERO));
    }

    #[test]
    fn a_network_of_version_6_is_one_address() {
        let throttle = Throttle::default();
        let peer = |text: &str| Peer(text.parse().unwrap());
        for number in 0..FAILED_SIGN_INS {
            throttle.failed(
                peer(&format!("2001:db8::{number}")),
                "alice",
                Duration::ZERO,
            );
        }
        assert!(!throttle.allows(peer("2001:db8::ffff"), "alice", Duration::ZERO));
        assert!(throttle.allows(peer("2001:db8:0:1::1"), "alice", Duration::ZERO));
    }

    #[test]
    fn an_address_is_throttled_whatever_account_it_tries() {
        let throttle = Throttle::default();
        let peer = Peer(IpAddr::V4(Ipv4Addr::LOCALHOST));
        for number in 0..FAILED_SIGN_INS_OF_ADDRESS {
            throttle.failed(peer, &number.to_string(), Duration::ZERO);
        }
        assert!(!throttle.allows(peer, "fresh", Duration::ZERO));
        assert!(!throttle.allows_address(peer, Duration::ZERO));
        let other = Peer(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        for _ in 1..FAILED_SIGN_INS_OF_ADDRESS {
            throttle.record_address_failure(other, Duration::ZERO);
        }
        assert!(throttle.allows_address(other, Duration::ZERO));
        throttle.record_address_failure(other, Duration::ZERO);
        assert!(!throttle.allows_address(other, Duration::ZERO));
    }
}

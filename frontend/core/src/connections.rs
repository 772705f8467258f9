//! Limits on open connections, shared by the HTTP and SSH listeners.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::admission::Tenant;

/// Counts open connections against their limits. Clones share them.
#[derive(Clone, Debug)]
pub struct ConnectionLimiter {
    counts: Arc<Mutex<Counts>>,
    limits: ConnectionLimits,
}

/// The numbers of connections that may be open.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// In total.
    pub all: usize,
    /// Per address or IPv6 network.
    pub of_address: usize,
    /// Not yet authenticated.
    pub unauthenticated: usize,
}

/// One address may use at most 1/SHARES of the unauthenticated slots, so it cannot keep other users
/// from signing in.
const SHARES: usize = 2;

#[derive(Debug, Default)]
struct Counts {
    all: usize,
    unauthenticated: usize,
    of_address: BTreeMap<Tenant, OfAddress>,
}

#[derive(Debug, Default)]
struct OfAddress {
    all: usize,
    unauthenticated: usize,
}

/// A connection's slot, released on drop.
#[derive(Debug)]
pub struct ConnectionSlot {
    limiter: ConnectionLimiter,
    address: Option<Tenant>,
    is_unauthenticated: bool,
}

impl ConnectionLimiter {
    /// Creates a limiter with no open connections.
    pub fn new(limits: ConnectionLimits) -> Self {
        Self {
            counts: Arc::default(),
            limits,
        }
    }

    /// Takes a slot for a connection, or returns the metric label of the limit that is reached.
    /// Without an address, as for a trusted proxy, only the totals apply.
    pub fn take(&self, address: Option<Tenant>) -> Result<ConnectionSlot, &'static str> {
        let mut counts = self.lock();
        if counts.all >= self.limits.all {
            return Err("connections");
        }
        if counts.unauthenticated >= self.limits.unauthenticated {
            return Err("strangers");
        }
        if let Some(address) = address {
            let of_address = counts.of_address.entry(address).or_default();
            if of_address.all >= self.limits.of_address {
                return Err("connections_of_address");
            }
            if of_address.unauthenticated >= self.limits.unauthenticated.div_ceil(SHARES) {
                return Err("strangers_of_address");
            }
            of_address.all += 1;
            of_address.unauthenticated += 1;
        }
        counts.all += 1;
        counts.unauthenticated += 1;
        Ok(ConnectionSlot {
            limiter: self.clone(),
            address,
            is_unauthenticated: true,
        })
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConnectionSlot {
    /// Marks the connection as authenticated.
    pub fn is_known(&mut self) {
        if std::mem::take(&mut self.is_unauthenticated) {
            let mut counts = self.limiter.lock();
            counts.unauthenticated -= 1;
            if let Some(address) = &self.address
                && let Some(of_address) = counts.of_address.get_mut(address)
            {
                of_address.unauthenticated -= 1;
            }
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.is_known();
        let mut counts = self.limiter.lock();
        counts.all -= 1;
        if let Some(address) = &self.address
            && let Some(of_address) = counts.of_address.get_mut(address)
        {
            of_address.all -= 1;
            if of_address.all == 0 {
                counts.of_address.remove(address);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ConnectionLimiter, ConnectionLimits};
    use crate::admission::Tenant;

    #[test]
    fn each_limit_turns_away_what_is_over_it() {
        let limiter = ConnectionLimiter::new(ConnectionLimits {
            all: 10,
            of_address: 4,
            unauthenticated: 6,
        });
        let take = |number| limiter.take(Some(Tenant::numbered(number)));
        let mut of_first: Vec<_> = (0..3).map(|_| take(1).unwrap()).collect();
        assert_eq!(take(1).unwrap_err(), "strangers_of_address");
        // Authenticated connections free unauthenticated slots.
        of_first.iter_mut().for_each(|place| place.is_known());
        of_first[0].is_known();
        of_first.push(take(1).unwrap());
        assert_eq!(take(1).unwrap_err(), "connections_of_address");
        let unauthenticated: Vec<_> = (2..7).map(|number| take(number).unwrap()).collect();
        assert_eq!(take(7).unwrap_err(), "strangers");
        of_first[3].is_known();
        of_first.push(take(7).unwrap());
        assert_eq!(take(8).unwrap_err(), "connections");
        drop(of_first);
        let _last = take(1).unwrap();
        assert_eq!(limiter.lock().of_address.len(), 6);
        drop(unauthenticated);
        assert_eq!(limiter.lock().unauthenticated, 1);
        let _of_proxy: Vec<_> = (0..5).map(|_| limiter.take(None).unwrap()).collect();
        assert_eq!(limiter.take(None).unwrap_err(), "strangers");
    }
}

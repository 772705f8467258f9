use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::admission::Tenant;

/// Counts open connections against their limits. Clones share them.
#[derive(Clone, Debug)]
pub struct ConnectionLimiter {
    counts: Arc<Mutex<Counts>>,
    most: ConnectionLimits,
}

/// How many connections may be open.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionLimits {
    /// In all.
    pub all: usize,
    /// Of one address, or one network of version 6.
    pub of_address: usize,
    /// Of those of which it is not yet known who they are.
    pub strangers: usize,
}

/// The places of strangers are divided into so many shares, of which one address has one at most, so that
/// it cannot keep everybody else from saying who they are.
const SHARES: usize = 2;

#[derive(Debug, Default)]
struct Counts {
    all: usize,
    strangers: usize,
    of_address: BTreeMap<Tenant, OfAddress>,
}

#[derive(Debug, Default)]
struct OfAddress {
    all: usize,
    strangers: usize,
}

/// A connection's place, until it is dropped.
#[derive(Debug)]
pub struct ConnectionSlot {
    places: ConnectionLimiter,
    address: Tenant,
    is_stranger: bool,
}

impl ConnectionLimiter {
    pub fn new(most: ConnectionLimits) -> Self {
        Self {
            counts: Arc::default(),
            most,
        }
    }

    /// A place for a connection from there, or which limit stands against it.
    pub fn take(&self, address: Tenant) -> Result<ConnectionSlot, &'static str> {
        let mut counts = self.lock();
        if counts.all >= self.most.all {
            return Err("connections");
        }
        if counts.strangers >= self.most.strangers {
            return Err("strangers");
        }
        let of_address = counts.of_address.entry(address).or_default();
        if of_address.all >= self.most.of_address {
            return Err("connections_of_address");
        }
        if of_address.strangers >= self.most.strangers.div_ceil(SHARES) {
            return Err("strangers_of_address");
        }
        of_address.all += 1;
        of_address.strangers += 1;
        counts.all += 1;
        counts.strangers += 1;
        Ok(ConnectionSlot {
            places: self.clone(),
            address,
            is_stranger: true,
        })
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ConnectionSlot {
    /// It is known who it is.
    pub fn is_known(&mut self) {
        if std::mem::take(&mut self.is_stranger) {
            let mut counts = self.places.lock();
            counts.strangers -= 1;
            if let Some(of_address) = counts.of_address.get_mut(&self.address) {
                of_address.strangers -= 1;
            }
        }
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.is_known();
        let mut counts = self.places.lock();
        counts.all -= 1;
        if let Some(of_address) = counts.of_address.get_mut(&self.address) {
            of_address.all -= 1;
            if of_address.all == 0 {
                counts.of_address.remove(&self.address);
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
        let places = ConnectionLimiter::new(ConnectionLimits {
            all: 10,
            of_address: 4,
            strangers: 6,
        });
        let take = |number| places.take(Tenant::numbered(number));
        let mut of_first: Vec<_> = (0..3).map(|_| take(1).unwrap()).collect();
        assert_eq!(take(1).unwrap_err(), "strangers_of_address");
        // Those who have said who they are leave room for others of their address.
        of_first.iter_mut().for_each(|place| place.is_known());
        of_first[0].is_known();
        of_first.push(take(1).unwrap());
        assert_eq!(take(1).unwrap_err(), "connections_of_address");
        let strangers: Vec<_> = (2..7).map(|number| take(number).unwrap()).collect();
        assert_eq!(take(7).unwrap_err(), "strangers");
        of_first[3].is_known();
        of_first.push(take(7).unwrap());
        assert_eq!(take(8).unwrap_err(), "connections");
        drop(of_first);
        let _last = take(1).unwrap();
        assert_eq!(places.lock().of_address.len(), 6);
        drop(strangers);
        assert_eq!(places.lock().strangers, 1);
    }
}

//! Rate limits of the device flow, counted in the memory of each frontend.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use domain::AccountId;
use frontend_core::request::Peer;

use crate::OauthModule;
use crate::limits::{
    CODE_ENTRIES_PER_ACCOUNT, CODE_ENTRIES_PER_NETWORK, DEVICE_CODE_LIFE, DEVICE_CODES_PER_NETWORK,
    MIN_POLL_GAP, RATE_COUNTERS,
};

/// An action that is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Attempt {
    NewCode(Peer),
    /// A poll for the device code with this id.
    Poll(i64),
    EntryBy(AccountId),
    EntryFrom(Peer),
}

#[derive(Debug, Default)]
pub(crate) struct RateLimits(Mutex<HashMap<Attempt, Window>>);

#[derive(Debug, Default)]
struct Window {
    count: u32,
    end: Duration,
}

impl OauthModule {
    /// Counts an attempt, and returns whether it is within its limit.
    pub(crate) fn allows(&self, attempt: Attempt) -> bool {
        let (limit, period) = match attempt {
            Attempt::NewCode(_) => (DEVICE_CODES_PER_NETWORK, DEVICE_CODE_LIFE),
            Attempt::Poll(_) => (1, MIN_POLL_GAP),
            Attempt::EntryBy(_) => (CODE_ENTRIES_PER_ACCOUNT, DEVICE_CODE_LIFE),
            Attempt::EntryFrom(_) => (CODE_ENTRIES_PER_NETWORK, DEVICE_CODE_LIFE),
        };
        let now = self.state.runtime.clock.monotonic();
        let mut windows = self
            .rate_limits
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if windows.len() >= RATE_COUNTERS && !windows.contains_key(&attempt) {
            // Anonymous requests must not be able to reset the counts that limit guessing.
            windows.retain(|attempt, window| {
                window.end > now && matches!(attempt, Attempt::EntryBy(_) | Attempt::EntryFrom(_))
            });
            if windows.len() >= RATE_COUNTERS {
                return false;
            }
        }
        let window = windows.entry(attempt).or_default();
        if window.end <= now {
            *window = Window {
                count: 0,
                end: now + period,
            };
        }
        window.count = window.count.saturating_add(1);
        window.count <= limit
    }
}

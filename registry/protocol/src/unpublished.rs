//! The bytes that were stored for an owner before parsing, and not published. They stay until a garbage collection.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use domain::AccountId;
use runtime::Timestamp;

/// The time after which all counts start again.
const PERIOD_SECONDS: u64 = 24 * 60 * 60;

/// The number of the current period, and the counts of one frontend in it.
#[derive(Debug, Default)]
pub(crate) struct Unpublished(Mutex<(u64, HashMap<AccountId, u64>)>);

impl Unpublished {
    /// Changes an owner's count, and returns it.
    pub(crate) fn add(&self, owner: AccountId, bytes: i64, now: Timestamp) -> u64 {
        let (period, counts) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let current = now.seconds() / PERIOD_SECONDS;
        if std::mem::replace(period, current) != current {
            counts.clear();
        }
        let count = counts.entry(owner).or_default();
        *count = count.saturating_add_signed(bytes);
        *count
    }
}

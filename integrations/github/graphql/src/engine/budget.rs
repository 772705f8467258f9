//! What a request may still use.

use std::sync::atomic::{AtomicUsize, Ordering};

use platform_db::Db;

use super::{Error, Result};
use crate::limits::{DURATION, LOADS, TEXT_BYTES, VALUES};

/// Counts the work of a request. Once a limit is exceeded, every further charge fails.
pub(crate) struct Budget {
    db: Db,
    started: u64,
    loads: AtomicUsize,
    values: AtomicUsize,
    bytes: AtomicUsize,
}

impl Budget {
    pub(crate) fn new(db: &Db) -> Self {
        Self {
            db: db.clone(),
            started: db.now().millis(),
            loads: AtomicUsize::new(0),
            values: AtomicUsize::new(0),
            bytes: AtomicUsize::new(0),
        }
    }

    /// Charges for loads that are about to start.
    pub(crate) fn load(&self, count: usize) -> Result<()> {
        let elapsed = self.db.now().millis().saturating_sub(self.started);
        if u128::from(elapsed) > DURATION.as_millis() {
            return Err(exceeded(&format!("{} seconds", DURATION.as_secs())));
        }
        self.loads.fetch_add(count, Ordering::Relaxed);
        self.hold(0, 0)
    }

    /// Charges for values and bytes of text that stay in memory until the response is sent.
    pub(crate) fn hold(&self, values: usize, bytes: usize) -> Result<()> {
        if self.values.fetch_add(values, Ordering::Relaxed) + values > VALUES {
            Err(exceeded(&format!("{VALUES} values")))
        } else if self.bytes.fetch_add(bytes, Ordering::Relaxed) + bytes > TEXT_BYTES {
            Err(exceeded(&format!("{} MiB of text", TEXT_BYTES >> 20)))
        } else if self.loads.load(Ordering::Relaxed) > LOADS {
            Err(exceeded(&format!("{LOADS} loads")))
        } else {
            Ok(())
        }
    }
}

fn exceeded(limit: &str) -> Error {
    let message =
        format!("The query needs more than {limit}. Request smaller pages or fewer fields.");
    Error::new("RESOURCE_LIMITS_EXCEEDED", message)
}

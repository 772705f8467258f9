//! The admission of a request that reads and parses an upstream's whole catalog.

use std::sync::{Mutex, PoisonError};

use frontend_core::admission::{Cost, Permit, Tenant};

use crate::{Result, Upstream};

/// A permit that is held between waits for the upstream. Git fetches draw on the same capacity,
/// so a slow upstream must not occupy it.
#[derive(Debug)]
pub(crate) struct ParsePermit {
    tenant: Tenant,
    held: Mutex<Option<Permit>>,
}

impl ParsePermit {
    pub(crate) fn new(tenant: Tenant) -> Self {
        let held = Mutex::default();
        Self { tenant, held }
    }

    fn set(&self, permit: Option<Permit>) {
        *self.held.lock().unwrap_or_else(PoisonError::into_inner) = permit;
    }
}

impl Upstream {
    /// Waits for the upstream without the permit, and then for the permit. Calls must not overlap.
    pub(crate) async fn without_permit<T>(&self, wait: impl Future<Output = T>) -> Result<T> {
        let Some(permit) = &self.permit else {
            return Ok(wait.await);
        };
        permit.set(None);
        let result = wait.await;
        let fetches = &self.server.registry.state.fetches;
        let acquired = fetches.enter(permit.tenant, Cost::of_fetch(None)).await?;
        permit.set(Some(acquired));
        Ok(result)
    }
}

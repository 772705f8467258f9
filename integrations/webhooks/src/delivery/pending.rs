//! Stores the many deliveries of one event in few commits.

use std::collections::BTreeSet;

use platform_db::{Batch, DbError};
use platform_jobs::Job;

use super::{Cause, Deliver};
use crate::WebhooksModule;
use crate::hook::{Hook, HookId};
use crate::limits::{BATCHED_DELIVERIES, PAYLOAD_BYTES};
use crate::payload::Payload;

/// Deliveries that are not stored yet.
#[derive(Default)]
pub(crate) struct Pending {
    inserts: Batch,
    payload_bytes: usize,
    hooks: BTreeSet<HookId>,
}

impl Pending {
    /// Adds the delivery of an event, after storing the earlier ones if it does not fit with them.
    pub(crate) async fn add(
        &mut self,
        webhooks: &WebhooksModule,
        hook: &Hook,
        payload: &Payload,
        occurrence: &str,
    ) -> Result<(), DbError> {
        let (insert, bytes) = webhooks.insert_delivery(hook, payload, occurrence, Cause::Event);
        if self.inserts.len() >= BATCHED_DELIVERIES || self.payload_bytes + bytes > PAYLOAD_BYTES {
            std::mem::take(self).store(webhooks).await?;
        }
        self.inserts.push(insert);
        self.payload_bytes += bytes;
        self.hooks.insert(hook.id);
        Ok(())
    }

    /// Stores the deliveries, and wakes the jobs that send them.
    pub(crate) async fn store(self, webhooks: &WebhooksModule) -> Result<(), DbError> {
        let (count, mut batch) = (self.inserts.len(), self.inserts);
        if count == 0 {
            return Ok(());
        }
        for hook in self.hooks {
            Deliver { hook }.enqueue(&webhooks.db, &mut batch)?;
        }
        let results = webhooks.db.execute(batch).await?;
        let stored: u64 = (0..count).map(|index| results.changed(index)).sum();
        webhooks.metrics.queued.inc_by(stored);
        Ok(())
    }
}

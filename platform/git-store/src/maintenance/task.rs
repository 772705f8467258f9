use std::sync::Arc;

use super::maintainer::{Maintainer, MaintenanceStatus};
use crate::{GitStore, error_chain};

impl GitStore {
    pub(crate) fn maintainer(&self) -> Maintainer {
        Maintainer {
            cache: Arc::clone(&self.cache),
            commits: self.commits.clone(),
            leases: self.forge.leases.clone(),
            ref_log: Arc::clone(&self.ref_log),
            threads: self.config.maintenance_threads,
            unreachable_kept: self.config.unreachable_kept,
            offloaded_pack_bytes: self.config.offloaded_pack_bytes,
        }
    }

    /// Maintains queued repositories one at a time, until the future is dropped.
    #[boxed::future]
    pub async fn run_maintenance(&self) {
        let maintainer = self.maintainer();
        loop {
            let request = self.cache.maintenance_queue.next().await;
            let outcome = match maintainer.maintain(request).await {
                Ok(done) => {
                    tracing::info!(repo.id = %request.id, extent = ?request.extent, ?done, "maintenance");
                    outcome_label(done)
                }
                Err(error) => {
                    tracing::warn!(
                        repo.id = %request.id,
                        error = %error_chain(&error),
                        "maintenance failed; it is retried on request, or when the repository is next opened with many packs"
                    );
                    "failed"
                }
            };
            self.metrics.record_maintenance(outcome);
        }
    }
}

fn outcome_label(status: MaintenanceStatus) -> &'static str {
    match status {
        MaintenanceStatus::Replaced { .. } => "replaced",
        MaintenanceStatus::Derived => "derived",
        MaintenanceStatus::Nothing => "nothing",
        MaintenanceStatus::Busy => "busy",
        MaintenanceStatus::TooLarge => "too_large",
    }
}

use std::sync::Arc;

use super::maintainer::{Done, Maintainer};
use crate::GitStore;
use crate::error_chain;

impl GitStore {
    /// Maintains queued repositories one at a time, until the future is dropped.
    pub async fn run_maintenance(&self) {
        let maintainer = Maintainer {
            cache: Arc::clone(&self.cache),
            commits: self.commits.clone(),
            leases: self.forge.leases.clone(),
            threads: self.config.maintenance_threads,
            unreachable_kept: self.config.unreachable_kept,
        };
        loop {
            let wish = self.cache.wanted.next().await;
            let outcome = match maintainer.maintain(wish).await {
                Ok(done) => {
                    tracing::info!(repo.id = %wish.id, extent = ?wish.extent, ?done, "maintenance");
                    name(done)
                }
                Err(error) => {
                    tracing::warn!(
                        repo.id = %wish.id,
                        error = %error_chain(&error),
                        "a repository is not maintained; ask again, or it is when it is next opened with many packs"
                    );
                    "failed"
                }
            };
            self.metrics.maintained(outcome);
        }
    }
}

fn name(done: Done) -> &'static str {
    match done {
        Done::Replaced { .. } => "replaced",
        Done::Derived => "derived",
        Done::Nothing => "nothing",
        Done::Busy => "busy",
        Done::TooLarge => "too_large",
        Done::TooEarly => "too_early",
    }
}

//! A copy of every default branch's dependency graph in Neo4j.
//!
//! Neo4j holds the only record of what was copied. A cron job compares its repositories with ours and queues a job
//! for each that differs, so pushes, renames, deletions, an outage and an emptied database are all one case.

mod client;
mod config;
mod graph;
mod reconcile;
mod sync;

use std::sync::Arc;

use frontend_core::{AppState, Module};
use platform_jobs::{Registry, Schedule};
use platform_outbound::HttpClient;

use client::Client;
pub use config::Neo4jConfig;

/// The module that keeps Neo4j in sync. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Neo4jModule {
    state: Arc<AppState>,
    client: Arc<Client>,
    schedule: Schedule,
}

impl Neo4jModule {
    /// Creates the module, or returns `None` if no URL is set. The error names the invalid setting.
    pub fn new(
        state: &Arc<AppState>,
        config: &Neo4jConfig,
        http: HttpClient,
    ) -> Result<Option<Self>, String> {
        if config.url.is_empty() {
            return Ok(None);
        }
        Ok(Some(Self {
            state: Arc::clone(state),
            client: Arc::new(Client::new(config, http)?),
            schedule: config.schedule.clone(),
        }))
    }
}

impl Module for Neo4jModule {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.schedule(self.schedule.clone(), self.clone(), Self::reconcile);
        registry.register(self.clone(), Self::sync);
    }
}

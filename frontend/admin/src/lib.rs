//! Site administration: users, repositories, the audit log, quotas and cluster health.

use std::sync::Arc;

use frontend_core::{AppState, Module};

/// The admin module.
#[derive(Debug)]
pub struct AdminModule;

impl AdminModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for AdminModule {}

//! Organisations, teams and collaborators over REST and as web pages.

use std::sync::Arc;

use frontend_core::{AppState, Module};

/// The orgs module.
#[derive(Debug)]
pub struct OrgsModule;

impl OrgsModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for OrgsModule {}

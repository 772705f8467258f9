//! The dashboard, activity feeds, explore pages and profiles.

use std::sync::Arc;

use frontend_core::{AppState, Module};

/// The home module.
#[derive(Debug)]
pub struct HomeModule;

impl HomeModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for HomeModule {}

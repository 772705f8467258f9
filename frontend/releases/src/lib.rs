//! Releases and their assets.

use std::sync::Arc;

use frontend_core::{AppState, Module};

/// The releases module.
#[derive(Debug)]
pub struct ReleasesModule;

impl ReleasesModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for ReleasesModule {}

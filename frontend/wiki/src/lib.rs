//! Wikis, each stored as a git repository.

use std::sync::Arc;

use frontend_core::{AppState, Module};

/// The wiki module.
#[derive(Debug)]
pub struct WikiModule;

impl WikiModule {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for WikiModule {}

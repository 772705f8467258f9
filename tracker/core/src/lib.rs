//! Issues and what pull requests share with them.

use frontend_core::AppState;
use frontend_core::Module;
use std::sync::Arc;

/// Issues and what pull requests share with them.
#[derive(Clone, Debug)]
pub struct Tracker;

impl Tracker {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for Tracker {}

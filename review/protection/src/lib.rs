//! Branch and tag protection, and the routes of commit statuses.

use frontend_core::AppState;
use frontend_core::Module;
use std::sync::Arc;

/// Branch and tag protection, and the routes of commit statuses.
#[derive(Clone, Debug)]
pub struct Protection;

impl Protection {
    /// Creates the module.
    pub fn new(_state: &Arc<AppState>) -> Self {
        Self
    }
}

impl Module for Protection {}

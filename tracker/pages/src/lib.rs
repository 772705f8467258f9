//! Pages of issues, labels and milestones.

use frontend_core::Module;
use tracker_core::Tracker;

/// Pages of issues, labels and milestones.
#[derive(Clone, Debug)]
pub struct IssuePagesModule;

impl IssuePagesModule {
    /// Creates the module.
    pub fn new(_tracker: &Tracker) -> Self {
        Self
    }
}

impl Module for IssuePagesModule {}

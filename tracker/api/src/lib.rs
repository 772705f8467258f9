//! REST routes of issues, labels and milestones.

use frontend_core::Module;
use tracker_core::Tracker;

/// REST routes of issues, labels and milestones.
#[derive(Clone, Debug)]
pub struct IssueApiModule;

impl IssueApiModule {
    /// Creates the module.
    pub fn new(_tracker: &Tracker) -> Self {
        Self
    }
}

impl Module for IssueApiModule {}

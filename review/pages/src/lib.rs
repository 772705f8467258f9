//! Pages of pull requests.

use frontend_core::Module;
use review_merge::Merger;

/// Pages of pull requests.
#[derive(Clone, Debug)]
pub struct PullPagesModule;

impl PullPagesModule {
    /// Creates the module.
    pub fn new(_merger: &Merger) -> Self {
        Self
    }
}

impl Module for PullPagesModule {}

//! Reviews and inline comments.

use frontend_core::Module;
use review_pulls::Pulls;

/// Reviews and inline comments.
#[derive(Clone, Debug)]
pub struct Reviews;

impl Reviews {
    /// Creates the module.
    pub fn new(_pulls: &Pulls) -> Self {
        Self
    }
}

impl Module for Reviews {}

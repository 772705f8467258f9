//! Merging pull requests, and the merge queue.

use frontend_core::Module;
use review_protection::Protection;
use review_reviews::Reviews;

/// Merging pull requests, and the merge queue.
#[derive(Clone, Debug)]
pub struct Merger;

impl Merger {
    /// Creates the module.
    pub fn new(_reviews: &Reviews, _protection: &Protection) -> Self {
        Self
    }
}

impl Module for Merger {}

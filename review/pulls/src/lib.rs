//! Pull requests and their refs.

use frontend_core::Module;
use tracker_core::Tracker;

/// Pull requests and their refs.
#[derive(Clone, Debug)]
pub struct Pulls;

impl Pulls {
    /// Creates the module.
    pub fn new(_tracker: &Tracker) -> Self {
        Self
    }
}

impl Module for Pulls {}

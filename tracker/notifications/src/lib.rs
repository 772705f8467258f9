//! Notifications in the application and by mail.

use frontend_core::Module;
use tracker_core::Tracker;

/// Notifications in the application and by mail.
#[derive(Clone, Debug)]
pub struct NotificationsModule;

impl NotificationsModule {
    /// Creates the module.
    pub fn new(_tracker: &Tracker) -> Self {
        Self
    }
}

impl Module for NotificationsModule {}

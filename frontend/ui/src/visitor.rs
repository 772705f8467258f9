//! The person looking at a page.

use std::sync::Arc;

use domain::{User, Viewer};
use frontend_core::request::BaseUrl;
use frontend_core::{NavigationArea, NavigationEntry};

/// The per-request context that the page layout needs.
#[derive(Clone, Debug)]
pub struct Visitor {
    /// The session's viewer.
    pub viewer: Viewer,
    /// The CSRF token that the session's forms carry; `None` without a session.
    pub form_token: Option<String>,
    pub(crate) navigation: Arc<[NavigationEntry]>,
    pub(crate) base: BaseUrl,
}

impl Visitor {
    pub(crate) fn anonymous(base: BaseUrl) -> Self {
        Self {
            viewer: Viewer::Anonymous,
            form_token: None,
            navigation: Arc::default(),
            base,
        }
    }

    /// Returns the signed-in account.
    pub fn user(&self) -> Option<&User> {
        self.viewer.user()
    }

    /// Returns the links that modules added to a menu.
    pub fn links(&self, area: NavigationArea) -> impl Iterator<Item = &NavigationEntry> {
        self.navigation
            .iter()
            .filter(move |entry| entry.area == area)
    }
}

//! Audit events of packages.

use domain::audit::Event;

use crate::Authorized;

impl<P> Authorized<P> {
    /// Creates an event about this package, which also appears in its owner's log.
    pub(crate) fn event(&self, action: &'static str) -> Event {
        Event::new(action, format!("{}/{}", self.owner.name, self.key.name))
            .owner(self.owner.id)
            .detail("type", &self.key.package_type)
    }
}

//! Leaves jobs in the queue during a read-only window.

use platform_db::read_only::SITE;
use platform_db::{SqlBuilder, sql};

use super::Worker;

impl Worker {
    /// Adds the condition that no window covers a job. It adds nothing while there is no window.
    pub(super) fn skip_paused(&self, select: &mut SqlBuilder) {
        let owners = Vec::from_iter(self.db.windows().all().map(|it| it.owner));
        if owners.is_empty() {
            return;
        }
        let handlers = self.registry.handlers.iter();
        let exempt = handlers.filter(|(_, it)| it.runs_while_read_only);
        select.push_in("AND (name", exempt.map(|(name, _)| name));
        if !owners.contains(&SITE) {
            select.push_in("OR NOT tenant", owners);
        }
        select.push(sql!(")"));
    }
}

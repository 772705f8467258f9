//! Leaves jobs that need confined content to the workers of its regions.

use platform_db::{SqlBuilder, sql};

use super::Worker;

impl Worker {
    /// Returns whether this worker may hold any confined domain. It then runs such jobs even while it stands by.
    pub(super) fn holds_confined_content(&self) -> bool {
        let residency = self.db.storage().residency();
        residency.confined_domains().len() > residency.refused_domains().len()
    }

    /// Begins a query for the jobs with these names that this worker may take.
    pub(super) fn select_jobs(&self, names: &[&String]) -> SqlBuilder {
        let mut select = SqlBuilder::new(sql!("SELECT id, name, tenant, run_at FROM jobs"));
        select.push_in("WHERE name", names);
        for domain in self.db.storage().residency().refused_domains() {
            select.push(sql!("AND confined_domain <> $1", domain.0.cast_signed()));
        }
        let left = Vec::from_iter(
            names
                .iter()
                .filter(|it| self.is_left_to_home(self.registry.handlers[**it].is_scan)),
        );
        if !left.is_empty() {
            select
                .push_in("AND (confined_domain <> 0 OR NOT name", left)
                .push(sql!(")"));
        }
        self.skip_paused(&mut select);
        select
    }
}

//! What remains of a level's security settings while a policy above it locks them.

use scan_core::Severity;

use crate::{Policy, PushProtection, Settings, UncheckedFiles};

impl Settings {
    /// Drops each value that is weaker than the inherited one.
    pub fn tightening(self, inherited: &Policy) -> Self {
        let protection = |it| {
            [
                PushProtection::Off,
                PushProtection::Warn,
                PushProtection::Block,
            ]
            .iter()
            .position(|level| *level == it)
        };
        let unchecked = |it| {
            [
                UncheckedFiles::Allow,
                UncheckedFiles::AllowLanguages,
                UncheckedFiles::Block,
            ]
            .iter()
            .position(|level| *level == it)
        };
        let is_subset = |part: &[String], all: &[String]| part.iter().all(|it| all.contains(it));
        // An empty list allows every licence.
        let allows_fewer = |it: &Vec<String>| {
            inherited.allowed_licenses.is_empty()
                || (!it.is_empty() && is_subset(it, &inherited.allowed_licenses))
        };
        Self {
            push_protection: self
                .push_protection
                .filter(|it| protection(*it) >= protection(inherited.push_protection)),
            scanning: self.scanning.filter(|it| *it >= inherited.scanning),
            unchecked_files: self
                .unchecked_files
                .filter(|it| unchecked(*it) >= unchecked(inherited.unchecked_files)),
            dependency_updates: self
                .dependency_updates
                .filter(|it| *it >= inherited.dependency_updates),
            unrated_severity: self
                .unrated_severity
                .filter(|it| *it >= inherited.unrated_severity.unwrap_or(Severity::Medium)),
            allowed_licenses: self.allowed_licenses.filter(allows_fewer),
            denied_licenses: self
                .denied_licenses
                .filter(|it| is_subset(&inherited.denied_licenses, it)),
            stand_in_scanners: self
                .stand_in_scanners
                .filter(|it| *it <= inherited.stand_in_scanners),
            version_updates: self
                .version_updates
                .filter(|it| *it >= inherited.version_updates),
            secret_patterns: self.secret_patterns,
            secret_allowed_paths: self
                .secret_allowed_paths
                .filter(|it| is_subset(it, &inherited.secret_allowed_paths)),
        }
    }
}

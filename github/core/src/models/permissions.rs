//! Access levels in GitHub's terms.

use domain::permissions::AccessLevel;
use serde::Serialize;

/// The roles that an access level includes.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Permissions {
    admin: bool,
    maintain: bool,
    push: bool,
    triage: bool,
    pull: bool,
}

impl Permissions {
    /// Returns the roles of a level.
    pub fn of(level: AccessLevel) -> Self {
        Self {
            admin: level >= AccessLevel::Admin,
            maintain: level >= AccessLevel::Admin,
            push: level >= AccessLevel::Write,
            triage: level >= AccessLevel::Write,
            pull: level >= AccessLevel::Read,
        }
    }
}

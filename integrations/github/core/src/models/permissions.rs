//! Access levels in GitHub's terms.

use domain::permissions::{RepositoryRole, Rights};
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
    /// Describes the role that some rights give.
    pub fn of(rights: Rights) -> Self {
        let [pull, triage, push, maintain, admin] =
            RepositoryRole::ALL.map(|it| rights.role() >= Some(it));
        Self {
            admin,
            maintain,
            push,
            triage,
            pull,
        }
    }
}

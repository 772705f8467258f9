//! Who may read the findings of a default branch.

use domain::permissions::{AccessLevel, privileged_user};
use domain::{Action, Repository, Unit, Viewer};

/// Returns whether a viewer may read a repository's security data. That needs write access to its code,
/// but neither a token that may write nor a repository that is not archived.
pub fn may_read(viewer: &Viewer, repository: &Repository) -> bool {
    let level = privileged_user(viewer).map(|user| repository.rights_of(user).level_on(Unit::Code));
    level >= Some(AccessLevel::Write) && repository.allows(viewer, Action::Read, Unit::Code)
}

//! Who may read and change findings.

use domain::permissions::{AccessLevel, JobPermission, Reason, authorize_as, privileged_user};
use domain::tokens::{Category, Level};
use domain::{Access, Action, Repository, Unit, User, Viewer};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::signed_in;

/// Decides an action by the rights on the code, where a token needs the permission `security-events`.
fn authorize_findings(viewer: &Viewer, action: Action, repository: &Repository) -> Access {
    let needed = (action.scope_level(), JobPermission::SecurityEvents);
    authorize_as(viewer, action, Some(Unit::Code), needed, repository)
}

/// Returns whether a viewer may read a repository's security data. That needs write access to its code,
/// but neither a token that may write nor a repository that is not archived.
pub fn may_read(viewer: &Viewer, repository: &Repository) -> bool {
    let level = privileged_user(viewer).map(|user| repository.rights_of(user).level_on(Unit::Code));
    level >= Some(AccessLevel::Write)
        && authorize_findings(viewer, Action::Read, repository) == Access::Granted
}

/// Returns whether a viewer is a person with write access to the code, whose markers count as dismissals.
pub fn may_dismiss(viewer: &Viewer, repository: &Repository) -> bool {
    privileged_user(viewer).is_some_and(|user| {
        user.job.is_none() && repository.rights_of(user).level_on(Unit::Code) >= AccessLevel::Write
    })
}

/// Decides whether a viewer may read alerts and analyses: as in [`may_read`], or as a job of the
/// repository with the permission `security-events`.
pub fn authorize_alerts(viewer: &Viewer, repository: &Repository) -> Access {
    let (permission, level) = (JobPermission::SecurityEvents, Level::Read);
    let job = viewer.user().and_then(|user| user.job);
    match job.filter(|job| job.repository == repository.key) {
        _ if may_read(viewer, repository) => Access::Granted,
        Some(job) if job.has(permission, level) => Access::Granted,
        Some(_) => Access::Forbidden(Reason::JobPermission { permission, level }),
        None => match authorize_findings(viewer, Action::Read, repository) {
            Access::Granted if viewer.user().is_none() => Access::SignIn,
            Access::Granted => Access::Forbidden(Reason::NotPermitted),
            refusal => refusal,
        },
    }
}

/// Returns the viewer's account. The token of a CI job and a `public-only` token are refused.
pub fn require_person(viewer: &Viewer) -> Result<&User, ApiError> {
    match (viewer.user(), privileged_user(viewer)) {
        (_, Some(user)) if user.job.is_none() => Ok(user),
        (Some(_), None) => Err(ApiError::forbidden(Reason::PublicOnly)),
        _ => {
            signed_in(viewer, Level::Read, Category::Repository)?;
            Err(ApiError::forbidden(Reason::NotPermitted))
        }
    }
}

//! Who may read and write checks.

use domain::permissions::{JobPermission, authorize_with_job_permission};
use domain::{Access, Action, Repository, RepositoryKey, Unit, Viewer};

use crate::CheckError;

/// Decides access to checks: by the rights on the code, and for a job by its permission `checks`.
pub fn authorize(viewer: &Viewer, action: Action, repository: &Repository) -> Access {
    authorize_with_job_permission(
        viewer,
        action,
        Unit::Code,
        JobPermission::Checks,
        repository,
    )
}

/// Decides whether a reader of checks also sees CI jobs, whose annotations come from their logs.
pub fn authorize_jobs(viewer: &Viewer, repository: &Repository) -> Access {
    let permission = JobPermission::Checks;
    authorize_with_job_permission(viewer, Action::Read, Unit::Actions, permission, repository)
}

/// The checks of one repository that a viewer may see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Scope {
    pub(crate) repository: RepositoryKey,
    pub(crate) with_jobs: bool,
}

impl Scope {
    /// Returns `None` if the viewer may not read checks.
    pub fn of(viewer: &Viewer, repository: &Repository) -> Option<Self> {
        (authorize(viewer, Action::Read, repository) == Access::Granted).then(|| Self {
            repository: repository.key,
            with_jobs: authorize_jobs(viewer, repository) == Access::Granted,
        })
    }

    pub(crate) fn for_writing(
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Self, CheckError> {
        let may_write = authorize(viewer, Action::Write, repository) == Access::Granted;
        Self::of(viewer, repository)
            .filter(|_| may_write)
            .ok_or(CheckError::NotFound)
    }
}

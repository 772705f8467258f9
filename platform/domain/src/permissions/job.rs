//! The `permissions` of CI jobs, and the refusals that name them.

use crate::permissions::{Access, AccessLevel, Action, Reason, Rights, Unit, authorize_as};
use crate::tokens::{JobGrant, Level, TokenPermission};
use crate::{Repository, Viewer};

/// A key of a workflow's `permissions`. Jobs never get those for administration or accounts.
pub type JobPermission = TokenPermission;

impl TokenPermission {
    /// Returns the rights that store a level. Writing statuses and findings are flags of the grant.
    fn rights(self, level: Level) -> Rights {
        let access = match (self, level) {
            (Self::Checks, Level::Read) => return Rights::READ_CHECKS,
            (Self::Checks, Level::Write) => return Rights::READ_CHECKS | Rights::WRITE_CHECKS,
            (Self::Deployments, Level::Read) => return Rights::READ_DEPLOYMENTS,
            (Self::Deployments, Level::Write) => {
                return Rights::READ_DEPLOYMENTS | Rights::WRITE_DEPLOYMENTS;
            }
            (Self::SecurityEvents, _) => return Rights::READ_FINDINGS,
            (Self::Statuses, _) => return Rights::READ_STATUSES,
            (_, Level::Read) => AccessLevel::Read,
            (_, Level::Write) => AccessLevel::Write,
        };
        let units = Unit::ALL
            .into_iter()
            .filter(|it| Self::of_unit(*it) == self);
        units.map(|unit| Rights::of_unit(unit, access)).collect()
    }

    /// Returns the message for a job that lacks a level.
    pub(super) fn advice(self, level: Level) -> String {
        let name = self.name();
        let detail = match (self, level) {
            // Routes that serve both kinds refuse before they know which one is meant.
            (Self::Issues, Level::Read) => {
                "changes need `issues: write`, or `pull-requests: write` for a pull request"
                    .to_owned()
            }
            (_, Level::Read) => format!("changes need `{name}: write`"),
            (_, Level::Write) => "jobs of pull requests from forks only read".to_owned(),
        };
        format!(
            "the job's token lacks a permission: add `{name}: {level}` under `permissions:` in the workflow ({detail})"
        )
    }
}

impl JobGrant {
    /// Returns the grant of a job with these permissions, and the right to read its repository's metadata.
    pub fn new(repository: &Repository, permissions: &[(JobPermission, Level)]) -> Self {
        let rights = permissions.iter().map(|(it, level)| it.rights(*level));
        let writes = |permission| permissions.contains(&(permission, Level::Write));
        Self {
            repository: repository.key,
            owner: repository.owner.id,
            rights: rights.chain([Rights::READ_METADATA]).collect(),
            may_set_statuses: writes(JobPermission::Statuses),
            may_upload_findings: writes(JobPermission::SecurityEvents),
        }
    }

    /// Removes the right to read metadata, so that what the job may not read is hidden from it.
    #[must_use]
    pub fn without_metadata(mut self) -> Self {
        self.rights.0 &= !Rights::READ_METADATA.0;
        self
    }

    /// Returns whether the job has a permission in its own repository.
    pub fn has(&self, permission: JobPermission, level: Level) -> bool {
        match permission {
            JobPermission::Statuses if self.may_set_statuses => true,
            JobPermission::SecurityEvents if self.may_upload_findings => true,
            JobPermission::Statuses | JobPermission::SecurityEvents if level == Level::Write => {
                false
            }
            _ => {
                let needed = permission.rights(level);
                needed != Rights::NONE && self.rights.contains(needed)
            }
        }
    }
}

/// Returns the viewer's grant if it is a job of this repository that the owner accepts, and the unit is available.
fn own_job(viewer: &Viewer, unit: Unit, repository: &Repository) -> Option<JobGrant> {
    let job = viewer
        .user()
        .filter(|it| !it.is_refused_by(repository.owner.id))?
        .job?;
    let is_available = repository.has_unit(unit) && !repository.owner.is_disabled();
    (job.repository == repository.key && is_available).then_some(job)
}

/// Decides an action that people perform by their rights on `unit`, and for which tokens have a
/// permission of its own, such as `checks`. A job that may read the unit needs it only to write.
pub fn authorize_with_job_permission(
    viewer: &Viewer,
    action: Action,
    unit: Unit,
    permission: JobPermission,
    repository: &Repository,
) -> Access {
    let level = action.scope_level();
    let access = authorize_as(viewer, action, Some(unit), (level, permission), repository);
    let Some(job) = own_job(viewer, unit, repository) else {
        return access;
    };
    match (action, job.has(permission, level)) {
        (Action::Maintain | Action::Administer | Action::Own, _) => access,
        (Action::Write, true) if repository.archived.is_some() => {
            Access::Forbidden(Reason::Archived)
        }
        (_, true) => Access::Granted,
        (Action::Read, false) if access == Access::Granted => access,
        (_, false) if access == Access::Hidden => access,
        (_, false) => Access::Forbidden(Reason::JobPermission { permission, level }),
    }
}

/// Replaces the refusal of a job in its own repository by one that names the missing permission.
pub(super) fn explain(
    access: Access,
    viewer: &Viewer,
    action: Action,
    unit: Unit,
    repository: &Repository,
) -> Access {
    let may_know = |job: JobGrant| match access {
        Access::Hidden => job.rights.contains(Rights::READ_METADATA),
        _ => access == Access::Forbidden(Reason::NotPermitted),
    };
    let can_be_granted = matches!(action, Action::Read | Action::Triage | Action::Write);
    match can_be_granted && own_job(viewer, unit, repository).is_some_and(may_know) {
        true => Access::Forbidden(Reason::JobPermission {
            permission: JobPermission::of_unit(unit),
            level: action.scope_level(),
        }),
        false => access,
    }
}

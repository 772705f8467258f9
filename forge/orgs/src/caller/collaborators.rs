//! The collaborators of a repository, and the other users who have access to it.

use domain::permissions::RepositoryRole;
use domain::permissions::{AccessLevel, Rights, Subject};
use domain::tokens::{JobGrant, Level, TokenPermission};
use domain::{Action, Repository, User, authorize};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::permitted;
use frontend_core::permission::{Administer, Repo};

use crate::caller::{Caller, permit_if};
use crate::rules::find_collaborator_candidate;

impl Caller<'_> {
    /// Fails unless the viewer owns the repository or was granted access. Those who read it only
    /// because it is public would learn of concealed members and private accounts.
    pub fn require_insider(&self, repository: &Repository) -> Result<(), ApiError> {
        let user = self.privileged_user()?;
        let is_granted = repository.is_chosen_by(user)
            && repository.grant.rights_of(user.id).level() > AccessLevel::None;
        permit_if(is_granted || repository.rights_of(user).contains(Rights::OWN))
    }

    /// Fails unless the viewer may list who has access: an insider, or a job of the repository. A
    /// read-only job of a repository that outsiders can read may be running untrusted code.
    pub fn require_access_list(&self, repository: &Repository) -> Result<(), ApiError> {
        match self.job_of(repository) {
            Some(job) => {
                let is_private = repository.is_private() && !repository.visibility.is_internal();
                permit_if(is_private || job.rights.level() >= AccessLevel::Write)
            }
            None => self.require_insider(repository),
        }
    }

    /// Fails unless the viewer may ask for one user's access: that user, an insider, or a job of the
    /// repository, which checks who gave it a command.
    pub fn require_access_query(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<(), ApiError> {
        let is_self = self
            .viewer
            .user()
            .is_some_and(|user| user.name.eq_ignore_ascii_case(name));
        match is_self || self.job_of(repository).is_some() {
            true => Ok(()),
            false => self.require_insider(repository),
        }
    }

    fn job_of(&self, repository: &Repository) -> Option<JobGrant> {
        self.viewer
            .user()?
            .job
            .filter(|job| job.repository == repository.key)
    }

    /// Finds a user whom the viewer may see, or who is a collaborator or a member of the owner.
    #[boxed::future]
    pub async fn collaborator_candidate(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<Option<User>, ApiError> {
        Ok(find_collaborator_candidate(self.state, self.viewer, repository, name).await?)
    }

    /// Returns a user's rights on a repository, from all sources.
    #[boxed::future]
    pub async fn rights_of(
        &self,
        repository: &Repository,
        user: &User,
    ) -> Result<Rights, ApiError> {
        let repositories = &self.state.forge.repositories;
        let found = repositories.by_key_as(Subject::Account(user.id), repository.key);
        let as_user = found.await?.ok_or_else(ApiError::not_found)?;
        Ok(as_user.rights_of(user))
    }

    /// Adds a collaborator or changes the level. By default the level stays, or starts as write.
    #[boxed::future]
    pub async fn put_collaborator(
        &self,
        repository: &Repo<Administer>,
        user: &User,
        role: Option<RepositoryRole>,
    ) -> Result<(), ApiError> {
        // The access would outlast the repository's being public.
        self.privileged_user()?;
        let repositories = &self.state.forge.repositories;
        let present = repositories.collaborator_level(repository.key, user.id);
        if role.is_none() && present.await?.is_some() {
            return Ok(());
        }
        Ok(repositories
            .set_collaborator_role(repository, user, role.unwrap_or(RepositoryRole::Write))
            .await?)
    }

    /// Fails unless the viewer may remove a collaborator: an administrator, or that collaborator.
    pub fn require_collaborator_removal(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<(), ApiError> {
        let user = permitted(self.viewer, Level::Write, TokenPermission::Administration)?;
        match user.name.eq_ignore_ascii_case(name) && repository.is_chosen_by(user) {
            true => Ok(()),
            false => {
                ApiError::require(authorize(self.viewer, Action::Administer, Some(repository)))
            }
        }
    }
}

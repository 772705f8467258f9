//! The members and repositories of teams.

use domain::User;
use domain::organizations::{Admission, MemberInvitation};
use domain::organizations::{Team, TeamFilter};
use domain::permissions::Rights;
use domain::permissions::{Audience, authorize_unlimited};
use domain::tokens::{Category, Level};
use domain::{Namespace, Page, Repository, Slice};
use frontend_core::api::ApiError;
use frontend_core::api::lookup::{browsing, signed_in};
use frontend_core::permission::Members;
use frontend_core::permission::Org;
use http::StatusCode;

use crate::caller::{Caller, permit_if};
use crate::rules::admission;
use crate::rules::{find_candidate, may_change_teams, rights};

impl Caller<'_> {
    /// Lists the viewer's teams in all organisations.
    #[boxed::future]
    pub async fn own_teams(&self, slice: Slice) -> Result<Page<Team>, ApiError> {
        // Gitea files this under the user scope.
        let of_user = signed_in(self.viewer, Level::Read, Category::User);
        of_user.or_else(|_| browsing(self.viewer, Category::Organization))?;
        let filter = TeamFilter {
            member: Some(self.privileged_user()?.id),
            viewer: Some(self.viewer),
            ..TeamFilter::default()
        };
        Ok(self.organizations().teams(&filter, slice).await?)
    }

    /// Returns whether the caller is an owner or maintains the team.
    #[boxed::future]
    pub async fn manages_team(&self, org: &Namespace, team: &Team) -> Result<bool, ApiError> {
        let caller = [self.privileged_user()?.id];
        Ok(org.includes(self.viewer, Audience::Owners)
            || !team.is_owners
                && !self
                    .organizations()
                    .maintainers_among(team.id, &caller)
                    .await?
                    .is_empty())
    }

    /// Checks that the caller may change the team's members.
    #[boxed::future]
    pub async fn require_team_manager(
        &self,
        org: &Org<Members>,
        team: &Team,
    ) -> Result<(), ApiError> {
        ApiError::require(authorize_unlimited(self.viewer))?;
        permit_if(self.manages_team(org, team).await?)
    }

    /// Adds a user to a team, or changes whether they maintain it. Only owners bring in users from outside.
    #[boxed::future]
    pub async fn add_team_member(
        &self,
        org: &Org<Members>,
        team: &Team,
        name: &str,
        is_maintainer: Option<bool>,
    ) -> Result<(User, Option<MemberInvitation>), ApiError> {
        self.require_team_manager(org, team).await?;
        let (organizations, caller) = (self.organizations(), self.privileged_user()?);
        let user = find_candidate(self.state, self.viewer, &org.owner, name)
            .await?
            .ok_or_else(ApiError::not_found)?;
        if organizations.member(org.owner.id, user.id).await?.is_none() {
            if !org.includes(self.viewer, Audience::Owners) {
                return Err(ApiError::new(
                    StatusCode::FORBIDDEN,
                    "only an owner can add a user from outside the organisation",
                ));
            } else if is_maintainer == Some(true) && organizations.needs_invitation(caller).await? {
                return Err(ApiError::invalid(
                    "a maintainer must be a member of the organisation: invite the user first",
                ));
            }
        }
        let request = Admission {
            teams: std::slice::from_ref(team),
            ..admission(self.state, &org.owner, &user, caller)
        };
        let invitation = organizations.admit(request).await?;
        if let Some(is_maintainer) = is_maintainer {
            organizations
                .set_maintainer(&org.owner, team, &user, is_maintainer)
                .await?;
        }
        Ok((user, invitation))
    }

    /// Removes a user from a team.
    #[boxed::future]
    pub async fn remove_team_member(
        &self,
        org: &Org<Members>,
        team: &Team,
        name: &str,
    ) -> Result<(), ApiError> {
        self.require_team_manager(org, team).await?;
        let user = find_candidate(self.state, self.viewer, &org.owner, name).await?;
        let user = user.ok_or_else(ApiError::not_found)?;
        Ok(self
            .organizations()
            .remove_team_member(&org.owner, team, &user)
            .await?)
    }

    /// Finds a repository of the organisation that the viewer may see.
    #[boxed::future]
    pub async fn repository_of(
        &self,
        org: &Namespace,
        owner: &str,
        name: &str,
    ) -> Result<Repository, ApiError> {
        let repositories = &self.state.forge.repositories;
        let found = repositories.find_as(self.viewer, owner, name).await?;
        let found = found.filter(|it| it.owner.id == org.owner.id && it.is_visible_to(self.viewer));
        found.ok_or_else(ApiError::not_found)
    }

    /// Fails unless the repository belongs to an organisation of which the viewer is a member.
    pub fn require_membership(&self, repository: &Repository) -> Result<(), ApiError> {
        let user = self.privileged_user()?;
        if !repository.owner.is_organization {
            let message = "only the repositories of organisations have teams";
            return Err(ApiError::new(StatusCode::METHOD_NOT_ALLOWED, message));
        }
        permit_if(
            repository.rights_of(user).contains(Rights::MEMBER)
                && !self.viewer.is_app_without_teams(),
        )
    }

    /// Fails unless the viewer may add and remove the repository's teams.
    #[boxed::future]
    pub async fn require_team_changes(&self, repository: &Repository) -> Result<(), ApiError> {
        self.require_membership(repository)?;
        let rights = rights(self.viewer, repository);
        permit_if(may_change_teams(self.state, &repository.owner, rights).await?)
    }
}

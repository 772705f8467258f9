//! The members of an organisation.

use domain::organizations::{Admission, InvitationFilter, Member, MemberInvitation, Role, Team};
use domain::permissions::{Audience, may_see_account};
use domain::{Namespace, User};
use frontend_core::api::ApiError;
use frontend_core::permission::{Anyone, Org, Owners};

use crate::caller::{Caller, permit_if};
use crate::rules::{admission, find_candidate};

impl Caller<'_> {
    /// Fails unless the viewer is the named user or in an audience.
    pub fn require_self_or(
        &self,
        name: &str,
        org: &Namespace,
        audience: Audience,
    ) -> Result<(), ApiError> {
        let is_self = self.privileged_user()?.name.eq_ignore_ascii_case(name);
        permit_if(is_self || org.includes(self.viewer, audience))
    }

    /// Finds a member, concealed or not. It checks no permission.
    #[boxed::future]
    pub async fn member(&self, org: &Namespace, name: &str) -> Result<Member, ApiError> {
        let user = self.any_user(name).await?;
        let found = self.organizations().member(org.owner.id, user.id).await?;
        found.ok_or_else(ApiError::not_found)
    }

    /// Fails with 404 unless a user is a public member whom the viewer may see.
    #[boxed::future]
    pub async fn require_public_member(
        &self,
        org: &Org<Anyone>,
        name: &str,
    ) -> Result<(), ApiError> {
        let Member {
            user, is_public, ..
        } = self.member(org, name).await?;
        match is_public && user.is_active && may_see_account(self.viewer, &(&user).into()) {
            true => Ok(()),
            false => Err(ApiError::not_found()),
        }
    }

    /// Gives a user a role or adds them to teams. Returns the invitation if they must consent first.
    #[boxed::future]
    pub async fn admit(
        &self,
        org: &Org<Owners>,
        name: &str,
        role: Option<Role>,
        teams: &[Team],
    ) -> Result<(User, Option<MemberInvitation>), ApiError> {
        let user = find_candidate(self.state, self.viewer, &org.owner, name).await?;
        let user = user.ok_or_else(ApiError::not_found)?;
        let request = Admission {
            role,
            teams,
            ..admission(self.state, &org.owner, &user, self.privileged_user()?)
        };
        let invitation = self.organizations().admit(request).await?;
        Ok((user, invitation))
    }

    /// Removes a member or cancels their invitation. Owners remove anyone, and members themselves.
    #[boxed::future]
    pub async fn remove_member(&self, org: &Org<Anyone>, name: &str) -> Result<(), ApiError> {
        self.require_self_or(name, org, Audience::Owners)?;
        let (organizations, id) = (self.organizations(), org.owner.id);
        let invited = InvitationFilter::between(id, self.any_user(name).await?.id);
        if let Some(invitation) = organizations.invitation(invited).await? {
            organizations.cancel_invitation(id, invitation.id).await?;
            return Ok(());
        }
        let member = self.member(org, name).await?;
        Ok(organizations
            .remove_member(&org.owner, &member.user)
            .await?)
    }

    /// Makes a membership public or conceals it. An owner may conceal anyone's, but not publish it.
    #[boxed::future]
    pub async fn set_public(
        &self,
        org: &Org<Anyone>,
        name: &str,
        is_public: bool,
    ) -> Result<(), ApiError> {
        let caller = self.privileged_user()?;
        match is_public {
            true => permit_if(caller.is_admin || caller.name.eq_ignore_ascii_case(name))?,
            false => self.require_self_or(name, org, Audience::Owners)?,
        }
        let user = self.member(org, name).await?.user;
        Ok(self
            .organizations()
            .set_public(&org.owner, &user, is_public)
            .await?)
    }
}

//! Adding a member on an owner's request, which may need the user's consent.
//!
//! A user who is made an owner without an invitation is an unconfirmed owner until they add or invite
//! someone themselves. The rule that the last owner must stay does not bind them, so nobody can be
//! trapped in an organisation.

use platform_db::{DbError, Statement, sql};

use crate::accounts::Owner;
use crate::organizations::{
    Change, InvitationFilter, MemberInvitation, OrganizationError, Organizations, Role, Team,
};
use crate::site_policy::SitePolicy;
use crate::{AccountId, User, social};

/// A request to give a user a role or teams in an organisation.
#[derive(Clone, Copy, Debug)]
pub struct Admission<'a> {
    /// The organisation.
    pub organization: &'a Owner,
    /// The user to add.
    pub user: &'a User,
    /// The owner or site administrator who makes the request.
    pub caller: &'a User,
    /// The role. `None` keeps that of a member or an invitee, and gives others the member role.
    pub role: Option<Role>,
    /// The teams to join. "Owners" stands for the owner role.
    pub teams: &'a [Team],
    /// Whether a job mails an invitation to the user.
    pub send_mail: bool,
}

impl Admission<'_> {
    pub(super) fn effective_role(&self) -> Option<Role> {
        let joins_owners = self.teams.iter().any(|team| team.is_owners);
        joins_owners.then_some(Role::Owner).or(self.role)
    }

    /// Returns the statement that records that the caller has acted as an owner.
    pub(super) fn confirm_caller(&self) -> Statement {
        set_unconfirmed(self.organization.id, self.caller.id, false)
    }
}

impl Organizations {
    /// Returns whether the users that `caller` adds must accept an invitation first.
    #[boxed::future]
    pub async fn needs_invitation(&self, caller: &User) -> Result<bool, DbError> {
        Ok(!caller.is_admin && SitePolicy::RequireInvitations.is_on(&self.db).await?)
    }

    /// Fails if the user is a member, or is invited with another role than the request names. Call it
    /// before a request that is meant to add somebody.
    #[boxed::future]
    pub async fn require_newcomer(&self, request: Admission<'_>) -> Result<(), OrganizationError> {
        let (organization, user) = (request.organization.id, request.user);
        if let Some(member) = self.member(organization, user.id).await? {
            return Err(OrganizationError::Exists(format!(
                "{} is already a member, with the role {}: change the role in the list of members",
                user.name,
                member.role.as_str()
            )));
        }
        let invited = InvitationFilter::between(organization, user.id);
        match (self.invitation(invited).await?, request.effective_role()) {
            (Some(invitation), Some(role)) if invitation.role != role => {
                Err(OrganizationError::Exists(format!(
                    "{} is already invited with the role {}: cancel that invitation first",
                    user.name,
                    invitation.role.as_str()
                )))
            }
            _ => Ok(()),
        }
    }

    /// Carries out a request, or invites the user if it needs their consent. Returns that invitation.
    #[boxed::future]
    pub async fn admit(
        &self,
        request: Admission<'_>,
    ) -> Result<Option<MemberInvitation>, OrganizationError> {
        let Admission {
            organization,
            user,
            caller,
            ..
        } = request;
        let present = self
            .member(organization.id, user.id)
            .await?
            .map(|member| member.role);
        if present.is_none() && !caller.is_admin {
            if self.needs_invitation(caller).await? {
                return self.invite(request).await.map(Some);
            }
            let block = social::is_blocked(user.id, caller.id);
            if self.db.fetch_optional::<AccountId>(block).await?.is_some() {
                return Err(OrganizationError::Refused(social::BLOCKED));
            }
        }
        let default = (present.is_none() && request.teams.is_empty()).then_some(Role::Member);
        if let Some(role) = request.effective_role().or(default) {
            let mut change = Change::in_organization(organization.id);
            let event = change.set_role(organization, user, role)?;
            if role == Role::Owner && present != Some(Role::Owner) && !caller.is_admin {
                change
                    .batch
                    .push(set_unconfirmed(organization.id, user.id, true));
            }
            change.commit(&self.db, event).await?;
        }
        for team in request.teams.iter().filter(|team| !team.is_owners) {
            self.add_team_member(organization, team, user).await?;
        }
        self.db.execute(request.confirm_caller()).await?;
        Ok(None)
    }
}

pub(super) fn set_unconfirmed(
    organization: AccountId,
    account: AccountId,
    is_unconfirmed: bool,
) -> Statement {
    let update = "UPDATE organization_members SET is_unconfirmed_owner = $3 \
         WHERE organization_id = $1 AND account_id = $2";
    sql!(update, organization, account, is_unconfirmed)
}

//! Invitations of existing users to an organisation. Those by address are in `accounts`.
//!
//! A user has at most one invitation per organisation, to which further requests add teams. Its id
//! changes with its role, so that nobody accepts a role that they have not seen. It is checked when it
//! is used: it lapses when its inviter loses the right to invite, and after a block.

use platform_db::{DbError, SqlBuilder, Statement, id_type, sql};
use platform_jobs::Job;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;

use super::events;
use crate::audit::Event;
use crate::limits::INVITATION_LIFE;
use crate::organizations::members::apply_role;
use crate::organizations::{
    Admission, Change, OrganizationError, Organizations, Role, Team, is_team, is_user,
};
use crate::{AccountId, Page, Slice, User, social};

const MISSING: OrganizationError = OrganizationError::NotFound("invitation");

/// The invitations `i` that are valid at time `$1`.
const VALID: &str = "SELECT i.id, i.organization_id, o.name AS organization, i.account_id, \
     u.name AS invitee, s.name AS inviter, i.role, i.created, i.expires FROM member_invitations i \
     JOIN users o ON o.id = i.organization_id JOIN users u ON u.id = i.account_id \
     JOIN users s ON s.id = i.inviter_id \
     WHERE i.expires > $1 AND o.is_deleted = 0 AND u.is_deleted = 0 AND s.is_active = 1 \
     AND (s.is_admin = 1 OR EXISTS (SELECT 1 FROM organization_members m \
     WHERE m.organization_id = o.id AND m.account_id = s.id AND m.role = 'owner')) \
     AND NOT EXISTS (SELECT 1 FROM organization_members m \
     WHERE m.organization_id = o.id AND m.account_id = u.id) \
     AND NOT EXISTS (SELECT 1 FROM blocks b WHERE b.account_id = o.id AND b.target_id = u.id) \
     AND NOT EXISTS (SELECT 1 FROM blocks b WHERE b.account_id = u.id AND b.target_id = s.id)";

id_type! {
    /// The id of a [`MemberInvitation`].
    pub struct MemberInvitationId;
}

/// A pending invitation of a user to an organisation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct MemberInvitation {
    /// Its id.
    pub id: MemberInvitationId,
    /// The organisation's id.
    pub organization_id: AccountId,
    /// The organisation's name.
    pub organization: String,
    /// The invited user's id.
    pub account_id: AccountId,
    /// The invited user's name.
    pub invitee: String,
    /// The name of the owner who created or last changed it.
    pub inviter: String,
    /// The role that it offers.
    pub role: Role,
    /// The names of the teams that it offers.
    #[serde(skip)]
    pub teams: Vec<String>,
    /// When it was created.
    pub created: Timestamp,
    /// When it expires.
    pub expires: Timestamp,
}

/// A filter on pending invitations. The default matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct InvitationFilter {
    /// Only the one with this id.
    pub id: Option<MemberInvitationId>,
    /// Only those to this organisation.
    pub organization: Option<AccountId>,
    /// Only those of this user.
    pub invitee: Option<AccountId>,
}

impl InvitationFilter {
    /// Matches the invitations to an organisation.
    pub fn of_organization(id: AccountId) -> Self {
        Self {
            organization: Some(id),
            ..Self::default()
        }
    }

    /// Matches the invitations that a user has received.
    pub fn of_invitee(id: AccountId) -> Self {
        Self {
            invitee: Some(id),
            ..Self::default()
        }
    }

    /// Matches a user's invitation to an organisation.
    pub fn between(organization: AccountId, invitee: AccountId) -> Self {
        Self {
            invitee: Some(invitee),
            ..Self::of_organization(organization)
        }
    }

    /// Narrows the filter to one id.
    #[must_use]
    pub fn with_id(self, id: MemberInvitationId) -> Self {
        Self {
            id: Some(id),
            ..self
        }
    }
}

/// A job that mails an invitation to its invitee, if it is still pending.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InvitationMail {
    /// The invitation.
    pub id: MemberInvitationId,
}

impl Job for InvitationMail {
    const NAME: &'static str = "organization.invitation_mail";
    const IS_OUTBOUND: bool = true;
}

impl Organizations {
    /// Invites a user who is not a member, or extends their pending invitation.
    #[boxed::future]
    pub async fn invite(
        &self,
        request: Admission<'_>,
    ) -> Result<MemberInvitation, OrganizationError> {
        let (organization, account) = (request.organization.id, request.user.id);
        request.user.check_grantable_in(organization)?;
        let filter = InvitationFilter::between(organization, account);
        let (id, now) = (MemberInvitationId(self.db.new_id()), self.db.now());
        let mut change = Change::for_invitation(&request);
        // A lapsed invitation must not pass on its role and teams.
        for delete in forget_invitation(organization, account) {
            let mut delete = SqlBuilder::new(delete);
            delete
                .push(sql!("AND NOT EXISTS"))
                .push_subquery(self.pending(filter).build());
            change.batch.push(delete.build());
        }
        let role = request.effective_role();
        change.batch.push(sql!(
            "INSERT INTO member_invitations (id, organization_id, account_id, inviter_id, role, \
             created, expires) VALUES ($1, $2, $3, $4, $5, $6, $7) \
             ON CONFLICT (organization_id, account_id) DO UPDATE SET inviter_id = $4, expires = $7",
            id,
            organization,
            account,
            request.caller.id,
            role.unwrap_or_default(),
            now,
            now.plus(INVITATION_LIFE),
        ));
        if let Some(role) = role {
            let update = "UPDATE member_invitations SET id = $3, role = $4 \
                 WHERE organization_id = $1 AND account_id = $2 AND role <> $4";
            change
                .batch
                .push(sql!(update, organization, account, id, role));
        }
        change.offer_teams(&request);
        change.batch.push(request.confirm_caller());
        // An invitation that has kept its id is not mailed again.
        if request.send_mail {
            InvitationMail { id }.enqueue(&self.db, &mut change.batch)?;
        }
        let teams = Vec::from_iter(request.teams.iter().map(|team| team.settings.name.as_str()));
        let event = Event::new("member.invite", &request.user.name)
            .owner(organization)
            .detail("organization", &request.organization.name)
            .detail("role", role.map_or("", Role::as_str))
            .detail("teams", teams.join(", "));
        change.commit(&self.db, event).await?;
        self.invitation(filter).await?.ok_or(MISSING)
    }

    /// Lists the pending invitations that match, the newest first.
    #[boxed::future]
    pub async fn invitations(
        &self,
        filter: InvitationFilter,
        slice: Slice,
    ) -> Result<Page<MemberInvitation>, DbError> {
        let query = self
            .pending(filter)
            .push(sql!("ORDER BY i.created DESC, i.id"))
            .build();
        let mut page: Page<MemberInvitation> = self.db.fetch_page(query, slice).await?;
        let teams = "SELECT t.name FROM member_invitation_teams o JOIN teams t ON t.id = o.team_id \
             WHERE o.organization_id = $1 AND o.account_id = $2 ORDER BY t.name_key";
        for it in &mut page.items {
            it.teams = self
                .db
                .fetch_all(sql!(teams, it.organization_id, it.account_id))
                .await?;
        }
        Ok(page)
    }

    /// Finds the newest pending invitation that matches.
    #[boxed::future]
    pub async fn invitation(
        &self,
        filter: InvitationFilter,
    ) -> Result<Option<MemberInvitation>, DbError> {
        let first = Slice {
            limit: 1,
            offset: 0,
        };
        Ok(self.invitations(filter, first).await?.items.pop())
    }

    /// Gives a user the role and the teams of their invitation.
    #[boxed::future]
    pub async fn accept_invitation(
        &self,
        user: &User,
        id: MemberInvitationId,
    ) -> Result<MemberInvitation, OrganizationError> {
        let filter = InvitationFilter::of_invitee(user.id).with_id(id);
        let invitation = self.invitation(filter).await?.ok_or(MISSING)?;
        let organization = self
            .get(invitation.organization_id)
            .await?
            .ok_or(MISSING)?
            .owner;
        let mut change = Change::in_organization(organization.id);
        let is_unchanged = self
            .pending(filter)
            .push(sql!("AND i.role = $1", invitation.role))
            .build();
        change.require(is_unchanged, MISSING);
        events::member_added(organization.id, user.id, invitation.role)
            .add_to(&self.db, &mut change.batch)?;
        let offered = sql!(
            "SELECT team_id FROM member_invitation_teams WHERE organization_id = $1 AND account_id = $2",
            organization.id,
            user.id
        );
        for team in self.db.fetch_all(offered).await? {
            if let Some(team) = self.team(team).await? {
                events::team_membership(&team, user.id, true)
                    .add_to(&self.db, &mut change.batch)?;
            }
        }
        let joined = change.set_role(&organization, user, invitation.role)?;
        change.batch.push(joined.statement(&self.db));
        let join = "INSERT INTO team_members (team_id, account_id) SELECT t.id, o.account_id \
             FROM member_invitation_teams o JOIN teams t ON t.id = o.team_id \
             WHERE o.organization_id = $1 AND o.account_id = $2 \
             ON CONFLICT (team_id, account_id) DO NOTHING";
        change.batch.push(sql!(join, organization.id, user.id));
        change.batch.extend(apply_role(organization.id, user.id));
        change
            .batch
            .extend(forget_invitation(organization.id, user.id));
        change
            .commit(&self.db, invitation.event("member.accept_invitation"))
            .await?;
        Ok(invitation)
    }

    /// Declines an invitation that a user has received.
    #[boxed::future]
    pub async fn decline_invitation(
        &self,
        user: &User,
        id: MemberInvitationId,
    ) -> Result<(), OrganizationError> {
        let filter = InvitationFilter::of_invitee(user.id).with_id(id);
        self.end_invitation(filter, "member.decline_invitation")
            .await
    }

    /// Withdraws an invitation to an organisation.
    #[boxed::future]
    pub async fn cancel_invitation(
        &self,
        organization: AccountId,
        id: MemberInvitationId,
    ) -> Result<(), OrganizationError> {
        let filter = InvitationFilter::of_organization(organization).with_id(id);
        self.end_invitation(filter, "member.cancel_invitation")
            .await
    }

    async fn end_invitation(
        &self,
        filter: InvitationFilter,
        action: &'static str,
    ) -> Result<(), OrganizationError> {
        let invitation = self.invitation(filter).await?.ok_or(MISSING)?;
        let mut change = Change::new();
        change.require(self.pending(filter).build(), MISSING);
        change.batch.extend(forget_invitation(
            invitation.organization_id,
            invitation.account_id,
        ));
        change.commit(&self.db, invitation.event(action)).await
    }

    pub(super) fn pending(&self, filter: InvitationFilter) -> SqlBuilder {
        let mut query = SqlBuilder::new(sql!(VALID, self.db.now()));
        if let Some(id) = filter.id {
            query.push(sql!("AND i.id = $1", id));
        }
        if let Some(organization) = filter.organization {
            query.push(sql!("AND i.organization_id = $1", organization));
        }
        if let Some(invitee) = filter.invitee {
            query.push(sql!("AND i.account_id = $1", invitee));
        }
        query
    }
}

impl MemberInvitation {
    fn event(&self, action: &'static str) -> Event {
        Event::new(action, &self.invitee)
            .owner(self.organization_id)
            .detail("organization", &self.organization)
            .detail("inviter", &self.inviter)
            .detail("role", self.role.as_str())
            .detail("teams", self.teams.join(", "))
    }
}

impl Change {
    /// Starts a change that fails unless the user can be invited.
    fn for_invitation(request: &Admission<'_>) -> Self {
        let (organization, account) = (request.organization.id, request.user.id);
        let mut change = Self::in_organization(organization);
        change.require(is_user(account), OrganizationError::NotFound("user"));
        for (blocker, blocked) in [(organization, account), (account, request.caller.id)] {
            change.forbid(
                social::is_blocked(blocker, blocked),
                OrganizationError::Refused(social::BLOCKED),
            );
        }
        let is_member =
            "SELECT role FROM organization_members WHERE organization_id = $1 AND account_id = $2";
        let refusal = OrganizationError::Refused("the user is already a member");
        change.forbid(sql!(is_member, organization, account), refusal);
        change
    }

    fn offer_teams(&mut self, request: &Admission<'_>) {
        let (organization, account) = (request.organization.id, request.user.id);
        if request.effective_role() == Some(Role::Billing) {
            let [forget_teams, _] = forget_invitation(organization, account);
            self.batch.push(forget_teams);
        }
        for team in request.teams.iter().filter(|team| !team.is_owners) {
            self.require(
                is_team(organization, team.id),
                OrganizationError::NotFound("team"),
            );
            let insert = "INSERT INTO member_invitation_teams (organization_id, account_id, team_id) \
                 VALUES ($1, $2, $3) ON CONFLICT (organization_id, account_id, team_id) DO NOTHING";
            self.batch
                .push(sql!(insert, organization, account, team.id));
        }
        if !request.teams.is_empty() {
            let is_billing = "SELECT id FROM member_invitations \
                 WHERE organization_id = $1 AND account_id = $2 AND role = 'billing'";
            let refusal = "an invitation with the billing role cannot include a team";
            self.forbid(
                sql!(is_billing, organization, account),
                OrganizationError::Refused(refusal),
            );
        }
    }
}

/// Returns the statements that delete the teams of a user's invitation, and then the invitation.
pub(super) fn forget_invitation(organization: AccountId, account: AccountId) -> [Statement; 2] {
    [
        "DELETE FROM member_invitation_teams WHERE organization_id = $1 AND account_id = $2",
        "DELETE FROM member_invitations WHERE organization_id = $1 AND account_id = $2",
    ]
    .map(|text| sql!(text, organization, account))
}

/// Returns the statement that takes a team out of a user's invitation.
pub(super) fn withdraw_team(team: &Team, account: AccountId) -> Statement {
    let demote = "UPDATE member_invitations SET role = 'member' \
         WHERE organization_id = $1 AND account_id = $2 AND role = 'owner'";
    let delete = "DELETE FROM member_invitation_teams \
         WHERE organization_id = $1 AND account_id = $2 AND team_id = $3";
    match team.is_owners {
        true => sql!(demote, team.organization, account),
        false => sql!(delete, team.organization, account, team.id),
    }
}

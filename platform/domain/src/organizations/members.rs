//! Members of organisations and their roles.

use std::collections::HashMap;

use platform_db::{Columns, DbError, Guard, SqlBuilder, Statement, sql, text_enum};

use super::events;
use crate::accounts::{Owner, USER_COLUMNS, read_user};
use crate::audit::Event;
use crate::organizations::admission::set_unconfirmed;
use crate::organizations::invitations::forget_invitation;
use crate::organizations::organization::page_of_accounts;
use crate::organizations::{Change, OrganizationError, Organizations};
use crate::permissions::table::{self, COLLABORATION, TeamRows};
use crate::permissions::{Audience, Rights, visible_accounts};
use crate::{AccountId, Namespace, Page, Slice, User, Viewer, social};

text_enum! {
    /// A user's role in an organisation.
    #[derive(Default)]
    pub enum Role {
        /// Has every right in the organisation.
        Owner = "owner",
        /// Has the base permission and the rights of teams.
        #[default]
        Member = "member",
        /// Sees usage and quotas, and nothing private besides.
        Billing = "billing",
    }
}

impl Role {
    /// Every role.
    pub const ALL: [Self; 3] = [Self::Owner, Self::Member, Self::Billing];

    /// Parses a role's name in any letter case.
    pub fn parse(name: &str) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|role| role.as_str().eq_ignore_ascii_case(name.trim()))
    }
}

/// A user who has a role in an organisation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The user.
    pub user: User,
    /// The role.
    pub role: Role,
    /// Whether people outside the organisation may know of the membership.
    pub is_public: bool,
}

const FROM: &str =
    "FROM organization_members m JOIN users u ON u.id = m.account_id WHERE m.organization_id = $1";

/// The organisations whose only owner is the user `$1`, who has agreed to that role.
const OWNED_ALONE: &str = "SELECT m.organization_id FROM organization_members m \
     WHERE m.account_id = $1 AND m.role = 'owner' AND m.is_unconfirmed_owner = 0 \
     AND NOT EXISTS (SELECT 1 FROM organization_members o \
     WHERE o.organization_id = m.organization_id AND o.role = 'owner' AND o.account_id <> $1)";

fn read_member(row: &mut Columns) -> Result<Member, DbError> {
    Ok(Member {
        user: read_user(row)?,
        role: row.parsed(Role::parse)?,
        is_public: row.boolean()?,
    })
}

impl Organizations {
    /// Lists members by name: all of them for a fellow member, and otherwise the public ones.
    #[boxed::future]
    pub async fn members(
        &self,
        viewer: &Viewer,
        organization: &Namespace,
        slice: Slice,
    ) -> Result<Page<Member>, DbError> {
        let id = organization.owner.id;
        match organization.includes(viewer, Audience::Members) {
            true => self.page_of_members(sql!(FROM, id), slice).await,
            false => self.public_members(viewer, id, slice).await,
        }
    }

    /// Lists by name the public members whose accounts the viewer may see.
    #[boxed::future]
    pub async fn public_members(
        &self,
        viewer: &Viewer,
        organization: AccountId,
        slice: Slice,
    ) -> Result<Page<Member>, DbError> {
        let from = SqlBuilder::new(sql!(FROM, organization))
            .push(sql!("AND m.is_public = 1 AND u.is_active = 1 AND"))
            .push(visible_accounts(viewer))
            .build();
        self.page_of_members(from, slice).await
    }

    /// Reads one membership, public or not.
    #[boxed::future]
    pub async fn member(
        &self,
        organization: AccountId,
        account: AccountId,
    ) -> Result<Option<Member>, DbError> {
        let query =
            format!("SELECT {USER_COLUMNS}, m.role, m.is_public {FROM} AND m.account_id = $2");
        let params = [organization.into(), account.into()];
        let mut rows = self.db.query(&query, params).await?;
        rows.first_mut().map(read_member).transpose()
    }

    /// Reads a user's memberships in a page of organisations.
    #[boxed::future]
    pub async fn memberships_among(
        &self,
        organizations: &[AccountId],
        user: &User,
    ) -> Result<HashMap<AccountId, Member>, DbError> {
        let select = "SELECT organization_id, role, is_public FROM organization_members WHERE account_id = $1";
        let query = SqlBuilder::new(sql!(select, user.id))
            .push_in("AND organization_id", organizations)
            .build();
        let rows: Vec<(AccountId, Role, bool)> = self.db.fetch_all(query).await?;
        let members = rows.into_iter().map(|(organization, role, is_public)| {
            let user = user.clone();
            (
                organization,
                Member {
                    user,
                    role,
                    is_public,
                },
            )
        });
        Ok(members.collect())
    }

    /// Returns the sum of the rights that a user's role and teams give anywhere in an organisation.
    #[boxed::future]
    pub async fn rights_anywhere(
        &self,
        organization: AccountId,
        account: AccountId,
    ) -> Result<Rights, DbError> {
        let query = "SELECT DISTINCT rights FROM access \
             WHERE account_id = $2 AND owner_id = $1 AND source_id + 0 <> $3";
        let query = sql!(query, organization, account, COLLABORATION);
        Ok(self
            .db
            .fetch_all::<Rights>(query)
            .await?
            .into_iter()
            .collect())
    }

    async fn page_of_members(
        &self,
        from: Statement,
        slice: Slice,
    ) -> Result<Page<Member>, DbError> {
        let columns = format!("{USER_COLUMNS}, m.role, m.is_public");
        page_of_accounts(&self.db, &columns, from, slice, read_member).await
    }

    /// Adds a user with a concealed membership, or changes the role. The billing role ends the user's
    /// team memberships and collaborations in the organisation.
    #[boxed::future]
    pub async fn set_role(
        &self,
        organization: &Owner,
        user: &User,
        role: Role,
    ) -> Result<(), OrganizationError> {
        let mut change = Change::in_organization(organization.id);
        events::member_added(organization.id, user.id, role).add_to(&self.db, &mut change.batch)?;
        let event = change.set_role(organization, user, role)?;
        change.commit(&self.db, event).await
    }

    /// Removes a user from an organisation, its teams and the collaborators of its repositories.
    #[boxed::future]
    pub async fn remove_member(
        &self,
        organization: &Owner,
        user: &User,
    ) -> Result<(), OrganizationError> {
        let (id, account) = (organization.id, user.id);
        let mut change = Change::new();
        if user.service_of == Some(id) {
            return Err(OrganizationError::Refused(
                "a service account cannot leave its organisation: delete it in the settings",
            ));
        }
        change.end_ownership(id, account);
        let delete =
            "DELETE FROM organization_members WHERE organization_id = $1 AND account_id = $2";
        change.require(
            sql!(delete, id, account),
            OrganizationError::NotFound("member"),
        );
        change.batch.extend(end_collaborations(id, account));
        change.batch.extend(apply_role(id, account));
        // An unused invitation would let the user join again.
        let revoke = "DELETE FROM invitations WHERE organization_id = $1 AND email_key IN \
             (SELECT email_key FROM users WHERE id = $2 \
             UNION SELECT email_key FROM user_emails WHERE user_id = $2)";
        change.batch.push(sql!(revoke, id, account));
        change.batch.extend(forget_invitation(id, account));
        let role = self
            .member(id, account)
            .await?
            .map_or(Role::Member, |it| it.role);
        events::member_changed("member_removed", id, account, role)
            .add_to(&self.db, &mut change.batch)?;
        let event = member_event("member.remove", organization, user);
        change.commit(&self.db, event).await
    }

    /// Makes a membership public or conceals it.
    #[boxed::future]
    pub async fn set_public(
        &self,
        organization: &Owner,
        user: &User,
        is_public: bool,
    ) -> Result<(), OrganizationError> {
        let update = "UPDATE organization_members SET is_public = $3 \
             WHERE organization_id = $1 AND account_id = $2";
        let mut change = Change::new();
        let update = sql!(update, organization.id, user.id, is_public);
        change.require(update, OrganizationError::NotFound("member"));
        let action = if is_public {
            "member.publicize"
        } else {
            "member.conceal"
        };
        let event = member_event(action, organization, user);
        change.commit(&self.db, event).await
    }
}

impl Change {
    /// Adds the statements of [`Organizations::set_role`], and returns their audit event.
    pub(super) fn set_role(
        &mut self,
        organization: &Owner,
        user: &User,
        role: Role,
    ) -> Result<Event, OrganizationError> {
        let (id, account) = (organization.id, user.id);
        user.check_grantable_in(id)?;
        if user.service_of.is_some() && role != Role::Member {
            return Err(OrganizationError::Refused(
                "a service account can only have the member role",
            ));
        }
        self.require(is_user(account), OrganizationError::NotFound("user"));
        self.forbid(
            social::is_blocked(id, account),
            OrganizationError::Refused(social::BLOCKED),
        );
        if role != Role::Owner {
            self.end_ownership(id, account);
        }
        let update = "UPDATE organization_members SET role = $3 \
             WHERE organization_id = $1 AND account_id = $2";
        self.batch.push(sql!(update, id, account, role));
        self.batch.extend(add_member(id, account, role));
        if role == Role::Billing {
            self.batch.extend(end_collaborations(id, account));
        }
        let event = member_event("member.set_role", organization, user);
        Ok(event.detail("role", role.as_str()))
    }

    /// Refuses if the organisation needs this user as its owner. Call it before the role changes.
    pub(super) fn end_ownership(&mut self, organization: AccountId, account: AccountId) {
        let is_last = format!("{OWNED_ALONE} AND m.organization_id = $2");
        self.forbid(
            sql!(is_last, account, organization),
            OrganizationError::LastOwner,
        );
        self.batch
            .push(set_unconfirmed(organization, account, false));
    }
}

fn member_event(action: &'static str, organization: &Owner, user: &User) -> Event {
    let event = Event::new(action, &user.name).owner(organization.id);
    event.detail("organization", &organization.name)
}

/// Returns a query for the account, if it is a user who is not deleted.
pub(crate) fn is_user(account: AccountId) -> Statement {
    let query = "SELECT id FROM users WHERE id = $1 AND is_organization = 0 AND is_deleted = 0";
    sql!(query, account)
}

/// Returns the statements that add a user to an organisation, if that exists. A user who has a role
/// there already keeps it.
pub(crate) fn add_member(
    organization: AccountId,
    account: AccountId,
    role: Role,
) -> Vec<Statement> {
    let mut statements = vec![insert_member(organization, account, role)];
    statements.extend(apply_role(organization, account));
    statements
}

pub(super) fn insert_member(organization: AccountId, account: AccountId, role: Role) -> Statement {
    let insert = "INSERT INTO organization_members (organization_id, account_id, role, is_public) \
         SELECT id, $2, $3, 0 FROM organizations WHERE id = $1 \
         AND NOT EXISTS (SELECT 1 FROM users s WHERE s.id = $2 AND s.service_of <> $1) \
         ON CONFLICT (organization_id, account_id) DO NOTHING";
    sql!(insert, organization, account, role)
}

/// Returns the statements that make a user's teams and rights agree with the stored role.
pub(super) fn apply_role(organization: AccountId, account: AccountId) -> Vec<Statement> {
    let leave_teams = "DELETE FROM team_members WHERE account_id = $2 AND team_id IN \
         (SELECT t.id FROM teams t WHERE t.organization_id = $1 AND NOT EXISTS \
         (SELECT 1 FROM organization_members m WHERE m.organization_id = $1 AND m.account_id = $2 \
         AND (m.role = 'owner' OR (m.role = 'member' AND t.is_owners = 0))))";
    let join_owners = "INSERT INTO team_members (team_id, account_id) SELECT t.id, m.account_id \
         FROM organization_members m JOIN teams t ON t.organization_id = m.organization_id \
         WHERE m.organization_id = $1 AND m.account_id = $2 AND m.role = 'owner' \
         AND t.is_owners = 1 ON CONFLICT (team_id, account_id) DO NOTHING";
    let mut statements =
        Vec::from([leave_teams, join_owners].map(|text| sql!(text, organization, account)));
    statements.extend(table::sync_roles(organization, Some(account)));
    statements.extend(table::sync_teams(organization, TeamRows::Account(account)));
    statements
}

fn end_collaborations(organization: AccountId, account: AccountId) -> [Statement; 2] {
    let rows = "FROM access WHERE account_id = $2 AND owner_id = $1 AND source_id + 0 = $3";
    [
        format!("DELETE FROM collaborators WHERE account_id = $2 AND repository_id IN (SELECT repository_id {rows})"),
        format!("DELETE {rows}"),
    ]
    .map(|text| sql!(text, organization, account, COLLABORATION))
}

/// Returns a guard that a user is not the only owner of any organisation.
pub(crate) fn owns_none_alone(account: AccountId) -> Statement {
    sql!(format!("{OWNED_ALONE} LIMIT 1"), account).guarded(Guard::Rows(0))
}

/// Returns the statements that remove a deleted user or organisation from the tables of this module.
/// Rows that name an organisation's repositories go when those are purged.
pub(crate) fn forget_account(account: AccountId) -> impl Iterator<Item = Statement> {
    let statements = [
        "DELETE FROM access WHERE account_id = $1",
        "DELETE FROM collaborators WHERE account_id = $1",
        "DELETE FROM team_members WHERE account_id = $1",
        "DELETE FROM organization_members WHERE account_id = $1",
        "DELETE FROM member_invitation_teams WHERE account_id = $1 OR organization_id = $1",
        "DELETE FROM member_invitations WHERE account_id = $1 OR organization_id = $1 OR inviter_id = $1",
        "DELETE FROM repository_transfers WHERE recipient_id = $1",
        "DELETE FROM repository_redirects WHERE owner_id = $1",
        "DELETE FROM access WHERE repository_id = 0 AND owner_id = $1",
        "DELETE FROM team_members WHERE team_id IN (SELECT id FROM teams WHERE organization_id = $1)",
        "DELETE FROM team_ancestors WHERE team_id IN (SELECT id FROM teams WHERE organization_id = $1)",
        "DELETE FROM teams WHERE organization_id = $1",
        "DELETE FROM name_history WHERE scope_id = $1",
        "DELETE FROM organization_members WHERE organization_id = $1",
        "DELETE FROM organizations WHERE id = $1",
        "DELETE FROM two_factor_requirements WHERE owner_id = $1",
        "DELETE FROM allow_lists WHERE organization_id = $1",
        "DELETE FROM custom_properties WHERE owner_id = $1",
        // `delete_orphaned_service_accounts` removes the rest of them.
        "DELETE FROM tokens WHERE user_id IN (SELECT id FROM users WHERE service_of = $1)",
        "UPDATE users SET is_active = 0 WHERE service_of = $1",
        "UPDATE users SET is_organization = 0, description = '', website = '', location = '' \
         WHERE id = $1",
    ];
    statements.into_iter().map(move |text| sql!(text, account))
}

//! Filtered lists of the members of organisations and teams, and of a user's memberships.

use platform_db::{Columns, DbError, SqlBuilder, sql};

use crate::accounts::{OWNER_COLUMNS, Owner, read_owner};
use crate::organizations::{InvitationFilter, Organizations, Role, page_of_accounts};
use crate::{AccountId, Page, Slice, TeamId};

/// A user's role in an organisation, held or offered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The organisation.
    pub organization: Owner,
    /// The role.
    pub role: Role,
    /// Whether the user has yet to accept an invitation.
    pub is_pending: bool,
}

fn read_membership(row: &mut Columns) -> Result<Membership, DbError> {
    Ok(Membership {
        organization: read_owner(row)?,
        role: row.parsed(Role::parse)?,
        is_pending: row.boolean()?,
    })
}

impl Organizations {
    /// Lists by name the members who have one of some roles, concealed or not.
    #[boxed::future]
    pub async fn members_with_roles(
        &self,
        organization: AccountId,
        roles: &[Role],
        only_without_two_factor: bool,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let from = "FROM organization_members m JOIN users u ON u.id = m.account_id \
             WHERE m.organization_id = $1";
        let mut from = SqlBuilder::new(sql!(from, organization));
        from.push_in("AND m.role", roles);
        if only_without_two_factor {
            from.push(sql!(
                "AND NOT EXISTS (SELECT 1 FROM two_factor f WHERE f.user_id = u.id)"
            ));
        }
        page_of_accounts(&self.db, OWNER_COLUMNS, from.build(), slice, read_owner).await
    }

    /// Lists by name the members of a team and of its descendants, or only one of them.
    #[boxed::future]
    pub async fn team_tree_members(
        &self,
        team: TeamId,
        only: Option<AccountId>,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let from = "FROM users u WHERE u.id IN (SELECT m.account_id FROM team_ancestors t \
             JOIN team_members m ON m.team_id = t.team_id WHERE t.ancestor_id = $1)";
        let mut from = SqlBuilder::new(sql!(from, team));
        if let Some(account) = only {
            from.push(sql!("AND u.id = $1", account));
        }
        page_of_accounts(&self.db, OWNER_COLUMNS, from.build(), slice, read_owner).await
    }

    /// Lists a user's memberships and pending invitations by the organisation's name.
    #[boxed::future]
    pub async fn memberships(
        &self,
        account: AccountId,
        organization: Option<AccountId>,
        is_pending: Option<bool>,
        slice: Slice,
    ) -> Result<Page<Membership>, DbError> {
        let from = "FROM (SELECT organization_id, role, 0 AS is_pending FROM organization_members \
             WHERE account_id = $1 UNION ALL SELECT organization_id, role, 1 FROM";
        let mut from = SqlBuilder::new(sql!(from, account));
        from.push_subquery(self.pending(InvitationFilter::of_invitee(account)).build())
            .push(sql!(
                "AS p) AS k CROSS JOIN users u WHERE u.id = k.organization_id"
            ));
        if let Some(organization) = organization {
            from.push(sql!("AND u.id = $1", organization));
        }
        if let Some(is_pending) = is_pending {
            from.push(sql!("AND k.is_pending = $1", is_pending));
        }
        let columns = format!("{OWNER_COLUMNS}, k.role, k.is_pending");
        page_of_accounts(&self.db, &columns, from.build(), slice, read_membership).await
    }
}

//! Organisations, their members and their teams.
//!
//! An organisation is a row of `users` that is never active, so no release lets it sign in. Every
//! change is one batch whose guards hold the invariants, also against concurrent changes:
//!
//! * An organisation has an owner, unless the last one never agreed to the role (`admission`).
//! * The members of the team "Owners" are the members with the owner role.
//! * Every member of a team is an owner or a member of its organisation.
//! * Teams form trees of bounded depth; `team_ancestors` holds each team and its ancestors.
//! * The `access` table agrees with roles, teams and collaborators.
//!
//! Not here: permission checks. Callers decide with [`permissions`](crate::permissions) first.

mod admission;
mod change;
mod error;
pub(crate) mod events;
mod invitations;
#[cfg(test)]
mod limit_tests;
mod members;
mod memberships;
mod namespaces;
mod organization;
mod service_accounts;
mod settings;
mod team;
mod team_grants;
mod team_roles;
mod team_tree;
#[cfg(test)]
mod tests;

use platform_db::Db;

pub use admission::Admission;
pub(crate) use change::Change;
pub use error::OrganizationError;
pub use invitations::{InvitationFilter, InvitationMail, MemberInvitation, MemberInvitationId};
pub use members::{Member, Role};
pub(crate) use members::{add_member, forget_account, is_user, owns_none_alone};
pub use memberships::Membership;
pub(crate) use organization::page_of_accounts;
pub use organization::{Organization, OrganizationFilter};
pub(crate) use service_accounts::is_no_service_account;
pub use service_accounts::{ServiceAccount, ServiceAccountEdit};
pub use settings::{NewOrganization, OrganizationEdit};
pub use team::{Team, TeamFilter, TeamSettings, team_rights};
pub(crate) use team_grants::{grant_repository, is_team};
pub use team_roles::TeamRoles;

use crate::Accounts;

/// The organisations. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Organizations {
    pub(crate) db: Db,
    accounts: Accounts,
}

impl Organizations {
    pub(crate) fn new(db: Db, accounts: Accounts) -> Self {
        Self { db, accounts }
    }
}

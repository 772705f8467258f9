//! The rights that a provider's groups give: teams, their organisations, and site administration.
//!
//! A right is recorded before it is given and forgotten after it is revoked, so a crash cannot leave
//! one that nothing would revoke. Rights that someone gave by hand are never touched.

use std::collections::BTreeSet;
use std::fmt::Display;

use domain::accounts::{AccountEdit, EditAccountError, Owner};
use domain::organizations::{OrganizationError, Role, TeamFilter};
use domain::{AccountId, Slice, TeamId, User, Viewer};
use frontend_core::AppState;
use platform_db::{DbError, sql};
use serde::Deserialize;

use crate::identity::Identity;
use crate::provider::Provider;

/// A row of `sso_grants`. In their order, an organisation comes before its teams.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
struct Grant {
    organization_id: i64,
    team_id: i64,
}

const ADMINISTRATION: Grant = Grant {
    organization_id: 0,
    team_id: 0,
};

/// The condition for the rows of one account and provider.
const KEY: &str = "account_id = $1 AND provider = $2";

impl Grant {
    fn with_organization(self) -> [Self; 2] {
        [Self { team_id: 0, ..self }, self]
    }
}

/// Gives a user the rights of their groups, and revokes those of former groups. Changes nothing
/// while the groups are unknown.
pub(crate) async fn apply(
    state: &AppState,
    provider: &Provider,
    identity: &Identity,
    user: &User,
) -> Result<(), DbError> {
    let config = &provider.config;
    if let Some(reason) = identity.missing_groups(config) {
        let (provider, user) = (&provider.name, &user.name);
        tracing::warn!(provider, user, reason, "the user's groups are unknown");
        return Ok(());
    }
    let mut wanted = BTreeSet::new();
    if config.admin_groups.iter().any(|it| identity.is_in(it)) {
        wanted.insert(ADMINISTRATION);
    }
    let (mut others, mut is_team_missing) = (BTreeSet::new(), false);
    for (group, names) in &config.teams {
        if !identity.is_in(group) {
            others.extend(names);
            continue;
        }
        for name in names {
            match find_team(state, name).await? {
                Some(team) => wanted.extend(team.with_organization()),
                None => {
                    tracing::warn!(provider = provider.name, team = name, "no such team");
                    is_team_missing = true;
                }
            }
        }
    }
    let provider = &provider.name;
    let grants = Grants {
        state,
        provider,
        user,
    };
    // The missing team may have been renamed, so keep the teams that no other group names.
    if is_team_missing {
        let mut kept = grants.recorded().await?;
        for name in others {
            let other = find_team(state, name).await?;
            kept.retain(|grant| Some(*grant) != other);
        }
        kept.retain(|grant| grant.team_id != 0);
        wanted.extend(kept.into_iter().flat_map(Grant::with_organization));
    }
    grants.set(&wanted).await
}

/// Revokes every right that a provider's groups gave to a user.
pub(crate) async fn revoke_all(
    state: &AppState,
    provider: &str,
    user: &User,
) -> Result<(), DbError> {
    Grants {
        state,
        provider,
        user,
    }
    .set(&BTreeSet::new())
    .await
}

/// Returns whether a user has a right that a provider's groups gave.
pub(crate) async fn has_any(
    state: &AppState,
    provider: &str,
    user: &User,
) -> Result<bool, DbError> {
    let grants = Grants {
        state,
        provider,
        user,
    };
    Ok(!grants.recorded().await?.is_empty())
}

/// Returns whether there is a team of the name `organisation/team`.
pub(crate) async fn team_exists(state: &AppState, name: &str) -> Result<bool, DbError> {
    Ok(find_team(state, name).await?.is_some())
}

async fn find_team(state: &AppState, name: &str) -> Result<Option<Grant>, DbError> {
    let organizations = &state.forge.organizations;
    let (organization, team) = name.split_once('/').unwrap_or_default();
    let found = organizations.namespace_even_hidden(&Viewer::Anonymous, organization);
    let Some(id) = found.await?.map(|namespace| namespace.owner.id) else {
        return Ok(None);
    };
    let team = organizations.team_by_name(id, team).await?;
    Ok(team.map(|team| Grant {
        organization_id: id.0,
        team_id: team.id.0,
    }))
}

struct Grants<'a> {
    state: &'a AppState,
    provider: &'a str,
    user: &'a User,
}

impl Grants<'_> {
    async fn recorded(&self) -> Result<BTreeSet<Grant>, DbError> {
        let query = format!("SELECT organization_id, team_id FROM sso_grants WHERE {KEY}");
        let query = sql!(query, self.user.id, self.provider);
        let rows: Vec<Grant> = self.state.forge.db.fetch_all(query).await?;
        Ok(rows.into_iter().collect())
    }

    async fn set(&self, wanted: &BTreeSet<Grant>) -> Result<(), DbError> {
        let (db, account) = (&self.state.forge.db, self.user.id);
        let recorded = self.recorded().await?;
        let row = |text: String, grant: &Grant| {
            let (organization, team) = (grant.organization_id, grant.team_id);
            vec![sql!(text, account, self.provider, organization, team)]
        };
        for grant in wanted {
            if !self.holds(*grant).await? {
                let insert = "INSERT INTO sso_grants (account_id, provider, organization_id, team_id) \
                     VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
                db.execute(row(insert.to_owned(), grant)).await?;
                Box::pin(self.change(*grant, true)).await?;
            }
        }
        for grant in recorded.iter().rev() {
            if !wanted.contains(grant) && Box::pin(self.change(*grant, false)).await? {
                let delete = format!(
                    "DELETE FROM sso_grants WHERE {KEY} AND organization_id = $3 AND team_id = $4"
                );
                db.execute(row(delete, grant)).await?;
            }
        }
        Ok(())
    }

    async fn holds(&self, grant: Grant) -> Result<bool, DbError> {
        let (organizations, user) = (&self.state.forge.organizations, self.user);
        match (grant.organization_id, grant.team_id) {
            (0, _) => Ok(user.is_admin),
            (id, 0) => Ok(organizations
                .member(AccountId(id), user.id)
                .await?
                .is_some()),
            (_, id) => organizations.team_has_member(TeamId(id), user.id).await,
        }
    }

    /// Gives or revokes a right. Returns false if a rule forbids that, such as for the last owner.
    async fn change(&self, grant: Grant, gives: bool) -> Result<bool, DbError> {
        if grant == ADMINISTRATION {
            let edit = AccountEdit {
                is_admin: Some(gives),
                ..AccountEdit::default()
            };
            return match self.state.forge.accounts.edit(self.user, edit).await {
                Ok(_) => Ok(true),
                Err(EditAccountError::Db(error)) => Err(error),
                Err(error) => Ok(self.report(error)),
            };
        }
        match self.change_membership(grant, gives).await {
            Ok(()) | Err(OrganizationError::NotFound(_)) => Ok(true),
            Err(OrganizationError::Db(error)) => Err(error),
            Err(error) => Ok(self.report(error)),
        }
    }

    async fn change_membership(&self, grant: Grant, gives: bool) -> Result<(), OrganizationError> {
        let (organizations, user) = (&self.state.forge.organizations, self.user);
        let id = AccountId(grant.organization_id);
        let found = organizations.get(id).await?;
        let owner = found
            .ok_or(OrganizationError::NotFound("organization"))?
            .owner;
        if grant.team_id == 0 {
            // Joining a team joins its organisation.
            return if gives {
                Ok(())
            } else {
                self.leave(&owner).await
            };
        }
        let team = organizations.team(TeamId(grant.team_id)).await?;
        let team = team.ok_or(OrganizationError::NotFound("team"))?;
        match gives {
            true => organizations.add_team_member(&owner, &team, user).await,
            false => organizations.remove_team_member(&owner, &team, user).await,
        }
    }

    /// Leaves an organisation, unless someone has given the user a team or a role in it.
    async fn leave(&self, organization: &Owner) -> Result<(), OrganizationError> {
        let (organizations, user) = (&self.state.forge.organizations, self.user);
        let filter = TeamFilter {
            organization: Some(organization.id),
            member: Some(user.id),
            ..TeamFilter::default()
        };
        let first = Slice {
            limit: 1,
            offset: 0,
        };
        let has_team = organizations.teams(&filter, first).await?.total > 0;
        let member = organizations.member(organization.id, user.id).await?;
        match !has_team && member.is_some_and(|member| member.role == Role::Member) {
            true => organizations.remove_member(organization, user).await,
            false => Ok(()),
        }
    }

    fn report(&self, error: impl Display) -> bool {
        let (provider, user) = (self.provider, &self.user.name);
        tracing::warn!(provider, user, %error, "cannot apply a group");
        false
    }
}

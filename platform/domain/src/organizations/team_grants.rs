//! Adding and removing a team's members and repositories.

use platform_db::{Statement, sql};

use super::events;
use crate::accounts::Owner;
use crate::audit::Event;
use crate::organizations::invitations::withdraw_team;
use crate::organizations::members::{apply_role, insert_member};
use crate::organizations::team_tree::team_event;
use crate::organizations::{Change, OrganizationError, Organizations, Role, Team, is_user};
use crate::permissions::table::{TeamRows, sync_teams};
use crate::repositories::is_unmoved;
use crate::{AccountId, Repository, RepositoryKey, TeamId, User, social};

impl Organizations {
    /// Adds a user to a team, and if necessary to the organisation. Joining "Owners" gives the owner
    /// role.
    #[boxed::future]
    pub async fn add_team_member(
        &self,
        organization: &Owner,
        team: &Team,
        user: &User,
    ) -> Result<(), OrganizationError> {
        if team.is_owners {
            return self.set_role(organization, user, Role::Owner).await;
        }
        let (id, account) = (organization.id, user.id);
        let mut change = Change::new();
        change.require_team(id, team.id);
        user.check_grantable_in(id)?;
        change.require(is_user(account), OrganizationError::NotFound("user"));
        change.forbid(
            social::is_blocked(id, account),
            OrganizationError::Refused(social::BLOCKED),
        );
        let is_billing = "SELECT account_id FROM organization_members \
             WHERE organization_id = $1 AND account_id = $2 AND role = 'billing'";
        let refusal = "a user with the billing role cannot join a team: change the role first";
        change.forbid(
            sql!(is_billing, id, account),
            OrganizationError::Refused(refusal),
        );
        let join = "INSERT INTO team_members (team_id, account_id) VALUES ($1, $2) \
             ON CONFLICT (team_id, account_id) DO NOTHING";
        events::member_added(id, account, Role::Member).add_to(&self.db, &mut change.batch)?;
        events::team_membership(team, account, true).add_to(&self.db, &mut change.batch)?;
        change.batch.push(insert_member(id, account, Role::Member));
        change.batch.push(sql!(join, team.id, account));
        change.batch.extend(apply_role(id, account));
        let event = team_event("team.add_member", organization, &team.settings.name);
        change
            .commit(&self.db, event.detail("user", &user.name))
            .await
    }

    /// Removes a user from a team; the user stays in the organisation. Leaving "Owners" gives the
    /// member role.
    #[boxed::future]
    pub async fn remove_team_member(
        &self,
        organization: &Owner,
        team: &Team,
        user: &User,
    ) -> Result<(), OrganizationError> {
        let (id, account) = (organization.id, user.id);
        let mut change = Change::new();
        change.require_team(id, team.id);
        events::team_membership(team, account, false).add_to(&self.db, &mut change.batch)?;
        let leave = "DELETE FROM team_members WHERE team_id = $1 AND account_id = $2";
        change.batch.push(sql!(leave, team.id, account));
        change.batch.push(withdraw_team(team, account));
        if team.is_owners {
            change.end_ownership(id, account);
            let demote = "UPDATE organization_members SET role = 'member' \
                 WHERE organization_id = $1 AND account_id = $2 AND role = 'owner'";
            change.batch.push(sql!(demote, id, account));
        }
        change.batch.extend(apply_role(id, account));
        let event = team_event("team.remove_member", organization, &team.settings.name);
        change
            .commit(&self.db, event.detail("user", &user.name))
            .await
    }

    /// Gives a team one repository of its organisation. No effect if the team has it.
    #[boxed::future]
    pub async fn add_team_repository(
        &self,
        team: &Team,
        repository: &Repository,
    ) -> Result<(), OrganizationError> {
        let (owner, key) = (repository.owner.id, repository.key);
        let mut change = Change::new();
        change.require_team(owner, team.id);
        change.require(
            is_unmoved(repository),
            OrganizationError::NotFound("repository"),
        );
        events::team_grant(team, repository, true).add_to(&self.db, &mut change.batch)?;
        change.batch.extend(grant_repository(owner, team.id, key));
        let event = Event::for_repository("team.add_repository", repository);
        change
            .commit(&self.db, event.detail("team", &team.settings.name))
            .await
    }

    /// Takes a chosen repository from a team. No effect if the team does not have it.
    #[boxed::future]
    pub async fn remove_team_repository(
        &self,
        team: &Team,
        repository: &Repository,
    ) -> Result<(), OrganizationError> {
        let (owner, key) = (repository.owner.id, repository.key);
        let mut change = Change::new();
        change.require_team(owner, team.id);
        let has_all = sql!(
            "SELECT id FROM teams WHERE id = $1 AND all_repositories = 1",
            team.id
        );
        let refusal = "this team has all repositories: change its settings to choose single ones";
        change.forbid(has_all, OrganizationError::Refused(refusal));
        events::team_grant(team, repository, false).add_to(&self.db, &mut change.batch)?;
        let delete = "DELETE FROM team_repositories WHERE team_id = $1 AND repository_id = $2";
        change.batch.push(sql!(delete, team.id, key));
        change
            .batch
            .extend(sync_teams(owner, TeamRows::Repository(team.id, key)));
        let event = Event::for_repository("team.remove_repository", repository);
        change
            .commit(&self.db, event.detail("team", &team.settings.name))
            .await
    }
}

impl Change {
    pub(super) fn require_team(&mut self, organization: AccountId, team: TeamId) {
        self.require(
            is_team(organization, team),
            OrganizationError::NotFound("team"),
        );
    }
}

/// Returns a query for the team, if it belongs to the organisation.
pub(crate) fn is_team(organization: AccountId, team: TeamId) -> Statement {
    let query = "SELECT id FROM teams WHERE id = $1 AND organization_id = $2";
    sql!(query, team, organization)
}

/// Returns the statements that give a team one repository, unless it has all of them.
pub(crate) fn grant_repository(
    organization: AccountId,
    team: TeamId,
    repository: RepositoryKey,
) -> Vec<Statement> {
    let insert = "INSERT INTO team_repositories (team_id, repository_id) SELECT id, $2 FROM teams \
         WHERE id = $1 AND all_repositories = 0 ON CONFLICT (team_id, repository_id) DO NOTHING";
    let mut statements = vec![sql!(insert, team, repository)];
    statements.extend(sync_teams(
        organization,
        TeamRows::Repository(team, repository),
    ));
    statements
}

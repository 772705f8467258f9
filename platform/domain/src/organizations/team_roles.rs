//! The roles of teams on single repositories, and the maintainers of teams.

use std::collections::HashMap;

use platform_db::{SqlBuilder, sql};

use super::team_tree::team_event;
use super::{Change, OrganizationError, Organizations, Team, page_of_accounts};
use crate::accounts::Owner;
use crate::accounts::{OWNER_COLUMNS, read_owner};
use crate::audit::Event;
use crate::permissions::table::{TeamRows, sync_teams};
use crate::permissions::{RepositoryRole, Rights};
use crate::repositories::is_unmoved;
use crate::{AccountId, DbError, Page, Repository, RepositoryKey, Slice, TeamId, User};

/// The grants that have a role of their own.
#[derive(Clone, Debug)]
pub struct TeamRoles(HashMap<(TeamId, RepositoryKey), Rights>);

impl TeamRoles {
    /// Returns the role of a grant, unless it follows the team's permission.
    pub fn own(&self, team: &Team, repository: RepositoryKey) -> Option<RepositoryRole> {
        self.0.get(&(team.id, repository))?.role()
    }

    /// Returns the rights of a team on a repository that it has.
    pub fn rights(&self, team: &Team, repository: RepositoryKey) -> Rights {
        self.own(team, repository)
            .map_or(team.settings.rights, RepositoryRole::rights)
    }
}

impl Organizations {
    /// Loads the roles of one team, or of all, on a page of repositories.
    #[boxed::future]
    pub async fn team_roles(
        &self,
        team: Option<TeamId>,
        repositories: &[RepositoryKey],
    ) -> Result<TeamRoles, DbError> {
        let mut query = SqlBuilder::new(sql!(
            "SELECT team_id, repository_id, rights FROM team_repositories WHERE rights IS NOT NULL"
        ));
        if let Some(team) = team {
            query.push(sql!("AND team_id = $1", team));
        }
        let rows: Vec<(TeamId, RepositoryKey, Rights)> = self
            .db
            .fetch_all(query.push_in("AND repository_id", repositories).build())
            .await?;
        Ok(TeamRoles(
            rows.into_iter().map(|it| ((it.0, it.1), it.2)).collect(),
        ))
    }

    /// Gives a team a repository with a role, or with `None` with the team's permission.
    #[boxed::future]
    pub async fn set_team_role(
        &self,
        team: &Team,
        repository: &Repository,
        role: Option<RepositoryRole>,
    ) -> Result<(), OrganizationError> {
        let (owner, key, mut change) = (repository.owner.id, repository.key, Change::new());
        change.require_team(owner, team.id);
        change.require(
            is_unmoved(repository),
            OrganizationError::NotFound("repository"),
        );
        super::events::team_grant(team, repository, true)
            .add_to(&self.db, &mut change.batch)
            .await?;
        let upsert = "INSERT INTO team_repositories (team_id, repository_id, rights) \
             SELECT id, $2, CAST($3 AS BIGINT) FROM teams WHERE id = $1 AND all_repositories = 0 \
             ON CONFLICT (team_id, repository_id) DO UPDATE SET rights = excluded.rights";
        let upsert = sql!(upsert, team.id, key, role.map(RepositoryRole::rights));
        let refusal = "this team has one permission on all repositories: change its settings to choose single ones";
        match role {
            Some(_) => change.require(upsert, OrganizationError::Refused(refusal)),
            None => _ = change.batch.push(upsert),
        }
        change.batch.push(super::team_floor::update_floor(team.id));
        change
            .batch
            .extend(sync_teams(owner, TeamRows::Repository(team.id, key)));
        let event = Event::for_repository("team.add_repository", repository)
            .detail("team", &team.settings.name);
        change
            .commit(
                &self.db,
                event.detail("role", role.map_or("default", RepositoryRole::as_str)),
            )
            .await
    }

    /// Returns those of the accounts that maintain a team.
    #[boxed::future]
    pub async fn maintainers_among(
        &self,
        team: TeamId,
        accounts: &[AccountId],
    ) -> Result<Vec<AccountId>, DbError> {
        let select = sql!(
            "SELECT account_id FROM team_members WHERE team_id = $1 AND is_maintainer = 1",
            team
        );
        self.db
            .fetch_all(
                SqlBuilder::new(select)
                    .push_in("AND account_id", accounts)
                    .build(),
            )
            .await
    }

    /// Lists a team's maintainers, or its other members together with those of its child teams.
    #[boxed::future]
    pub async fn team_members_by_role(
        &self,
        team: TeamId,
        are_maintainers: bool,
        slice: Slice,
    ) -> Result<Page<Owner>, DbError> {
        let from = "FROM users u WHERE u.id IN (SELECT m.account_id FROM team_ancestors t \
             JOIN team_members m ON m.team_id = t.team_id WHERE t.ancestor_id = $1) AND $2 = \
             (SELECT count(*) FROM team_members o WHERE o.team_id = $1 AND o.account_id = u.id AND o.is_maintainer = 1)";
        page_of_accounts(
            &self.db,
            OWNER_COLUMNS,
            sql!(from, team, are_maintainers),
            slice,
            read_owner,
        )
        .await
    }

    /// Decides whether a member of a team manages its members.
    #[boxed::future]
    pub async fn set_maintainer(
        &self,
        organization: &Owner,
        team: &Team,
        user: &User,
        is_maintainer: bool,
    ) -> Result<(), OrganizationError> {
        if self
            .maintainers_among(team.id, &[user.id])
            .await?
            .contains(&user.id)
            == is_maintainer
        {
            return Ok(());
        }
        let mut change = Change::new();
        change.require_team(organization.id, team.id);
        let update =
            "UPDATE team_members SET is_maintainer = $3 WHERE team_id = $1 AND account_id = $2";
        change.require(
            sql!(update, team.id, user.id, is_maintainer),
            OrganizationError::NotFound("member"),
        );
        let event = team_event("team.set_maintainer", organization, &team.settings.name);
        change
            .commit(
                &self.db,
                event
                    .detail("user", &user.name)
                    .detail("maintainer", is_maintainer),
            )
            .await
    }
}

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

/// The most repositories that a refusal names.
const NAMED_REPOSITORIES: u32 = 10;

/// Returns the rights of a role and of all lower ones.
fn included_in(role: RepositoryRole) -> Rights {
    let roles = RepositoryRole::ALL.into_iter().filter(|it| *it <= role);
    roles.map(RepositoryRole::rights).collect()
}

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

    /// Like [`Self::set_team_role`], but fails if the team already has the repository.
    #[boxed::future]
    pub async fn add_team_role(
        &self,
        team: &Team,
        repository: &Repository,
        role: Option<RepositoryRole>,
    ) -> Result<(), OrganizationError> {
        let present = self.team_roles(Some(team.id), &[repository.key]).await?;
        let rights = present.rights(team, repository.key);
        let exists = OrganizationError::Exists(format!(
            "the team {} already has {} with the role {}: change the role in the list",
            team.settings.name,
            repository.name,
            rights.role().map_or("of its units", RepositoryRole::as_str)
        ));
        let has_it = "SELECT team_id FROM team_repositories WHERE team_id = $1 AND repository_id = $2 \
             UNION SELECT id FROM teams WHERE id = $1 AND all_repositories = 1";
        let mut change = Change::new();
        change.forbid(sql!(has_it, team.id, repository.key), exists);
        self.write_team_role(change, team, repository, role).await
    }

    /// Gives a team a repository with a role, or with `None` with the team's permission.
    #[boxed::future]
    pub async fn set_team_role(
        &self,
        team: &Team,
        repository: &Repository,
        role: Option<RepositoryRole>,
    ) -> Result<(), OrganizationError> {
        self.write_team_role(Change::new(), team, repository, role)
            .await
    }

    /// Refuses to give a team `rights` on all repositories while it has a lower role on one of them,
    /// because rights add up and so would raise that role.
    pub(super) async fn forbid_lower_roles(
        &self,
        change: &mut Change,
        team: TeamId,
        rights: Rights,
    ) -> Result<(), DbError> {
        let lower = RepositoryRole::ALL
            .into_iter()
            .filter(|role| !included_in(*role).contains(rights));
        let select = "SELECT r.name FROM team_repositories g JOIN repositories r ON r.id = g.repository_id \
             WHERE g.team_id = $1";
        let query = SqlBuilder::new(sql!(select, team))
            .push_in("AND g.rights", lower.map(RepositoryRole::rights))
            .push(sql!("ORDER BY r.name_key LIMIT $1", NAMED_REPOSITORIES))
            .build();
        let names: Vec<String> = self.db.fetch_all(query.clone()).await?;
        let refusal = match names.is_empty() {
            true => OrganizationError::Changed,
            false => OrganizationError::LowerRoles(names.join(", ")),
        };
        change.forbid(query, refusal);
        Ok(())
    }

    async fn write_team_role(
        &self,
        mut change: Change,
        team: &Team,
        repository: &Repository,
        role: Option<RepositoryRole>,
    ) -> Result<(), OrganizationError> {
        let (owner, key) = (repository.owner.id, repository.key);
        change.require_team(owner, team.id);
        change.require(
            is_unmoved(repository),
            OrganizationError::NotFound("repository"),
        );
        super::events::team_grant(team, repository, true).add_to(&self.db, &mut change.batch)?;
        if let Some(role) = role {
            let has_more = format!(
                "SELECT id FROM teams WHERE id = $1 AND all_repositories = 1 AND ({} | $2) <> $2",
                super::team_rights("teams")
            );
            let refusal = "this team has a higher permission on all repositories: lower that, or choose single repositories";
            change.forbid(
                sql!(has_more, team.id, included_in(role)),
                OrganizationError::Refused(refusal),
            );
        }
        let update =
            "UPDATE team_repositories SET rights = $3 WHERE team_id = $1 AND repository_id = $2";
        let insert = "INSERT INTO team_repositories (team_id, repository_id, rights) \
             SELECT id, $2, CAST($3 AS BIGINT) FROM teams \
             WHERE id = $1 AND (all_repositories = 0 OR CAST($3 AS BIGINT) IS NOT NULL) \
             ON CONFLICT (team_id, repository_id) DO NOTHING";
        let rights = role.map(RepositoryRole::rights);
        change
            .batch
            .extend([update, insert].map(|text| sql!(text, team.id, key, rights)));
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

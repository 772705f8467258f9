//! The users and teams that review an environment.

use std::collections::BTreeSet;

use ci_engine::{EnvironmentRules, Error, Result};
use domain::organizations::Team;
use domain::permissions::AccessLevel;
use domain::{AccountId, Action, TeamId, Unit, User, Viewer};
use platform_db::{ReadPoint, SqlBuilder, sql};

use crate::limits::REVIEWERS;
use crate::scope::ScopeSettings;

/// A user or a team, as REST and forms name them.
pub enum Reviewer<'a> {
    /// A user by id.
    UserId(i64),
    /// A user by name.
    UserName(&'a str),
    /// A team by id.
    TeamId(i64),
    /// A team by name.
    TeamName(&'a str),
}

/// The ids and names of the reviewers that still exist.
pub struct Names {
    /// The users.
    pub users: Vec<(i64, String)>,
    /// The teams.
    pub teams: Vec<(i64, String)>,
}

impl ScopeSettings {
    /// Replaces the reviewers of `rules`. Each must be able to read the repository's runs.
    #[boxed::future]
    pub async fn set_reviewers(
        &self,
        rules: &mut EnvironmentRules,
        reviewers: &[Reviewer<'_>],
    ) -> Result<()> {
        if reviewers.len() > REVIEWERS {
            return Err(Error::Invalid(format!(
                "an environment has at most {REVIEWERS} reviewers"
            )));
        }
        let (accounts, organizations) = (&self.forge().accounts, &self.forge().organizations);
        let (mut users, mut teams, owner) = (
            BTreeSet::new(),
            BTreeSet::new(),
            self.repository()?.owner.id,
        );
        for reviewer in reviewers {
            let (user, team, label) = match *reviewer {
                Reviewer::UserId(id) => (
                    accounts
                        .by_id(AccountId(id), ReadPoint::Linearizable)
                        .await?,
                    None,
                    format!("user {id}"),
                ),
                Reviewer::UserName(name) => (
                    accounts.by_name(name).await?,
                    None,
                    format!("user “{name:.100}”"),
                ),
                Reviewer::TeamId(id) => (
                    None,
                    organizations.team(TeamId(id)).await?,
                    format!("team {id}"),
                ),
                Reviewer::TeamName(name) => (
                    None,
                    organizations.team_by_name(owner, name).await?,
                    format!("team “{name:.100}”"),
                ),
            };
            match (user, team) {
                (Some(user), _) if self.user_reads(&user).await? => users.insert(user.id),
                (_, Some(team)) if self.team_reads(&team).await? => teams.insert(team.id),
                _ => {
                    return Err(Error::Invalid(format!(
                        "there is no {label} that can read this repository's runs"
                    )));
                }
            };
        }
        (rules.users, rules.teams) = (Vec::from_iter(users), Vec::from_iter(teams));
        Ok(())
    }

    async fn user_reads(&self, user: &User) -> Result<bool> {
        let viewer = Viewer::with_password(user.clone());
        let repository = self
            .forge()
            .repositories
            .by_key_as(&viewer, self.repository()?.key)
            .await?;
        Ok(!user.is_organization
            && repository.is_some_and(|it| it.allows(&viewer, Action::Read, Unit::Actions)))
    }

    /// Returns whether a team of the owner, or one of its ancestors, grants reading the runs.
    async fn team_reads(&self, team: &Team) -> Result<bool> {
        let (organizations, repository) = (&self.forge().organizations, self.repository()?);
        let mut next = Some(team.clone()).filter(|team| team.organization == repository.owner.id);
        while let Some(team) = next {
            let roles = organizations
                .team_roles(Some(team.id), &[repository.key])
                .await?;
            let reads =
                roles.rights(&team, repository.key).level_on(Unit::Actions) >= AccessLevel::Read;
            if repository.is_public()
                || (reads
                    && organizations
                        .team_has_repository(&team, repository.key)
                        .await?)
            {
                return Ok(true);
            }
            next = match team.settings.parent {
                Some(parent) => organizations.team(parent).await?,
                None => None,
            };
        }
        Ok(false)
    }

    /// Looks up the reviewers. Deleted ones, and teams of a former owner, are left out.
    #[boxed::future]
    pub async fn reviewer_names(&self, rules: &EnvironmentRules) -> Result<Names> {
        let (db, mut names) = (
            &self.engine.db,
            Names {
                users: Vec::new(),
                teams: Vec::new(),
            },
        );
        if rules.has_reviewers() {
            let users = sql!("SELECT id, name FROM users WHERE is_deleted = 0");
            let users = SqlBuilder::new(users)
                .push_in("AND id", rules.users.iter().copied())
                .push(sql!("ORDER BY name_key"))
                .build();
            let teams = sql!(
                "SELECT id, name FROM teams WHERE organization_id = $1",
                self.repository()?.owner.id
            );
            let teams = SqlBuilder::new(teams)
                .push_in("AND id", rules.teams.iter().copied())
                .push(sql!("ORDER BY name_key"))
                .build();
            (names.users, names.teams) = (db.fetch_all(users).await?, db.fetch_all(teams).await?);
        }
        Ok(names)
    }
}

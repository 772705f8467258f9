//! Reading and listing teams.

use platform_db::{DbError, SqlBuilder, Statement, sql};
use serde::Deserialize;

use crate::Viewer;
use crate::accounts::{USER_COLUMNS, is_plain, read_user};
use crate::organizations::Organizations;
use crate::organizations::organization::page_of_accounts;
use crate::permissions::Rights;
use crate::permissions::visible_teams;
use crate::search::contains;
use crate::{AccountId, Page, RepositoryKey, Slice, TeamId, User};

/// A team of an organisation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(from = "TeamRow")]
pub struct Team {
    /// Its id.
    pub id: TeamId,
    /// Its organisation.
    pub organization: AccountId,
    /// Whether it is the team "Owners", whose members are those with the owner role.
    pub is_owners: bool,
    /// Its settings.
    pub settings: TeamSettings,
    /// The number of its own members.
    pub member_count: u64,
    /// The number of its chosen repositories.
    pub repository_count: u64,
}

/// The settings of a team.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TeamSettings {
    /// Its name: letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// Its description; may be empty.
    pub description: String,
    /// The team whose access its members inherit.
    pub parent: Option<TeamId>,
    /// Its rights on its repositories. The packages unit also applies to all packages of the
    /// organisation.
    pub rights: Rights,
    /// Whether it has every repository of the organisation, present and future.
    pub all_repositories: bool,
    /// Whether its members may create repositories.
    pub can_create_repositories: bool,
    /// The name that people see; if empty, `name`.
    pub display_name: String,
    /// Whether only its members and the owners see it.
    pub is_secret: bool,
}

impl TeamSettings {
    /// Returns the name that people see.
    pub fn title(&self) -> &str {
        if self.display_name.is_empty() {
            &self.name
        } else {
            &self.display_name
        }
    }

    /// Renames the team. A text such as "Platform Team" becomes the display name of `platform-team`.
    pub fn set_title(&mut self, title: &str) {
        let is_foreign = |it: char| !it.is_ascii_alphanumeric() && !"-_.".contains(it);
        let title = title.trim();
        if title == self.title() {
            return;
        }
        let words = title
            .split(|it| is_foreign(it) || it == '-')
            .filter(|it| !it.is_empty());
        (self.name, self.display_name) = match title.contains(is_foreign) {
            true => (
                Vec::from_iter(words).join("-").to_ascii_lowercase(),
                title.to_owned(),
            ),
            false => (title.to_owned(), String::new()),
        };
    }

    /// Returns the rights of its members throughout the organisation.
    pub(super) fn organization_rights(&self) -> Rights {
        self.rights.only_if(self.all_repositories)
            | self.rights.on_packages()
            | Rights::CREATE_REPOSITORIES.only_if(self.can_create_repositories)
    }
}

#[derive(Deserialize)]
struct TeamRow {
    id: TeamId,
    organization_id: AccountId,
    parent_id: Option<TeamId>,
    name: String,
    description: String,
    is_owners: bool,
    all_repositories: bool,
    repository_rights: Rights,
    organization_rights: Rights,
    member_count: u64,
    repository_count: u64,
    display_name: String,
    is_secret: bool,
}

impl From<TeamRow> for Team {
    fn from(row: TeamRow) -> Self {
        Self {
            id: row.id,
            organization: row.organization_id,
            is_owners: row.is_owners,
            settings: TeamSettings {
                name: row.name,
                display_name: row.display_name,
                is_secret: row.is_secret,
                description: row.description,
                parent: row.parent_id,
                rights: row.repository_rights,
                all_repositories: row.all_repositories,
                can_create_repositories: (row.organization_rights)
                    .contains(Rights::CREATE_REPOSITORIES),
            },
            member_count: row.member_count,
            repository_count: row.repository_count,
        }
    }
}

/// A filter on teams.
#[derive(Clone, Copy, Debug, Default)]
pub struct TeamFilter<'a> {
    /// Only those of this organisation.
    pub organization: Option<AccountId>,
    /// Only those to which this user belongs directly.
    pub member: Option<AccountId>,
    /// Only those that have this repository or all repositories. Combine it with `organization`.
    pub repository: Option<RepositoryKey>,
    /// Text in the name.
    pub text: &'a str,
    /// Whether the text may also be in the description.
    pub in_description: bool,
    /// Only the teams that this member of the organisation sees.
    pub viewer: Option<&'a Viewer>,
}

const COLUMNS_AND_TABLE: &str = "t.id, t.organization_id, t.parent_id, t.name, t.description, \
     t.display_name, t.is_secret, t.is_owners, t.all_repositories, t.organization_rights, \
     (SELECT count(*) FROM team_members m WHERE m.team_id = t.id) AS member_count, \
     (SELECT count(*) FROM team_repositories g JOIN repositories r ON r.id = g.repository_id \
     WHERE g.team_id = t.id AND r.state || '' = 'active') AS repository_count FROM teams t WHERE";

/// Returns the expression for the own permission of the team with this alias. It is `repository_rights`,
/// except in a row that repeats that column in `floor_rights`.
pub fn team_rights(team: &str) -> String {
    format!(
        "(CASE WHEN {team}.floor_rights = {team}.repository_rights THEN {team}.default_rights ELSE {team}.repository_rights END)"
    )
}

fn select(condition: Statement) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT {} AS repository_rights, {COLUMNS_AND_TABLE}",
        team_rights("t")
    )));
    query.push(condition);
    query
}

impl Organizations {
    /// Finds a team by id.
    #[boxed::future]
    pub async fn team(&self, id: TeamId) -> Result<Option<Team>, DbError> {
        let query = select(sql!("t.id = $1", id)).build();
        self.db.fetch_optional(query).await
    }

    /// Finds those of some teams that exist.
    #[boxed::future]
    pub async fn teams_by_ids(&self, ids: &[TeamId]) -> Result<Vec<Team>, DbError> {
        let mut teams = Vec::new();
        for ids in ids.chunks(500) {
            let query = select(sql!("")).push_in("t.id", ids).build();
            teams.extend(self.db.fetch_all::<Team>(query).await?);
        }
        Ok(teams)
    }

    /// Finds a team by name, in any case.
    #[boxed::future]
    pub async fn team_by_name(
        &self,
        organization: AccountId,
        name: &str,
    ) -> Result<Option<Team>, DbError> {
        if !is_plain(name) {
            return Ok(None);
        }
        let condition = "t.organization_id = $1 AND t.name_key = $2";
        let query = select(sql!(condition, organization, name.to_ascii_lowercase()));
        self.db.fetch_optional(query.build()).await
    }

    /// Like [`team`](Self::team), without a team that is secret to the viewer. The caller checks the membership.
    #[boxed::future]
    pub async fn team_as(&self, viewer: &Viewer, id: TeamId) -> Result<Option<Team>, DbError> {
        let query = select(sql!("t.id = $1 AND", id))
            .push(visible_teams(viewer))
            .build();
        self.db.fetch_optional(query).await
    }

    /// Like [`team_by_name`](Self::team_by_name), without a team that is secret to the viewer.
    #[boxed::future]
    pub async fn team_by_name_as(
        &self,
        viewer: &Viewer,
        organization: AccountId,
        name: &str,
    ) -> Result<Option<Team>, DbError> {
        match self.team_by_name(organization, name).await? {
            Some(team) if team.settings.is_secret => self.team_as(viewer, team.id).await,
            found => Ok(found),
        }
    }

    /// Lists the matching teams by name, "Owners" first.
    #[boxed::future]
    pub async fn teams(
        &self,
        filter: &TeamFilter<'_>,
        slice: Slice,
    ) -> Result<Page<Team>, DbError> {
        let mut query = select(sql!("1 = 1"));
        if let Some(organization) = filter.organization {
            query.push(sql!("AND t.organization_id = $1", organization));
        }
        if let Some(viewer) = filter.viewer {
            query.push(sql!("AND")).push(visible_teams(viewer));
        }
        if let Some(member) = filter.member {
            let teams = "AND t.id IN (SELECT team_id FROM team_members WHERE account_id = $1)";
            query.push(sql!(teams, member));
        }
        if let Some(repository) = filter.repository {
            let teams = "AND (t.all_repositories = 1 \
                 OR t.id IN (SELECT team_id FROM team_repositories WHERE repository_id = $1))";
            query.push(sql!(teams, repository));
        }
        if !filter.text.is_empty() {
            query
                .push(sql!("AND ("))
                .push(contains("t.name_key", filter.text))
                .push(sql!("OR"))
                .push(contains("t.display_name", filter.text));
            if filter.in_description {
                query
                    .push(sql!("OR"))
                    .push(contains("t.description", filter.text));
            }
            query.push(sql!(")"));
        }
        query.push(sql!("ORDER BY t.is_owners DESC, t.name_key, t.id"));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Lists a team's own members by name.
    #[boxed::future]
    pub async fn team_members(&self, team: TeamId, slice: Slice) -> Result<Page<User>, DbError> {
        let from = "FROM team_members m JOIN users u ON u.id = m.account_id WHERE m.team_id = $1";
        page_of_accounts(&self.db, USER_COLUMNS, sql!(from, team), slice, read_user).await
    }

    /// Returns whether a user belongs to the team directly.
    #[boxed::future]
    pub async fn team_has_member(&self, team: TeamId, account: AccountId) -> Result<bool, DbError> {
        let query = "SELECT team_id FROM team_members WHERE team_id = $1 AND account_id = $2";
        let found: Option<TeamId> = self.db.fetch_optional(sql!(query, team, account)).await?;
        Ok(found.is_some())
    }

    /// Returns whether a team has a repository of its organisation, without regard to its ancestors.
    #[boxed::future]
    pub async fn team_has_repository(
        &self,
        team: &Team,
        repository: RepositoryKey,
    ) -> Result<bool, DbError> {
        let query =
            "SELECT team_id FROM team_repositories WHERE team_id = $1 AND repository_id = $2";
        let found: Option<TeamId> = self
            .db
            .fetch_optional(sql!(query, team.id, repository))
            .await?;
        Ok(team.settings.all_repositories || found.is_some())
    }
}

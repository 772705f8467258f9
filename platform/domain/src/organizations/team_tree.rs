//! Creating, changing, moving and deleting teams.

use platform_db::ShortId;
use platform_db::{Db, SqlBuilder, Statement, sql};

use super::events::team_changed;
use crate::accounts::Owner;
use crate::audit::Event;
use crate::limits::{ORGANIZATION_TEXT, TEAM_DEPTH, TEAM_NAME, TEAMS_PER_ORGANIZATION};
use crate::name_history;
use crate::organizations::error::{check, is_line};
use crate::organizations::{Change, OrganizationError, Organizations, Team, TeamSettings};
use crate::permissions::RepositoryRole;
use crate::permissions::table::{TeamRows, sync_teams};
use crate::permissions::{Rights, Unit};
use crate::repositories::is_unmoved;
use crate::{AccountId, Repository, TeamId};

/// Names that are addresses of pages or routes beside those of teams.
const RESERVED_NAMES: [&str; 2] = ["new", "search"];

const OWNERS_ARE_FIXED: OrganizationError = OrganizationError::Refused(
    "the team Owners stands for the owner role: it cannot be deleted, and only its description \
     can change",
);

impl TeamSettings {
    fn validate(&self) -> Result<(), OrganizationError> {
        let name = &self.name;
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let is_name = name.len() <= TEAM_NAME
            && name.bytes().all(is_allowed)
            && name.bytes().any(|byte| byte.is_ascii_alphanumeric());
        let rule = "a team name has 1 to 255 of the letters a-z and A-Z, digits, '-', '_' and '.'";
        check(is_name, "name", rule)?;
        let is_reserved = RESERVED_NAMES.contains(&name.to_ascii_lowercase().as_str());
        check(
            !is_reserved,
            "name",
            "this team name is reserved; choose another",
        )?;
        check(
            is_line(&self.display_name, TEAM_NAME),
            "display_name",
            "a display name is one line of at most 255 characters",
        )?;
        let rule = "a description is one line of at most 255 characters";
        check(
            is_line(&self.description, ORGANIZATION_TEXT),
            "description",
            rule,
        )
    }

    fn validate_rights(&self) -> Result<(), OrganizationError> {
        let is_level = Rights::from_iter(RepositoryRole::ALL.map(RepositoryRole::rights))
            .contains(self.rights);
        check(
            is_level,
            "permission",
            "a team's permission is read, write or admin",
        )
    }

    fn event(&self, action: &'static str, organization: &Owner) -> Event {
        let level =
            |unit: Unit| format!("{}:{}", unit.as_str(), self.rights.level_on(unit).as_str());
        team_event(action, organization, &self.name)
            .detail("units", Unit::ALL.map(level).join(" "))
            .detail(
                "role",
                self.rights.role().map_or("none", RepositoryRole::as_str),
            )
            .detail("secret", self.is_secret)
            .detail("all_repositories", self.all_repositories)
            .detail("can_create_repositories", self.can_create_repositories)
            .detail("parent", self.parent.map_or(0, |parent| parent.0))
    }
}

pub(super) fn team_event(action: &'static str, organization: &Owner, team: &str) -> Event {
    Event::new(action, format!("{}/{team}", organization.name)).owner(organization.id)
}

impl Organizations {
    /// Creates a team without members or chosen repositories.
    #[boxed::future]
    pub async fn create_team(
        &self,
        organization: &Owner,
        settings: TeamSettings,
    ) -> Result<Team, OrganizationError> {
        self.create_team_with(organization, settings, &[]).await
    }

    /// Creates a team with access to at most 100 of the organisation's repositories, all or nothing.
    #[boxed::future]
    pub async fn create_team_with(
        &self,
        organization: &Owner,
        settings: TeamSettings,
        repositories: &[Repository],
    ) -> Result<Team, OrganizationError> {
        settings.validate()?;
        settings.validate_rights()?;
        let id = TeamId(self.db.new_short_id(ShortId::Team, "teams").await?);
        let mut change = Change::in_organization(organization.id);
        let surplus = "SELECT id FROM teams WHERE organization_id = $1 LIMIT 1 OFFSET $2";
        let surplus = sql!(surplus, organization.id, TEAMS_PER_ORGANIZATION - 1);
        change.forbid(surplus, OrganizationError::TooManyTeams);
        let [team, ancestor] = insert(id, organization.id, &settings);
        change.guard(
            team,
            OrganizationError::TeamNameTaken(settings.name.clone()),
        );
        change.batch.push(ancestor);
        change.batch.push(name_history::record(
            &self.db,
            Some(organization.id),
            id.0,
            &settings.name,
        ));
        change.set_parent(organization.id, id, settings.parent);
        for repository in repositories {
            change.require(
                is_unmoved(repository),
                OrganizationError::NotFound("repository"),
            );
            let event = Event::for_repository("team.add_repository", repository);
            change
                .batch
                .push(event.detail("team", &settings.name).statement(&self.db));
        }
        let keys = Vec::from_iter(repositories.iter().map(|it| it.key.0));
        if !keys.is_empty() && !settings.all_repositories {
            // The team has no members yet, so nobody's access changes.
            let grant = "INSERT INTO team_repositories (team_id, repository_id) \
                 SELECT $1, id FROM repositories WHERE owner_id + 0 = $2";
            change.batch.push(
                SqlBuilder::new(sql!(grant, id, organization.id))
                    .push_in("AND id", keys)
                    .build(),
            );
        }
        change.forbid_nested_secret(id);
        team_changed("created", organization.id, id, &settings)
            .add_to(&self.db, &mut change.batch)?;
        let event = settings.event("team.create", organization);
        change.commit(&self.db, event).await?;
        Ok(Team {
            id,
            organization: organization.id,
            is_owners: false,
            settings,
            member_count: 0,
            repository_count: 0,
        })
    }

    /// Replaces a team's settings, unless its rights have changed since it was read. A team that gets
    /// all repositories keeps its chosen ones and its roles on them.
    #[boxed::future]
    pub async fn edit_team(
        &self,
        organization: &Owner,
        team: &Team,
        settings: TeamSettings,
    ) -> Result<Team, OrganizationError> {
        validate_edit(team, &settings)?;
        let (id, old) = (team.id, &team.settings);
        let mut change = Change::new();
        let is_unchanged = sql!(
            format!(
                "SELECT id FROM teams WHERE id = $1 AND organization_id = $2 AND all_repositories = $3 \
             AND {} = $4 AND organization_rights = $5",
                super::team_rights("teams")
            ),
            id,
            organization.id,
            old.all_repositories,
            old.rights,
            old.organization_rights(),
        );
        change.require(is_unchanged, OrganizationError::Changed);
        change
            .batch
            .extend(record_rename(&self.db, team, &settings.name));
        let update = sql!(
            "UPDATE teams SET name = $2, name_key = $3, description = $4, all_repositories = $5, \
             floor_rights = NULL, repository_rights = $6, organization_rights = $7, display_name = $8, is_secret = $9 WHERE id = $1",
            id,
            settings.name,
            settings.name.to_ascii_lowercase(),
            settings.description,
            settings.all_repositories,
            settings.rights,
            settings.organization_rights(),
            settings.display_name,
            settings.is_secret,
        );
        change.guard(
            update,
            OrganizationError::TeamNameTaken(settings.name.clone()),
        );
        if settings.all_repositories && !team.is_owners {
            self.forbid_lower_roles(&mut change, id, settings.rights)
                .await?;
        }
        let grants =
            |it: &TeamSettings| (it.rights, it.all_repositories, it.can_create_repositories);
        if settings.parent != old.parent {
            change.set_parent(organization.id, id, settings.parent);
            change
                .batch
                .extend(sync_teams(organization.id, TeamRows::Members(id)));
        } else if grants(&settings) != grants(old) {
            change
                .batch
                .extend(sync_teams(organization.id, TeamRows::Team(id)));
        }
        change.forbid_nested_secret(id);
        team_changed("edited", organization.id, id, &settings)
            .changed("name", old.title(), settings.title())
            .changed("description", &old.description, &settings.description)
            .add_to(&self.db, &mut change.batch)?;
        let event = settings.event("team.edit", organization);
        change.commit(&self.db, event).await?;
        self.team(id)
            .await?
            .ok_or(OrganizationError::NotFound("team"))
    }

    /// Deletes a team that has no child teams. Its members stay in the organisation.
    #[boxed::future]
    pub async fn delete_team(
        &self,
        organization: &Owner,
        team: &Team,
    ) -> Result<(), OrganizationError> {
        if team.is_owners {
            return Err(OWNERS_ARE_FIXED);
        }
        let mut change = Change::new();
        change.batch.push(name_history::keep_team(team.id));
        let delete = "DELETE FROM teams WHERE id = $1 AND organization_id = $2";
        let delete = sql!(delete, team.id, organization.id);
        change.require(delete, OrganizationError::NotFound("team"));
        let children = sql!("SELECT id FROM teams WHERE parent_id = $1 LIMIT 1", team.id);
        let refusal = "this team has child teams: move or delete them first";
        change.forbid(children, OrganizationError::Refused(refusal));
        let of_team = |text: &str| sql!(text, team.id);
        let batch = &mut change.batch;
        batch.push(of_team(
            "DELETE FROM team_ancestors WHERE team_id = $1 AND distance > 0",
        ));
        batch.extend(sync_teams(organization.id, TeamRows::Members(team.id)));
        batch.extend(
            [
                "DELETE FROM team_ancestors WHERE team_id = $1",
                "DELETE FROM team_members WHERE team_id = $1",
                "DELETE FROM team_repositories WHERE team_id = $1",
            ]
            .map(of_team),
        );
        team_changed("deleted", organization.id, team.id, &team.settings)
            .add_to(&self.db, &mut change.batch)?;
        let event = team_event("team.delete", organization, &team.settings.name);
        change.commit(&self.db, event).await
    }
}

impl Change {
    /// Refuses a secret team in a tree, whose other members would learn of it.
    fn forbid_nested_secret(&mut self, team: TeamId) {
        let nested = "SELECT t.id FROM teams t JOIN teams p ON p.id = t.parent_id \
             WHERE (t.id = $1 OR t.parent_id = $1) AND t.is_secret + p.is_secret > 0 LIMIT 1";
        let (field, rule) = (
            "parent",
            "a secret team can have neither a parent nor child teams",
        );
        self.forbid(
            sql!(nested, team),
            OrganizationError::Invalid { field, rule },
        );
    }

    /// Moves a team with its descendants below another team, or to the top. The guards run in the
    /// batch, so two concurrent moves cannot form a cycle either.
    fn set_parent(&mut self, organization: AccountId, team: TeamId, parent: Option<TeamId>) {
        const SUBTREE: &str = "(SELECT s.team_id FROM team_ancestors s WHERE s.ancestor_id = $1)";
        let update = sql!(
            "UPDATE teams SET parent_id = $2 WHERE id = $1",
            team,
            parent
        );
        let detach = format!(
            "DELETE FROM team_ancestors WHERE team_id IN {SUBTREE} AND ancestor_id NOT IN {SUBTREE}"
        );
        self.batch.extend([update, sql!(detach, team)]);
        let Some(parent) = parent else {
            return;
        };
        let exists =
            "SELECT id FROM teams WHERE id = $1 AND organization_id = $2 AND is_owners = 0";
        let unknown = OrganizationError::Invalid {
            field: "parent",
            rule: "the parent must be a team of the same organisation, and not Owners",
        };
        self.require(sql!(exists, parent, organization), unknown);
        let is_below = "SELECT team_id FROM team_ancestors WHERE team_id = $1 AND ancestor_id = $2";
        self.forbid(sql!(is_below, parent, team), OrganizationError::Cycle);
        self.batch.push(sql!(
            "INSERT INTO team_ancestors (team_id, ancestor_id, distance) \
             SELECT s.team_id, p.ancestor_id, s.distance + p.distance + 1 \
             FROM team_ancestors s CROSS JOIN team_ancestors p \
             WHERE s.ancestor_id = $1 AND p.team_id = $2",
            team,
            parent
        ));
        let too_deep = format!(
            "SELECT team_id FROM team_ancestors WHERE team_id IN {SUBTREE} AND distance >= $2 LIMIT 1"
        );
        self.forbid(sql!(too_deep, team, TEAM_DEPTH), OrganizationError::TooDeep);
    }
}

/// Returns the statements that add a team's old and new name to the history, if they differ.
fn record_rename(db: &Db, team: &Team, name: &str) -> Vec<Statement> {
    if name.eq_ignore_ascii_case(&team.settings.name) {
        return Vec::new();
    }
    let new = name_history::record(db, Some(team.organization), team.id.0, name);
    vec![name_history::keep_team(team.id), new]
}

/// Returns the statements that create the team "Owners" of a new organisation.
pub(super) fn insert_owners_team(id: TeamId, organization: AccountId) -> [Statement; 2] {
    let settings = TeamSettings {
        name: "Owners".to_owned(),
        rights: Rights::ALL,
        all_repositories: true,
        can_create_repositories: true,
        ..TeamSettings::default()
    };
    insert(id, organization, &settings)
}

/// Returns the statements that create a team without a parent.
fn insert(id: TeamId, organization: AccountId, settings: &TeamSettings) -> [Statement; 2] {
    [
        sql!(
            "INSERT INTO teams (id, organization_id, name, name_key, description, is_owners, \
             all_repositories, repository_rights, organization_rights, display_name, is_secret) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)",
            id,
            organization,
            settings.name,
            settings.name.to_ascii_lowercase(),
            settings.description,
            settings.rights.contains(Rights::OWN),
            settings.all_repositories,
            settings.rights,
            settings.organization_rights(),
            settings.display_name,
            settings.is_secret,
        ),
        sql!(
            "INSERT INTO team_ancestors (team_id, ancestor_id, distance) VALUES ($1, $1, 0)",
            id
        ),
    ]
}

fn validate_edit(team: &Team, settings: &TeamSettings) -> Result<(), OrganizationError> {
    settings.validate()?;
    if !team.is_owners {
        return settings.validate_rights();
    }
    let allowed = TeamSettings {
        description: settings.description.clone(),
        ..team.settings.clone()
    };
    (*settings == allowed).then_some(()).ok_or(OWNERS_ARE_FIXED)
}

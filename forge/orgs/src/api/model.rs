//! The JSON models of organisations and teams.

use std::collections::{BTreeMap, HashMap};

use domain::permissions::AccessLevel;
use domain::{AccountId, Unit, organizations};
use frontend_core::api::ApiError;
use frontend_core::api::user::avatar_url;
use frontend_core::request::BaseUrl;
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::extract::Api;

/// An organization.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Organization {
    id: i64,
    name: String,
    /// The same as `name`.
    username: String,
    full_name: String,
    email: String,
    avatar_url: String,
    description: String,
    website: String,
    location: String,
    /// `public`, `limited` or `private`.
    visibility: &'static str,
    repo_admin_change_team_access: bool,
    /// The level of every member on every repository. Gitea has no such field.
    base_permission: &'static str,
    /// Whether every member may create repositories. Gitea has no such field.
    members_can_create_repositories: bool,
}

impl Organization {
    pub(super) fn of(organization: organizations::Organization, base: &BaseUrl) -> Self {
        let owner = organization.owner;
        Self {
            id: owner.id.0,
            avatar_url: avatar_url(&owner, base),
            username: owner.name.clone(),
            name: owner.name,
            full_name: owner.full_name,
            email: organization.email,
            description: owner.description,
            website: owner.website,
            location: owner.location,
            visibility: owner.visibility.as_str(),
            repo_admin_change_team_access: organization.admins_change_teams,
            base_permission: organization.base_level.as_str(),
            members_can_create_repositories: organization.members_create_repositories,
        }
    }
}

/// A team.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(super) struct Team {
    id: i64,
    name: String,
    description: String,
    organization: Organization,
    includes_all_repositories: bool,
    /// The highest level on any unit: `none`, `read`, `write`, `admin` or `owner`.
    permission: &'static str,
    /// The units that the team may at least read.
    units: Vec<String>,
    units_map: BTreeMap<String, String>,
    can_create_org_repo: bool,
    /// Always `limited`: every member of the organization sees the team.
    visibility: &'static str,
    /// The id of the team whose access this one inherits. Gitea has no such field.
    parent: Option<i64>,
}

/// Returns Gitea's name of a unit.
pub(super) fn unit_key(unit: Unit) -> String {
    format!("repo.{}", unit.as_str())
}

impl Team {
    fn of(team: organizations::Team, organization: Organization) -> Self {
        let settings = team.settings;
        let levels = Unit::ALL.map(|unit| (unit, settings.rights.level_on(unit)));
        let held = levels
            .into_iter()
            .filter(|(_, level)| *level > AccessLevel::None);
        let units_map: BTreeMap<_, _> = held
            .map(|(unit, level)| (unit_key(unit), level.as_str().to_owned()))
            .collect();
        Self {
            id: team.id.0,
            name: settings.name,
            description: settings.description,
            organization,
            includes_all_repositories: settings.all_repositories,
            permission: settings.rights.level().as_str(),
            units: units_map.keys().cloned().collect(),
            units_map,
            can_create_org_repo: settings.can_create_repositories,
            visibility: "limited",
            parent: settings.parent.map(|parent| parent.0),
        }
    }
}

impl Api {
    pub(super) async fn organization_model(&self, id: AccountId) -> Result<Organization, ApiError> {
        let found = self.organizations().get(id).await?;
        Ok(Organization::of(
            found.ok_or_else(ApiError::not_found)?,
            &self.base,
        ))
    }

    pub(super) async fn team_model(&self, team: organizations::Team) -> Result<Team, ApiError> {
        let organization = self.organization_model(team.organization).await?;
        Ok(Team::of(team, organization))
    }

    pub(super) async fn team_models(
        &self,
        teams: Vec<organizations::Team>,
    ) -> Result<Vec<Team>, ApiError> {
        let ids = Vec::from_iter(teams.iter().map(|team| team.organization));
        let found = self.organizations().get_all(&ids).await?.into_iter();
        let known: HashMap<_, _> = found
            .map(|it| (it.owner.id, Organization::of(it, &self.base)))
            .collect();
        let models = teams.into_iter().filter_map(|team| {
            let organization = known.get(&team.organization)?.clone();
            Some(Team::of(team, organization))
        });
        Ok(models.collect())
    }
}

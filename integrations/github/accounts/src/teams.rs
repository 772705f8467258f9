//! Creating, changing, deleting and listing teams.

use std::slice::from_ref;

use axum::extract::Path;
use domain::accounts::Owner;
use domain::limits::TEAMS_PER_ORGANIZATION;
use domain::organizations::{Team, TeamFilter, TeamSettings};
use domain::permissions::{AccessLevel, Rights};
use domain::{Namespace, RepositoryKey, Slice, TeamId};
use frontend_core::permission::{AnyUnit, Members, Org, Owners, Read, Repo};
use github_core::{
    Body, Context, Error, Paging, Patch, Result, Routes, Time, Unsupported, created, models,
    no_content, ok,
};
use serde::{Deserialize, Serialize};

use crate::organizations::Organization;
use crate::shared::{Permission, caller, require_value};

/// The most repositories that a new team can be given at once.
const MAX_INITIAL_REPOSITORIES: usize = 100;
const MAX_INITIAL_MAINTAINERS: usize = 100;

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/orgs/{org}/teams", list)
        .post("/orgs/{org}/teams", create)
        .get("/orgs/{org}/teams/{team_slug}", show)
        .patch("/orgs/{org}/teams/{team_slug}", update)
        .delete("/orgs/{org}/teams/{team_slug}", delete)
        .get("/orgs/{org}/teams/{team_slug}/teams", list_children)
        .get("/repos/{owner}/{repo}/teams", list_of_repository)
        .get("/user/teams", list_own)
}

#[derive(Deserialize)]
pub(crate) struct TeamPath {
    team_slug: String,
}

impl TeamPath {
    pub(crate) async fn find(&self, cx: &Context, org: &Namespace) -> Result<Team> {
        let organizations = &cx.state.forge.organizations;
        let found = organizations.team_by_name_as(&cx.viewer, org.owner.id, &self.team_slug);
        found.await?.ok_or_else(Error::not_found)
    }
}

/// A team with its organisation. A team stores no times, so both are the organisation's creation.
#[derive(Serialize)]
struct FullTeam {
    #[serde(flatten)]
    team: models::Team,
    members_count: u64,
    repos_count: u64,
    created_at: Time,
    updated_at: Time,
    organization: Organization,
}

impl FullTeam {
    async fn load(cx: &Context, team: &Team) -> Result<Self> {
        let mut all = Self::load_all(cx, from_ref(team)).await?;
        all.pop().ok_or_else(Error::not_found)
    }

    async fn load_all(cx: &Context, teams: &[Team]) -> Result<Vec<Self>> {
        let ids = Vec::from_iter(teams.iter().map(|team| team.organization));
        let organizations = Organization::load_all(cx, &ids).await?;
        let teams = teams
            .iter()
            .filter_map(|team| Some((team, organizations.get(&team.organization)?)));
        let teams = Vec::from_iter(teams);
        let owned = Vec::from_iter(teams.iter().map(|(team, it)| (*team, &it.owner)));
        let models = models::Team::load_with_owners(cx, &owned).await?;
        let full = models
            .into_iter()
            .zip(teams)
            .map(|(model, (team, organization))| Self {
                team: model,
                members_count: team.member_count,
                repos_count: team.repository_count,
                created_at: organization.owner.created.into(),
                updated_at: organization.owner.created.into(),
                organization: organization.clone(),
            });
        Ok(full.collect())
    }
}

async fn list(cx: Context, org: Org<Members>, paging: Paging) -> Result {
    respond_with_teams(&cx, &org.owner, None, &paging).await
}

async fn list_of_repository(cx: Context, repo: Repo<Read, AnyUnit>, paging: Paging) -> Result {
    if repo.owner.is_organization {
        caller(&cx).require_membership(&repo)?;
    }
    respond_with_teams(&cx, &repo.owner, Some(repo.key), &paging).await
}

async fn respond_with_teams(
    cx: &Context,
    owner: &Owner,
    repository: Option<RepositoryKey>,
    paging: &Paging,
) -> Result {
    let filter = TeamFilter {
        viewer: Some(&cx.viewer),
        organization: Some(owner.id),
        repository,
        ..TeamFilter::default()
    };
    let organizations = &cx.state.forge.organizations;
    let mut page = organizations.teams(&filter, paging.slice()).await?;
    if let Some(key) = repository {
        let roles = organizations.team_roles(None, &[key]).await?;
        for team in &mut page.items {
            team.settings.rights = roles.rights(team, key);
        }
    }
    let teams = models::Team::load_all(cx, owner, &page.items).await?;
    Ok(paging.respond(&teams, page.total))
}

async fn list_children(
    cx: Context,
    org: Org<Members>,
    Path(path): Path<TeamPath>,
    paging: Paging,
) -> Result {
    let parent = path.find(&cx, &org).await?;
    let filter = TeamFilter {
        viewer: Some(&cx.viewer),
        organization: Some(org.owner.id),
        ..TeamFilter::default()
    };
    let all = Slice {
        limit: TEAMS_PER_ORGANIZATION,
        offset: 0,
    };
    let mut teams = cx
        .state
        .forge
        .organizations
        .teams(&filter, all)
        .await?
        .items;
    teams.retain(|team| team.settings.parent == Some(parent.id));
    let (teams, total) = paging.cut(teams);
    let teams = models::Team::load_all(&cx, &org.owner, &teams).await?;
    Ok(paging.respond(&teams, total))
}

async fn list_own(cx: Context, paging: Paging) -> Result {
    let page = caller(&cx).own_teams(paging.slice()).await?;
    let models = FullTeam::load_all(&cx, &page.items).await?;
    Ok(paging.respond(&models, page.total))
}

async fn show(cx: Context, org: Org<Members>, Path(path): Path<TeamPath>) -> Result {
    let team = path.find(&cx, &org).await?;
    Ok(ok(&FullTeam::load(&cx, &team).await?))
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct TeamBody {
    name: Option<String>,
    description: Option<String>,
    privacy: Option<String>,
    notification_setting: Option<String>,
    permission: Option<Permission>,
    parent_team_id: Option<i64>,
    parent_team_slug: Option<String>,
    repo_names: Vec<String>,
    maintainers: Vec<String>,
    #[serde(rename = "ldap_dn")]
    _ldap_dn: Unsupported,
}

impl TeamBody {
    async fn apply(
        self,
        cx: &Context,
        org: &Namespace,
        mut present: TeamSettings,
    ) -> Result<TeamSettings> {
        require_value(
            "privacy",
            self.privacy.as_deref().filter(|it| *it != "secret"),
            "closed",
        )?;
        if let Some(name) = &self.name {
            present.set_title(name);
        }
        let notifications = self.notification_setting.as_deref();
        require_value(
            "notification_setting",
            notifications,
            "notifications_enabled",
        )?;
        let parent = match (self.parent_team_id, self.parent_team_slug) {
            (Some(id), _) => Some(TeamId(id)),
            (None, Some(team_slug)) => Some(TeamPath { team_slug }.find(cx, org).await?.id),
            (None, None) => present.parent,
        };
        // Sending the reported permission back must not widen rights that differ between units.
        let role = self
            .permission
            .map(|it| it.0)
            .filter(|it| Some(*it) != present.rights.role());
        Ok(TeamSettings {
            is_secret: self.privacy.map_or(present.is_secret, |it| it == "secret"),
            description: self.description.unwrap_or(present.description),
            parent,
            rights: role.map_or(present.rights, |it| it.rights()),
            ..present
        })
    }
}

async fn find_maintainers(
    cx: &Context,
    org: &Namespace,
    names: &[String],
) -> Result<Vec<domain::User>> {
    let invalid = || {
        Error::invalid(
            "Team",
            "maintainers",
            format!("name up to {MAX_INITIAL_MAINTAINERS} members of the organisation"),
        )
    };
    if names.len() > MAX_INITIAL_MAINTAINERS {
        return Err(invalid());
    }
    let mut users = Vec::new();
    for name in names {
        match caller(cx).member(org, name).await {
            Ok(member) if member.role != domain::organizations::Role::Billing => {
                users.push(member.user)
            }
            Err(error) if error.status().is_server_error() => return Err(error.into()),
            _ => return Err(invalid()),
        }
    }
    Ok(users)
}

async fn create(cx: Context, org: Org<Owners>, Body(body): Body<TeamBody>) -> Result {
    if body.repo_names.len() > MAX_INITIAL_REPOSITORIES {
        let message = format!("name at most {MAX_INITIAL_REPOSITORIES} repositories");
        return Err(Error::invalid("Team", "repo_names", message));
    }
    let mut repositories = Vec::new();
    for full_name in &body.repo_names {
        let (owner, name) = full_name.split_once('/').unwrap_or_default();
        repositories.push(caller(&cx).repository_of(&org, owner, name).await?);
    }
    let maintainers = find_maintainers(&cx, &org, &body.maintainers).await?;
    let defaults = TeamSettings {
        rights: Rights::of(AccessLevel::Read),
        ..TeamSettings::default()
    };
    let settings = body.apply(&cx, &org, defaults).await?;
    let organizations = &cx.state.forge.organizations;
    let team = organizations
        .create_team_with(&org.owner, settings, &repositories)
        .await?;
    for user in &maintainers {
        organizations
            .add_team_member(&org.owner, &team, user)
            .await?;
        organizations
            .set_maintainer(&org.owner, &team, user, true)
            .await?;
    }
    let team = organizations.team(team.id).await?.unwrap_or(team);
    Ok(created(&FullTeam::load(&cx, &team).await?))
}

async fn update(
    cx: Context,
    org: Org<Owners>,
    Path(path): Path<TeamPath>,
    Patch(body, nulls): Patch<TeamBody>,
) -> Result {
    let team = path.find(&cx, &org).await?;
    let mut present = team.settings.clone();
    if nulls.contains("parent_team_id") || nulls.contains("parent_team_slug") {
        present.parent = None;
    }
    let settings = body.apply(&cx, &org, present).await?;
    let organizations = &cx.state.forge.organizations;
    let team = organizations.edit_team(&org.owner, &team, settings).await?;
    Ok(ok(&FullTeam::load(&cx, &team).await?))
}

async fn delete(cx: Context, org: Org<Owners>, Path(path): Path<TeamPath>) -> Result {
    let team = path.find(&cx, &org).await?;
    cx.state
        .forge
        .organizations
        .delete_team(&org.owner, &team)
        .await?;
    Ok(no_content())
}

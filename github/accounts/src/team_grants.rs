//! The members and repositories of a team.

use std::slice::from_ref;

use axum::extract::Path;
use axum::response::Response;
use domain::organizations::{InvitationFilter, Role, Team};
use domain::permissions::{AccessLevel, Audience};
use domain::repositories::Filter;
use domain::tokens::TokenPermission;
use domain::{Namespace, Page, Unit, User};
use frontend_core::permission::{Members, Org, Owners};
use github_core::models::Repository;
use github_core::{Body, Context, Error, Paging, Query, Result, Routes, no_content, ok};
use http::{HeaderMap, header};
use serde::Deserialize;
use serde_json::json;

use crate::memberships::{RoleInput, State};
use crate::shared::{FIRST, PermissionBody, UserPath, caller, require_value, respond_with_users};
use crate::teams::TeamPath;

pub(crate) fn routes() -> Routes {
    let membership = "/orgs/{org}/teams/{team_slug}/memberships/{username}";
    let repository = "/orgs/{org}/teams/{team_slug}/repos/{owner}/{repo}";
    Routes::new()
        .get("/orgs/{org}/teams/{team_slug}/members", list_members)
        .get(membership, show_membership)
        .put(membership, add_member)
        .delete(membership, remove_member)
        .with(TokenPermission::Members)
        .get("/orgs/{org}/teams/{team_slug}/repos", list_repositories)
        .get(repository, check_repository)
        .put(repository, add_repository)
        .delete(repository, remove_repository)
}

async fn list_members(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    Query(query): Query<RoleInput>,
    paging: Paging,
) -> Result {
    let team = team.find(&cx, &org).await?;
    let organizations = &cx.state.forge.organizations;
    let page = match query.role.as_deref() {
        None | Some("all" | "member") => {
            organizations
                .team_tree_members(team.id, None, paging.slice())
                .await?
        }
        // The organisation's owners manage all teams, so no team has maintainers.
        Some("maintainer") => Page {
            items: Vec::new(),
            total: 0,
        },
        Some(_) => return Err(Error::unsupported("role")),
    };
    Ok(respond_with_users(&cx, &page, &paging))
}

fn membership(cx: &Context, org: &Namespace, team: &Team, user: &User, state: State) -> Response {
    let slug = team.settings.name.to_ascii_lowercase();
    let path = format!(
        "/orgs/{}/teams/{slug}/memberships/{}",
        org.owner.name, user.name
    );
    ok(&json!({ "url": cx.urls.api(path), "role": "member", "state": state }))
}

async fn show_membership(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
) -> Result {
    let team = team.find(&cx, &org).await?;
    let user = caller(&cx).any_user(&path.username).await?;
    let organizations = &cx.state.forge.organizations;
    if organizations
        .team_tree_members(team.id, Some(user.id), FIRST)
        .await?
        .total
        > 0
    {
        return Ok(membership(&cx, &org, &team, &user, State::Active));
    }
    let invitation = organizations
        .invitation(InvitationFilter::between(org.owner.id, user.id))
        .await?;
    let is_invited = invitation.is_some_and(|it| match team.is_owners {
        true => it.role == Role::Owner,
        false => it.teams.contains(&team.settings.name),
    });
    match is_invited && org.includes(&cx.viewer, Audience::Owners) {
        true => Ok(membership(&cx, &org, &team, &user, State::Pending)),
        false => Err(Error::not_found()),
    }
}

async fn add_member(
    cx: Context,
    org: Org<Owners>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
    Body(body): Body<RoleInput>,
) -> Result {
    let team = team.find(&cx, &org).await?;
    require_value("role", body.role.as_deref(), "member")?;
    let (user, invitation) = caller(&cx)
        .admit(&org, &path.username, None, from_ref(&team))
        .await?;
    let state = invitation.map_or(State::Active, |_| State::Pending);
    Ok(membership(&cx, &org, &team, &user, state))
}

async fn remove_member(
    cx: Context,
    org: Org<Owners>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
) -> Result {
    let team = team.find(&cx, &org).await?;
    caller(&cx)
        .remove_team_member(&org, &team, &path.username)
        .await?;
    Ok(no_content())
}

fn level_of(team: &Team) -> AccessLevel {
    team.settings
        .rights
        .level_on(Unit::Code)
        .min(AccessLevel::Admin)
}

async fn list_repositories(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    paging: Paging,
) -> Result {
    let team = team.find(&cx, &org).await?;
    let filter = Filter {
        owner: Some(org.owner.id),
        team: Some(team.id),
        ..Filter::default()
    };
    let repositories = &cx.state.forge.repositories;
    let page = repositories
        .list(caller(&cx).repository_reader(), &filter, paging.slice())
        .await?;
    let models = Repository::load_all(&cx, &page.items).await?.into_iter();
    let models = models.map(|model| model.with_permissions(level_of(&team)));
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}

#[derive(Deserialize)]
struct GrantPath {
    #[serde(flatten)]
    team: TeamPath,
    owner: String,
    repo: String,
}

impl GrantPath {
    async fn find(&self, cx: &Context, org: &Namespace) -> Result<(Team, domain::Repository)> {
        let repository = caller(cx)
            .repository_of(org, &self.owner, &self.repo)
            .await?;
        Ok((self.team.find(cx, org).await?, repository))
    }
}

async fn check_repository(
    cx: Context,
    org: Org<Members>,
    Path(path): Path<GrantPath>,
    headers: HeaderMap,
) -> Result {
    let (team, repository) = path.find(&cx, &org).await?;
    let organizations = &cx.state.forge.organizations;
    if !repository.is_visible_to(caller(&cx).repository_reader())
        || !organizations
            .team_has_repository(&team, repository.key)
            .await?
    {
        return Err(Error::not_found());
    }
    let accept = headers.get(header::ACCEPT).and_then(|it| it.to_str().ok());
    if !accept.is_some_and(|types| types.contains(".repository")) {
        return Ok(no_content());
    }
    let model = Repository::load(&cx, &repository).await?;
    Ok(ok(&model.with_permissions(level_of(&team))))
}

async fn add_repository(
    cx: Context,
    org: Org<Members>,
    Path(path): Path<GrantPath>,
    Body(body): Body<PermissionBody>,
) -> Result {
    let (team, repository) = path.find(&cx, &org).await?;
    caller(&cx).require_team_changes(&repository).await?;
    if body
        .permission
        .is_some_and(|it| it.level() != level_of(&team))
    {
        let message = "a team has one permission on all its repositories: change that of the team";
        return Err(Error::custom("Team", message));
    }
    cx.state
        .forge
        .organizations
        .add_team_repository(&team, &repository)
        .await?;
    Ok(no_content())
}

async fn remove_repository(cx: Context, org: Org<Members>, Path(path): Path<GrantPath>) -> Result {
    let (team, repository) = path.find(&cx, &org).await?;
    caller(&cx).require_team_changes(&repository).await?;
    cx.state
        .forge
        .organizations
        .remove_team_repository(&team, &repository)
        .await?;
    Ok(no_content())
}

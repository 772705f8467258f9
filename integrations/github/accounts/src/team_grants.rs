//! The members and repositories of a team.

use axum::extract::Path;
use domain::organizations::{InvitationFilter, Role, Team};
use domain::permissions::Audience;
use domain::repositories::Filter;
use domain::tokens::TokenPermission;
use domain::{Namespace, User};
use frontend_core::permission::{Members, Org};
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
        .get(
            "/orgs/{org}/teams/{team_slug}/members/{username}",
            check_member,
        )
        .put(
            "/orgs/{org}/teams/{team_slug}/members/{username}",
            add_member_as_before,
        )
        .delete(
            "/orgs/{org}/teams/{team_slug}/members/{username}",
            remove_member,
        )
        .get(membership, show_membership)
        .put(membership, add_member)
        .delete(membership, remove_member)
        .with(TokenPermission::Members)
        .get("/orgs/{org}/teams/{team_slug}/repos", list_repositories)
        .get(repository, check_repository)
        .put(repository, add_repository)
        .delete(repository, remove_repository)
}

/// The older route, which has no body either way.
async fn add_member_as_before(api: github_core::Internal) -> Result {
    let (team, user) = api
        .parts
        .uri
        .path()
        .rsplit_once("/members/")
        .ok_or_else(Error::not_found)?;
    api.v3(
        http::Method::PUT,
        &format!("{team}/memberships/{user}"),
        &serde_json::json!({}),
    )
    .await?;
    Ok(no_content())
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
        None | Some("all") => {
            organizations
                .team_tree_members(team.id, None, paging.slice())
                .await?
        }
        // The organisation's owners manage all teams, so no team has maintainers.
        Some(role @ ("member" | "maintainer")) => {
            organizations
                .team_members_by_role(team.id, role == "maintainer", paging.slice())
                .await?
        }
        Some(_) => return Err(Error::unsupported("role")),
    };
    Ok(respond_with_users(&cx, &page, &paging))
}

async fn membership(
    cx: &Context,
    org: &Namespace,
    team: &Team,
    user: &User,
    state: State,
) -> Result {
    let maintainers = cx
        .state
        .forge
        .organizations
        .maintainers_among(team.id, &[user.id])
        .await?;
    let role = if maintainers.is_empty() {
        "member"
    } else {
        "maintainer"
    };
    let slug = team.settings.name.to_ascii_lowercase();
    let path = format!(
        "/orgs/{}/teams/{slug}/memberships/{}",
        org.owner.name, user.name
    );
    Ok(ok(
        &json!({ "url": cx.urls.api(path), "role": role, "state": state }),
    ))
}

async fn check_member(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
) -> Result {
    let (team, user) = (
        team.find(&cx, &org).await?,
        caller(&cx).any_user(&path.username).await?,
    );
    let found = cx
        .state
        .forge
        .organizations
        .team_tree_members(team.id, Some(user.id), FIRST)
        .await?;
    (found.total > 0)
        .then(no_content)
        .ok_or_else(Error::not_found)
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
        return membership(&cx, &org, &team, &user, State::Active).await;
    }
    let invitation = organizations
        .invitation(InvitationFilter::between(org.owner.id, user.id))
        .await?;
    let is_invited = invitation.is_some_and(|it| match team.is_owners {
        true => it.role == Role::Owner,
        false => it.teams.contains(&team.settings.name),
    });
    match is_invited && org.includes(&cx.viewer, Audience::Owners) {
        true => membership(&cx, &org, &team, &user, State::Pending).await,
        false => Err(Error::not_found()),
    }
}

async fn add_member(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
    Body(body): Body<RoleInput>,
) -> Result {
    let team = team.find(&cx, &org).await?;
    let is_maintainer = body.role.as_deref().map(|it| it == "maintainer");
    require_value(
        "role",
        body.role.as_deref().filter(|it| *it != "maintainer"),
        "member",
    )?;
    let (user, invitation) = caller(&cx)
        .add_team_member(&org, &team, &path.username, is_maintainer)
        .await?;
    let state = invitation.map_or(State::Active, |_| State::Pending);
    membership(&cx, &org, &team, &user, state).await
}

async fn remove_member(
    cx: Context,
    org: Org<Members>,
    Path(team): Path<TeamPath>,
    Path(path): Path<UserPath>,
) -> Result {
    let team = team.find(&cx, &org).await?;
    caller(&cx)
        .remove_team_member(&org, &team, &path.username)
        .await?;
    Ok(no_content())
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
    let keys = Vec::from_iter(page.items.iter().map(|it| it.key));
    let roles = cx
        .state
        .forge
        .organizations
        .team_roles(Some(team.id), &keys)
        .await?;
    let models = models.map(|model| {
        let rights = roles.rights(&team, domain::RepositoryKey(model.id));
        model.with_permissions(rights)
    });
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
    let roles = organizations
        .team_roles(Some(team.id), &[repository.key])
        .await?;
    Ok(ok(
        &model.with_permissions(roles.rights(&team, repository.key))
    ))
}

async fn add_repository(
    cx: Context,
    org: Org<Members>,
    Path(path): Path<GrantPath>,
    Body(body): Body<PermissionBody>,
) -> Result {
    let (team, repository) = path.find(&cx, &org).await?;
    caller(&cx).require_team_changes(&repository).await?;
    let organizations = &cx.state.forge.organizations;
    match body.permission.map(|it| it.0) {
        // A request without a role keeps the present one.
        None => {
            organizations
                .add_team_repository(&team, &repository)
                .await?
        }
        named => {
            // The team's own permission may differ between units, which naming it must not widen.
            let role = named.filter(|it| Some(*it) != team.settings.rights.role());
            organizations
                .set_team_role(&team, &repository, role)
                .await?;
        }
    }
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

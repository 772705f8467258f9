//! The members of an organisation.

use axum::extract::Path;
use domain::organizations::Role;
use domain::permissions::Audience;
use frontend_core::permission::{Anyone, Org};
use github_core::models::SimpleUser;
use github_core::{
    Context, Error, Paging, Query, Result, Routes, encode_segment, found, no_content,
};
use serde::Deserialize;

use crate::shared::{UserPath, caller, respond_with_users};

pub(crate) fn routes() -> Routes {
    Routes::new()
        .get("/orgs/{org}/members", list)
        .get("/orgs/{org}/members/{username}", check)
        .delete("/orgs/{org}/members/{username}", remove)
        .delete("/orgs/{org}/memberships/{username}", remove)
        .get("/orgs/{org}/public_members", list_public)
        .get("/orgs/{org}/public_members/{username}", check_public)
        .put("/orgs/{org}/public_members/{username}", publicize)
        .delete("/orgs/{org}/public_members/{username}", conceal)
}

#[derive(Deserialize)]
struct MemberQuery {
    filter: Option<String>,
    role: Option<String>,
}

async fn list(
    cx: Context,
    org: Org<Anyone>,
    Query(query): Query<MemberQuery>,
    paging: Paging,
) -> Result {
    let is_member = org.includes(&cx.viewer, Audience::Members);
    let lacks_two_factor = match query.filter.as_deref() {
        None | Some("all") => false,
        Some("2fa_disabled") if org.includes(&cx.viewer, Audience::Owners) => true,
        Some("2fa_disabled") => {
            return Err(Error::custom("Member", "only owners may use this filter"));
        }
        Some(_) => return Err(Error::unsupported("filter")),
    };
    // GitHub does not count billing managers as members.
    let roles: &[Role] = match query.role.as_deref() {
        None | Some("all") => &[Role::Owner, Role::Member],
        _ if !is_member => return Err(Error::custom("Member", "only members may filter by role")),
        Some("admin") => &[Role::Owner],
        Some("member") => &[Role::Member],
        Some(_) => return Err(Error::unsupported("role")),
    };
    if !is_member {
        return list_public(cx, org, paging).await;
    }
    let organizations = &cx.state.forge.organizations;
    let page = organizations
        .members_with_roles(org.owner.id, roles, lacks_two_factor, paging.slice())
        .await?;
    Ok(respond_with_users(&cx, &page, &paging))
}

async fn list_public(cx: Context, org: Org<Anyone>, paging: Paging) -> Result {
    let organizations = &cx.state.forge.organizations;
    let page = organizations
        .public_members(&cx.viewer, org.owner.id, paging.slice())
        .await?;
    let users = page
        .items
        .iter()
        .map(|member| SimpleUser::of(&member.user, &cx.urls));
    Ok(paging.respond(&users.collect::<Vec<_>>(), page.total))
}

async fn check(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    let (caller, name) = (caller(&cx), &path.username);
    if caller
        .require_self_or(name, &org, Audience::Members)
        .is_err()
    {
        let path = format!(
            "/orgs/{}/public_members/{}",
            org.owner.name,
            encode_segment(name)
        );
        return Ok(found(&cx.urls.api(path)));
    }
    match caller.member(&org, name).await?.role {
        Role::Billing => Err(Error::not_found()),
        Role::Owner | Role::Member => Ok(no_content()),
    }
}

async fn check_public(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    caller(&cx)
        .require_public_member(&org, &path.username)
        .await?;
    Ok(no_content())
}

async fn remove(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    caller(&cx).remove_member(&org, &path.username).await?;
    Ok(no_content())
}

async fn publicize(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    caller(&cx).set_public(&org, &path.username, true).await?;
    Ok(no_content())
}

async fn conceal(cx: Context, org: Org<Anyone>, Path(path): Path<UserPath>) -> Result {
    caller(&cx).set_public(&org, &path.username, false).await?;
    Ok(no_content())
}

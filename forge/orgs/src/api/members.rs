//! The members of an organisation.

use axum::Json;
use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use domain::Page;
use domain::accounts::UserName;
use domain::organizations::{self, Role};
use domain::permissions::{AccessLevel, Audience, Rights};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::permission::{Anyone, Members, Org, Owners};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::{Api, MemberPath, UserPath, parse_choice};
use crate::api::invitations::{OrganizationInvitation, respond_with_invitation};
use crate::rules::find_candidate;

/// A user, with fields about the membership that Gitea does not have.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct OrganizationMember {
    #[serde(flatten)]
    user: User,
    /// `owner`, `member` or `billing`. Only fellow members see it.
    role: Option<&'static str>,
    /// Whether people outside the organization may know of the membership.
    public_member: bool,
}

/// A member's role.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct SetMembershipOption {
    /// `owner`, `member` or `billing`. By default a member keeps the role, and a new one gets `member`.
    role: Option<String>,
}

/// The highest rights that a user has anywhere in an organization.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct OrganizationPermissions {
    is_owner: bool,
    is_admin: bool,
    can_write: bool,
    can_read: bool,
    can_create_repository: bool,
}

impl Api {
    fn member_model(&self, member: &organizations::Member, shows_role: bool) -> OrganizationMember {
        OrganizationMember {
            user: self.user_model(&member.user),
            role: shows_role.then_some(member.role.as_str()),
            public_member: member.is_public,
        }
    }

    fn respond_with_members(
        &self,
        org: &Org<Anyone>,
        page: &Page<organizations::Member>,
        paging: &Paging,
    ) -> Response {
        let shows_role = org.includes(&self.viewer, Audience::Members);
        let members = page
            .items
            .iter()
            .map(|member| self.member_model(member, shows_role));
        paging.respond(&members.collect::<Vec<_>>(), page.total)
    }
}

/// Lists an organization's members.
///
/// Callers who are not members get the public ones.
#[utoipa::path(
    get,
    path = "/orgs/{org}/members",
    tag = "organization",
    operation_id = "orgListMembers",
    params(PageQuery),
    responses((status = 200, body = [OrganizationMember])),
)]
pub(super) async fn list(api: Api, org: Org<Anyone>, paging: Paging) -> Result<Response, ApiError> {
    let page = api
        .organizations()
        .members(&api.viewer, &org, paging.slice())
        .await?;
    Ok(api.respond_with_members(&org, &page, &paging))
}

/// Checks whether a user is a member.
#[utoipa::path(
    get,
    path = "/orgs/{org}/members/{username}",
    tag = "organization",
    operation_id = "orgIsMember",
    params(MemberPath),
    responses(
        (status = 204),
        (status = 303, description = "The caller is no member: see the public members"),
    ),
)]
pub(super) async fn check(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<Response, ApiError> {
    if api
        .caller()
        .require_self_or(&path.username, &org, Audience::Members)
        .is_err()
    {
        let name = UserName::new(&path.username).map_err(|_| ApiError::not_found())?;
        let (base, org) = (api.base.as_str(), &org.owner.name);
        let location = format!("{base}/api/v1/orgs/{org}/public_members/{name}");
        return Ok(Redirect::to(&location).into_response());
    }
    api.caller().member(&org, &path.username).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Removes a member, or cancels their invitation.
///
/// Owners remove anyone, and members themselves. The user also stops being a collaborator of the
/// organization's repositories.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/members/{username}",
    tag = "organization",
    operation_id = "orgDeleteMember",
    params(MemberPath),
    responses((status = 204), (status = 422, description = "The member is the last owner")),
)]
pub(super) async fn remove(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<StatusCode, ApiError> {
    api.caller().remove_member(&org, &path.username).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets a member's role.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/orgs/{org}/memberships/{username}",
    tag = "organization",
    operation_id = "orgGetMembership",
    params(MemberPath),
    responses((status = 200, body = OrganizationMember)),
)]
pub(super) async fn membership(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<Json<OrganizationMember>, ApiError> {
    api.caller()
        .require_self_or(&path.username, &org, Audience::Members)?;
    Ok(Json(api.member_model(
        &api.caller().member(&org, &path.username).await?,
        true,
    )))
}

/// Adds or invites a member, or changes the role.
///
/// Gitea has no such route.
#[utoipa::path(
    put,
    path = "/orgs/{org}/memberships/{username}",
    tag = "organization",
    operation_id = "orgSetMembership",
    params(MemberPath),
    request_body = SetMembershipOption,
    responses(
        (status = 200, body = OrganizationMember),
        (status = 202, body = OrganizationInvitation, description = "The user was invited"),
    ),
)]
pub(super) async fn set_role(
    api: Api,
    org: Org<Owners>,
    Path(path): Path<MemberPath>,
    Body(body): Body<SetMembershipOption>,
) -> Result<Response, ApiError> {
    let role = parse_choice(
        "role",
        body.role.as_deref(),
        Role::parse,
        "owner, member or billing",
    )?;
    let (user, invitation) = api.caller().admit(&org, &path.username, role, &[]).await?;
    if let Some(invitation) = invitation {
        return Ok(respond_with_invitation(StatusCode::ACCEPTED, invitation));
    }
    let member = api.caller().member(&org, &user.name).await?;
    Ok(Json(api.member_model(&member, true)).into_response())
}

/// Lists an organization's public members.
#[utoipa::path(
    get,
    path = "/orgs/{org}/public_members",
    tag = "organization",
    operation_id = "orgListPublicMembers",
    params(PageQuery),
    responses((status = 200, body = [OrganizationMember])),
)]
pub(super) async fn list_public(
    api: Api,
    org: Org<Anyone>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = api
        .organizations()
        .public_members(&api.viewer, org.owner.id, paging.slice())
        .await?;
    Ok(api.respond_with_members(&org, &page, &paging))
}

/// Checks whether a user is a public member.
#[utoipa::path(
    get,
    path = "/orgs/{org}/public_members/{username}",
    tag = "organization",
    operation_id = "orgIsPublicMember",
    params(MemberPath),
    responses((status = 204)),
)]
pub(super) async fn check_public(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<StatusCode, ApiError> {
    api.caller()
        .require_public_member(&org, &path.username)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Makes the caller's own membership public.
#[utoipa::path(
    put,
    path = "/orgs/{org}/public_members/{username}",
    tag = "organization",
    operation_id = "orgPublicizeMember",
    params(MemberPath),
    responses((status = 204)),
)]
pub(super) async fn publicize(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<StatusCode, ApiError> {
    api.caller().set_public(&org, &path.username, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Conceals a membership.
///
/// Owners conceal anyone's, and members their own.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/public_members/{username}",
    tag = "organization",
    operation_id = "orgConcealMember",
    params(MemberPath),
    responses((status = 204)),
)]
pub(super) async fn conceal(
    api: Api,
    org: Org<Anyone>,
    Path(path): Path<MemberPath>,
) -> Result<StatusCode, ApiError> {
    api.caller().set_public(&org, &path.username, false).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets a user's permissions in an organization.
#[utoipa::path(
    get,
    path = "/users/{name}/orgs/{org}/permissions",
    tag = "organization",
    operation_id = "orgGetUserPermissions",
    params(UserPath),
    responses((status = 200, body = OrganizationPermissions)),
)]
pub(super) async fn permissions(
    api: Api,
    org: Org<Members>,
    Path(path): Path<UserPath>,
) -> Result<Json<OrganizationPermissions>, ApiError> {
    let user = find_candidate(&api.state, &api.viewer, &org.owner, &path.name).await?;
    let user = user.ok_or_else(ApiError::not_found)?;
    let rights = api
        .organizations()
        .rights_anywhere(org.owner.id, user.id)
        .await?;
    Ok(Json(OrganizationPermissions {
        is_owner: rights.level() == AccessLevel::Owner,
        is_admin: rights.level() >= AccessLevel::Admin,
        can_write: rights.level() >= AccessLevel::Write,
        can_read: rights.level() >= AccessLevel::Read,
        can_create_repository: rights.contains(Rights::CREATE_REPOSITORIES),
    }))
}

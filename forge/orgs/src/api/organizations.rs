//! Creating, changing, deleting and listing organisations.

use axum::Json;
use axum::extract::{Path, Request};
use axum::response::Response;
use domain::accounts::Visibility;
use domain::organizations::{NewOrganization, OrganizationEdit, OrganizationFilter};
use domain::permissions::{AccessLevel, authorize_browsing};
use domain::repositories::Filter;
use domain::tokens::{Category, Level};
use domain::{AccountId, User};
use frontend_core::api::json::{Body, parse, read};
use frontend_core::api::lookup::{self, browsing, signed_in};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::repository::Repository;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::limits::JSON_BYTES;
use frontend_core::permission::{Anyone, Org, Owners};
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::{Api, UserPath, parse_choice};
use crate::api::model::Organization;

/// Changes to an organization. Absent fields stay as they are.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct EditOrgOption {
    full_name: Option<String>,
    email: Option<String>,
    description: Option<String>,
    website: Option<String>,
    location: Option<String>,
    /// `public` (the default), `limited` or `private`.
    visibility: Option<String>,
    repo_admin_change_team_access: Option<bool>,
    /// `none` (the default), `read`, `write` or `admin`. Gitea has no such field.
    base_permission: Option<String>,
    /// Gitea has no such field.
    members_can_create_repositories: Option<bool>,
}

impl EditOrgOption {
    fn to_edit(&self) -> Result<OrganizationEdit<'_>, ApiError> {
        let (visibility, base) = (self.visibility.as_deref(), self.base_permission.as_deref());
        Ok(OrganizationEdit {
            full_name: self.full_name.as_deref(),
            email: self.email.as_deref(),
            description: self.description.as_deref(),
            website: self.website.as_deref(),
            location: self.location.as_deref(),
            visibility: parse_choice(
                "visibility",
                visibility,
                Visibility::parse,
                "public, limited or private",
            )?,
            base_level: parse_choice(
                "base_permission",
                base,
                AccessLevel::parse,
                "none, read, write or admin",
            )?,
            members_create_repositories: self.members_can_create_repositories,
            admins_change_teams: self.repo_admin_change_team_access,
        })
    }
}

/// Options for creating an organization.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateOrgOption {
    username: String,
    // The lenient parser does not reach flattened fields, so they are read in a pass of their own.
    #[serde(flatten)]
    settings: EditOrgOption,
}

#[derive(Deserialize)]
struct OrgName {
    username: String,
}

/// Lists the organizations that the caller may see.
#[utoipa::path(
    get,
    path = "/orgs",
    tag = "organization",
    operation_id = "orgGetAll",
    params(PageQuery),
    responses((status = 200, body = [Organization])),
)]
pub(super) async fn list(api: Api, paging: Paging) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(&api.viewer, Category::Organization))?;
    respond_with_list(&api, None, &paging).await
}

/// Lists all organizations.
#[utoipa::path(
    get,
    path = "/admin/orgs",
    tag = "admin",
    operation_id = "adminGetAllOrgs",
    params(PageQuery),
    responses((status = 200, body = [Organization])),
)]
pub(super) async fn list_all(_: SiteAdmin, api: Api, paging: Paging) -> Result<Response, ApiError> {
    respond_with_list(&api, None, &paging).await
}

/// Lists the signed-in user's organizations.
#[utoipa::path(
    get,
    path = "/user/orgs",
    tag = "organization",
    operation_id = "orgListCurrentUserOrgs",
    params(PageQuery),
    responses((status = 200, body = [Organization])),
)]
pub(super) async fn list_own(api: Api, paging: Paging) -> Result<Response, ApiError> {
    let user = browsing(&api.viewer, Category::Organization)?;
    respond_with_list(&api, Some(user.id), &paging).await
}

/// Lists a user's organizations.
///
/// A concealed membership is listed only for the user, fellow members and administrators.
#[utoipa::path(
    get,
    path = "/users/{name}/orgs",
    tag = "organization",
    operation_id = "orgListUserOrgs",
    params(UserPath, PageQuery),
    responses((status = 200, body = [Organization])),
)]
pub(super) async fn list_of_user(
    api: Api,
    Path(path): Path<UserPath>,
    paging: Paging,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(&api.viewer, Category::Organization))?;
    let user = lookup::user(&api.state, &api.viewer, &path.name).await?;
    respond_with_list(&api, Some(user.id), &paging).await
}

async fn respond_with_list(
    api: &Api,
    member: Option<AccountId>,
    paging: &Paging,
) -> Result<Response, ApiError> {
    let filter = OrganizationFilter { member, text: "" };
    let page = api
        .organizations()
        .list(&api.viewer, &filter, paging.slice())
        .await?;
    let models = page
        .items
        .into_iter()
        .map(|it| Organization::of(it, &api.base));
    Ok(paging.respond(&models.collect::<Vec<_>>(), page.total))
}

/// Creates an organization that the signed-in user owns.
#[utoipa::path(
    post,
    path = "/orgs",
    tag = "organization",
    operation_id = "orgCreate",
    request_body = CreateOrgOption,
    responses((status = 201, body = Organization)),
)]
pub(super) async fn create(
    api: Api,
    request: Request,
) -> Result<(StatusCode, Json<Organization>), ApiError> {
    let user = signed_in(&api.viewer, Level::Write, Category::Organization)?;
    create_for(&api, user, request).await
}

/// Creates an organization that a user owns.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/orgs",
    tag = "admin",
    operation_id = "adminCreateOrg",
    params(UserPath),
    request_body = CreateOrgOption,
    responses((status = 201, body = Organization)),
)]
pub(super) async fn create_for_user(
    _: SiteAdmin,
    api: Api,
    Path(path): Path<UserPath>,
    request: Request,
) -> Result<(StatusCode, Json<Organization>), ApiError> {
    let user = lookup::user(&api.state, &api.viewer, &path.name).await?;
    create_for(&api, &user, request).await
}

async fn create_for(
    api: &Api,
    owner: &User,
    request: Request,
) -> Result<(StatusCode, Json<Organization>), ApiError> {
    let bytes = read(request, &api.state, JSON_BYTES).await?;
    let body = CreateOrgOption {
        username: parse::<OrgName>(&bytes)?.username,
        settings: parse(&bytes)?,
    };
    let settings = body.settings.to_edit()?;
    if settings
        .visibility
        .is_some_and(|it| it != Visibility::Public)
    {
        api.privileged_user()?;
    }
    let new = NewOrganization {
        name: &body.username,
        settings,
    };
    let created = api.organizations().create(owner, new).await?;
    Ok((
        StatusCode::CREATED,
        Json(api.organization_model(created.owner.id).await?),
    ))
}

/// Gets an organization.
#[utoipa::path(
    get,
    path = "/orgs/{org}",
    tag = "organization",
    operation_id = "orgGet",
    responses((status = 200, body = Organization)),
)]
pub(super) async fn get(api: Api, org: Org<Anyone>) -> Result<Json<Organization>, ApiError> {
    Ok(Json(api.organization_model(org.owner.id).await?))
}

/// Changes an organization's settings.
#[utoipa::path(
    patch,
    path = "/orgs/{org}",
    tag = "organization",
    operation_id = "orgEdit",
    request_body = EditOrgOption,
    responses((status = 200, body = Organization)),
)]
pub(super) async fn edit(
    api: Api,
    org: Org<Owners>,
    Body(body): Body<EditOrgOption>,
) -> Result<Json<Organization>, ApiError> {
    let edited = api
        .organizations()
        .edit(&org.owner, body.to_edit()?)
        .await?;
    Ok(Json(Organization::of(edited, &api.base)))
}

/// Deletes an organization that owns no repositories or packages.
#[utoipa::path(
    delete,
    path = "/orgs/{org}",
    tag = "organization",
    operation_id = "orgDelete",
    responses((status = 204), (status = 422, description = "It still owns something")),
)]
pub(super) async fn delete(api: Api, org: Org<Owners>) -> Result<StatusCode, ApiError> {
    api.organizations().delete(&org.owner).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists an organization's repositories that the caller may see.
#[utoipa::path(
    get,
    path = "/orgs/{org}/repos",
    tag = "organization",
    operation_id = "orgListRepos",
    params(PageQuery),
    responses((status = 200, body = [Repository])),
)]
pub(super) async fn repositories(
    api: Api,
    org: Org<Anyone>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = Filter {
        owner: Some(org.owner.id),
        ..Filter::default()
    };
    api.respond_with_repositories(&filter, &paging).await
}

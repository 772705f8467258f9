//! Routes with which administrators manage accounts.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::accounts::{AccountEdit, NewUser, Profile, UserFilter, UserSort, Visibility};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{
    ApiError, Ignored, Query, SiteAdmin, Unsupported, lookup, require_one_of,
};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::mail;

#[derive(Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(default)]
#[into_params(parameter_in = Query)]
pub(super) struct AdminUserQuery {
    /// Text in the name or full name, or a whole email address.
    q: String,
    /// `name` (the default), `created`, `updated` or `id`.
    sort: String,
    /// `asc` (the default) or `desc`.
    order: String,
    /// `public`, `limited` or `private`.
    visibility: String,
    is_active: Option<bool>,
    /// The opposite of `is_active`.
    is_prohibit_login: Option<bool>,
    is_admin: Option<bool>,
    is_restricted: Option<bool>,
    is_2fa_enabled: Option<bool>,
    /// Only users with this `login_name`.
    login_name: Option<String>,
    /// Only users of this authentication source. That of every user is 0.
    source_id: i64,
}

impl AdminUserQuery {
    fn to_filter(&self) -> Result<UserFilter<'_>, ApiError> {
        require_one_of(
            "sort",
            &self.sort,
            &["", "name", "created", "updated", "id"],
        )?;
        require_one_of("order", &self.order, &["", "asc", "desc"])?;
        Ok(UserFilter {
            text: self.q.trim(),
            login_name: self.login_name.as_deref(),
            is_active: is_active(self.is_active, self.is_prohibit_login),
            is_admin: self.is_admin,
            is_restricted: self.is_restricted,
            has_two_factor: self.is_2fa_enabled,
            visibility: parse_visibility(&self.visibility)?,
            sort: match self.sort.to_ascii_lowercase().as_str() {
                "created" => UserSort::Created,
                "updated" => UserSort::Updated,
                "id" => UserSort::Id,
                _ => UserSort::Name,
            },
            is_descending: self.order.eq_ignore_ascii_case("desc"),
            ..UserFilter::default()
        })
    }
}

/// Combines Gitea's two switches. Either one can disable an account.
fn is_active(active: Option<bool>, prohibit_login: Option<bool>) -> Option<bool> {
    match (active, prohibit_login.map(|prohibit| !prohibit)) {
        (Some(active), Some(allowed)) => Some(active && allowed),
        (active, allowed) => active.or(allowed),
    }
}

/// Lists and searches all users.
#[utoipa::path(
    get,
    path = "/admin/users",
    tag = "admin",
    operation_id = "adminSearchUsers",
    params(AdminUserQuery, PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn list_users(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    _: SiteAdmin,
    Query(query): Query<AdminUserQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = query.to_filter()?;
    if query.source_id != 0 {
        return Ok(paging.respond(&Vec::<User>::new(), 0));
    }
    let accounts = &state.forge.accounts;
    let page = accounts.list(&viewer, filter, paging.slice()).await?;
    let users = page.items.iter().map(|user| User::of(user, &viewer, &base));
    Ok(paging.respond(&users.collect::<Vec<_>>(), page.total))
}

/// Options for creating a user.
#[derive(Deserialize, ToSchema)]
#[expect(dead_code, reason = "unsupported fields act while they are parsed")]
pub(super) struct CreateUserOption {
    username: String,
    email: String,
    #[serde(default)]
    full_name: String,
    /// Stored and returned. It has no effect on signing in.
    #[serde(default)]
    login_name: String,
    #[serde(default)]
    password: String,
    /// `public` (the default), `limited` or `private`.
    #[serde(default)]
    visibility: String,
    /// Whether the user sees only their own repositories.
    #[serde(default)]
    restricted: bool,
    /// Whether the user must first change the password. Unlike in Gitea, the default is false.
    #[serde(default)]
    must_change_password: bool,
    #[serde(default)]
    source_id: Unsupported,
    /// Whether to send a welcome mail, if mail is configured.
    #[serde(default)]
    send_notify: bool,
    #[serde(default)]
    created_at: Unsupported,
}

/// Creates a user.
#[utoipa::path(
    post,
    path = "/admin/users",
    tag = "admin",
    operation_id = "adminCreateUser",
    request_body = CreateUserOption,
    responses((status = 201, body = User)),
)]
pub(super) async fn create_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    _: SiteAdmin,
    Body(body): Body<CreateUserOption>,
) -> Result<(StatusCode, Json<User>), ApiError> {
    let new = NewUser {
        name: &body.username,
        email: &body.email,
        full_name: &body.full_name,
        login_name: &body.login_name,
        password: &body.password,
        visibility: parse_visibility(&body.visibility)?.unwrap_or_default(),
        is_restricted: body.restricted,
        must_change_password: body.must_change_password,
        send_mail: body.send_notify && mail::is_available(&state),
        ..NewUser::default()
    };
    let user = state.forge.accounts.create(new).await?;
    Ok((StatusCode::CREATED, Json(User::of(&user, &viewer, &base))))
}

fn parse_visibility(name: &str) -> Result<Option<Visibility>, ApiError> {
    match Visibility::parse(name) {
        None if !name.is_empty() => Err(ApiError::invalid(
            "invalid field `visibility`: expected public, limited or private",
        )),
        visibility => Ok(visibility),
    }
}

/// The account settings to change. Absent fields keep their value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct EditUserOption {
    /// A new password; empty keeps the old one.
    password: String,
    /// A new primary address, which counts as verified.
    email: Option<String>,
    full_name: Option<String>,
    /// Stored and returned. It has no effect on signing in; empty keeps the old one.
    login_name: String,
    /// False blocks sign-in and hides the account with its repositories and packages.
    active: Option<bool>,
    /// The opposite of `active`. If both are given, either one can disable the account.
    prohibit_login: Option<bool>,
    admin: Option<bool>,
    /// `public`, `limited` or `private`.
    visibility: String,
    restricted: Option<bool>,
    must_change_password: Option<bool>,
    /// The most repositories that the user may own; -1 for no limit.
    max_repo_creation: Option<i64>,
    source_id: Unsupported,
    website: Option<String>,
    location: Option<String>,
    description: Option<String>,
    allow_git_hook: Ignored,
    allow_import_local: Ignored,
    allow_create_organization: Option<bool>,
}

impl EditUserOption {
    fn to_edit(&self) -> Result<AccountEdit<'_>, ApiError> {
        Ok(AccountEdit {
            password: Some(self.password.as_str()).filter(|text| !text.is_empty()),
            email: self.email.as_deref(),
            full_name: self.full_name.as_deref(),
            login_name: Some(self.login_name.as_str()).filter(|name| !name.is_empty()),
            is_active: is_active(self.active, self.prohibit_login),
            is_admin: self.admin,
            visibility: parse_visibility(&self.visibility)?,
            is_restricted: self.restricted,
            must_change_password: self.must_change_password,
            profile: Profile {
                description: self.description.as_deref(),
                website: self.website.as_deref().map(str::trim),
                location: self.location.as_deref(),
            },
            max_repositories: self.max_repo_creation,
            may_create_organizations: self.allow_create_organization,
            shows_email: None,
            has_email_in_commits: None,
        })
    }
}

/// Changes a user's settings.
#[utoipa::path(
    patch,
    path = "/admin/users/{name}",
    tag = "admin",
    operation_id = "adminEditUser",
    params(("name" = String, Path, description = "The user name")),
    request_body = EditUserOption,
    responses((status = 200, body = User)),
)]
pub(super) async fn edit_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
    _: SiteAdmin,
    Body(body): Body<EditUserOption>,
) -> Result<Json<User>, ApiError> {
    let user = lookup::user(&state, &viewer, &name).await?;
    let user = state.forge.accounts.edit(&user, body.to_edit()?).await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct DeleteUserQuery {
    /// Whether to delete the user's repositories and packages too.
    #[serde(default)]
    purge: bool,
}

/// Deletes a user.
///
/// This cannot be undone, and the user's deleted repositories and packages are purged too.
#[utoipa::path(
    delete,
    path = "/admin/users/{name}",
    tag = "admin",
    operation_id = "adminDeleteUser",
    params(("name" = String, Path, description = "The user name"), DeleteUserQuery),
    responses((status = 204), (status = 422, description = "The user owns repositories or packages")),
)]
pub(super) async fn delete_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    _: SiteAdmin,
    Query(query): Query<DeleteUserQuery>,
) -> Result<StatusCode, ApiError> {
    let user = lookup::user(&state, &viewer, &name).await?;
    if viewer.account() == Some(user.id) {
        return Err(ApiError::invalid("you cannot delete yourself"));
    }
    state.forge.accounts.delete(&user, query.purge).await?;
    tracing::info!(user = user.name, purge = query.purge, "user deleted");
    Ok(StatusCode::NO_CONTENT)
}

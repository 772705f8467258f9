//! Routes with which administrators manage accounts.
//!
//! Gitea's clients also send `login_name`. It has no effect on a local account, here as in Gitea.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use domain::accounts::{AccountEdit, NewUser, UserFilter, Visibility};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, Query, SiteAdmin, Unsupported, lookup};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

/// Filters by authentication source, which cannot match because every account is local.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct SourceQuery {
    source_id: Unsupported,
    login_name: Unsupported,
}

/// Lists all users.
#[utoipa::path(
    get,
    path = "/admin/users",
    tag = "admin",
    operation_id = "adminSearchUsers",
    params(PageQuery),
    responses((status = 200, body = [User])),
)]
pub(super) async fn list_users(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    _: SiteAdmin,
    _: Query<SourceQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let accounts = &state.forge.accounts;
    let page = accounts
        .list(&viewer, UserFilter::default(), paging.slice())
        .await?;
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
    #[serde(default)]
    send_notify: Unsupported,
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
        password: &body.password,
        is_admin: false,
        visibility: parse_visibility(&body.visibility)?.unwrap_or_default(),
        is_restricted: body.restricted,
        must_change_password: body.must_change_password,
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
    email: Option<String>,
    full_name: Option<String>,
    /// False blocks sign-in and hides the account with its repositories and packages.
    active: Option<bool>,
    /// The opposite of `active`. If both are given, either one can disable the account.
    prohibit_login: Option<bool>,
    admin: Option<bool>,
    /// `public`, `limited` or `private`.
    visibility: String,
    restricted: Option<bool>,
    must_change_password: Option<bool>,
    /// Only -1, no limit, is supported.
    max_repo_creation: Option<i64>,
    source_id: Unsupported,
    website: Unsupported,
    location: Unsupported,
    description: Unsupported,
    allow_git_hook: Unsupported,
    allow_import_local: Unsupported,
    allow_create_organization: Unsupported,
}

impl EditUserOption {
    fn to_edit(&self) -> Result<AccountEdit<'_>, ApiError> {
        if self.max_repo_creation.is_some_and(|limit| limit >= 0) {
            let message =
                "invalid field `max_repo_creation`: this server supports only -1, no limit";
            return Err(ApiError::invalid(message));
        }
        Ok(AccountEdit {
            password: Some(self.password.as_str()).filter(|text| !text.is_empty()),
            email: self.email.as_deref(),
            full_name: self.full_name.as_deref(),
            is_active: match (self.active, self.prohibit_login.map(|prohibit| !prohibit)) {
                (Some(active), Some(allowed)) => Some(active && allowed),
                (active, allowed) => active.or(allowed),
            },
            is_admin: self.admin,
            visibility: parse_visibility(&self.visibility)?,
            is_restricted: self.restricted,
            must_change_password: self.must_change_password,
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

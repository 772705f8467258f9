use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use domain::accounts::{AccountEdit, NewUser};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

/// Options for creating a user.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateUserOption {
    username: String,
    email: String,
    #[serde(default)]
    full_name: String,
    #[serde(default)]
    password: String,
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
    };
    let user = state.forge.accounts.create(new).await?;
    Ok((StatusCode::CREATED, Json(User::of(&user, &viewer, &base))))
}

/// The account settings to change. Gitea's clients also send `login_name` and `source_id`, which
/// have no effect because every account is local.
#[derive(Deserialize, ToSchema)]
pub(super) struct EditUserOption {
    password: Option<String>,
    active: Option<bool>,
    /// The inverse of `active`.
    prohibit_login: Option<bool>,
    admin: Option<bool>,
}

impl EditUserOption {
    fn to_edit(&self) -> AccountEdit<'_> {
        let is_allowed = self.prohibit_login.map(|is_prohibited| !is_prohibited);
        let is_active = match (self.active, is_allowed) {
            (Some(active), Some(allowed)) => Some(active && allowed),
            (active, allowed) => active.or(allowed),
        };
        AccountEdit {
            // Gitea's clients send an empty password to leave it unchanged.
            password: self.password.as_deref().filter(|text| !text.is_empty()),
            is_active,
            is_admin: self.admin,
        }
    }
}

/// Changes a user's password, status or administrator rights.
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
    let accounts = &state.forge.accounts;
    let user = accounts.by_name_even_disabled(&name).await?;
    let user = user.ok_or_else(ApiError::not_found)?;
    let user = accounts.edit(&user, body.to_edit()).await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

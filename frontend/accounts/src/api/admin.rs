use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::Viewer;
use domain::accounts::{AccountEdit, NewUser};
use domain::permissions::authorize_administration;
use http::StatusCode;
use serde::Deserialize;

use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::user::User;
use frontend_core::request::BaseUrl;

/// What an account is to be.
#[derive(Debug, Deserialize)]
pub(super) struct CreateUser {
    username: String,
    email: String,
    #[serde(default)]
    full_name: String,
    #[serde(default)]
    password: String,
}

/// `POST /admin/users`.
pub(super) async fn create_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Body(asked): Body<CreateUser>,
) -> Result<(StatusCode, Json<User>), ApiError> {
    ApiError::require(authorize_administration(&viewer))?;
    let new = NewUser {
        name: &asked.username,
        email: &asked.email,
        full_name: &asked.full_name,
        password: &asked.password,
        is_admin: false,
    };
    let user = state.forge.accounts.create(new).await?;
    Ok((StatusCode::CREATED, Json(User::of(&user, &viewer, &base))))
}

/// What of an account is to change. Gitea's clients send `login_name` and `source_id` too, which say
/// nothing here: every account signs in at the forge itself.
#[derive(Deserialize)]
pub(super) struct EditUser {
    password: Option<String>,
    active: Option<bool>,
    /// Here the same as not being active.
    prohibit_login: Option<bool>,
    admin: Option<bool>,
}

impl EditUser {
    fn edit(&self) -> AccountEdit<'_> {
        let is_allowed = self.prohibit_login.map(|is_prohibited| !is_prohibited);
        let is_active = match (self.active, is_allowed) {
            (Some(active), Some(allowed)) => Some(active && allowed),
            (active, allowed) => active.or(allowed),
        };
        AccountEdit {
            // Clients that change something else send an empty one, as to Gitea.
            password: self.password.as_deref().filter(|text| !text.is_empty()),
            is_active,
            is_admin: self.admin,
        }
    }
}

/// `PATCH /admin/users/{name}`.
pub(super) async fn edit_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path(name): Path<String>,
    Body(asked): Body<EditUser>,
) -> Result<Json<User>, ApiError> {
    ApiError::require(authorize_administration(&viewer))?;
    let accounts = &state.forge.accounts;
    let found = accounts.by_name_even_disabled(&name).await?;
    let user = found.ok_or_else(ApiError::not_found)?;
    let user = accounts.edit(&user, asked.edit()).await?;
    Ok(Json(User::of(&user, &viewer, &base)))
}

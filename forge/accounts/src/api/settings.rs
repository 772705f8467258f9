//! Routes for the signed-in user's settings.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use domain::accounts::{AccountEdit, Profile};
use domain::tokens::{Category, Level};
use domain::{User, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::signed_in;
use frontend_core::api::{ApiError, Ignored, Unsupported};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A user's settings.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(super) struct UserSettings {
    full_name: String,
    description: String,
    website: String,
    location: String,
    hide_email: bool,
    /// Not in Gitea.
    email_in_commits: bool,
    /// Always false.
    hide_activity: bool,
    /// Always empty.
    language: String,
    /// Always empty.
    theme: String,
    /// Always empty.
    diff_view_style: String,
}

impl From<User> for UserSettings {
    fn from(user: User) -> Self {
        Self {
            full_name: user.full_name,
            description: user.description,
            website: user.website,
            location: user.location,
            hide_email: !user.shows_email,
            email_in_commits: user.has_email_in_commits,
            ..Self::default()
        }
    }
}

/// The settings to change. Absent fields keep their value.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct UserSettingsOptions {
    full_name: Option<String>,
    description: Option<String>,
    website: Option<String>,
    location: Option<String>,
    /// False shows the verified primary address to signed-in users.
    hide_email: Option<bool>,
    /// True also puts that address into the commits that the server makes for the user. Not in Gitea.
    email_in_commits: Option<bool>,
    hide_activity: Unsupported,
    language: Ignored,
    theme: Ignored,
    diff_view_style: Ignored,
}

/// Gets the signed-in user's settings.
#[utoipa::path(
    get,
    path = "/user/settings",
    tag = "user",
    operation_id = "getUserSettings",
    responses((status = 200, body = UserSettings)),
)]
pub(super) async fn get(
    Extension(viewer): Extension<Viewer>,
) -> Result<Json<UserSettings>, ApiError> {
    let user = signed_in(&viewer, Level::Read, Category::User)?;
    Ok(Json(user.clone().into()))
}

/// Changes the signed-in user's settings.
#[utoipa::path(
    patch,
    path = "/user/settings",
    tag = "user",
    operation_id = "updateUserSettings",
    request_body = UserSettingsOptions,
    responses((status = 200, body = UserSettings)),
)]
pub(super) async fn update(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Body(body): Body<UserSettingsOptions>,
) -> Result<Json<UserSettings>, ApiError> {
    let user = signed_in(&viewer, Level::Write, Category::User)?;
    let edit = AccountEdit {
        full_name: body.full_name.as_deref(),
        profile: Profile {
            description: body.description.as_deref(),
            website: body.website.as_deref().map(str::trim),
            location: body.location.as_deref(),
        },
        shows_email: body.hide_email.map(|hide| !hide),
        has_email_in_commits: body.email_in_commits,
        ..AccountEdit::default()
    };
    Ok(Json(state.forge.accounts.edit(user, edit).await?.into()))
}

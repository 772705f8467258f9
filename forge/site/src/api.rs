//! The REST routes of stored settings.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::Path;
use axum::{Extension, Json};
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, SiteAdmin};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::catalog::Section;
use crate::settings::Settings;
use crate::store::Stored;

type Module = Extension<Arc<Settings>>;

/// Settings that are saved together.
#[derive(Serialize, ToSchema)]
struct SettingsSection {
    /// `general`, `policy`, `mail`, `sign_up`, `quotas`, `model`, or `sso.` and a provider's name.
    id: String,
    /// The values on this frontend. A default is `null`, and a secret that is set is `true`.
    #[schema(value_type = Object)]
    values: BTreeMap<&'static str, Option<Value>>,
    /// The settings that a file or variable decides.
    pinned: Vec<String>,
    /// Why this frontend cannot use the stored values.
    problem: Option<String>,
}

/// New values by their names. `null` restores a default.
#[derive(Deserialize, ToSchema)]
#[schema(value_type = Object)]
#[serde(transparent)]
struct SettingsChanges(BTreeMap<String, Value>);

/// The options of a test.
#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
pub(crate) struct SettingsTest {
    /// The recipient of a test mail.
    pub(crate) to: String,
}

/// The result of a test.
#[derive(Serialize, ToSchema)]
struct SettingsTestResult {
    /// Whether the other server accepted the request.
    ok: bool,
    /// A description of the result.
    message: String,
}

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(show, update, reset))
        .routes(routes!(test))
}

async fn describe(settings: &Settings) -> Result<Vec<SettingsSection>, ApiError> {
    let stored = Stored::load(&settings.state.forge).await?;
    let describe = |section: Section| {
        let (mut shown, all) = (settings.shown(&stored, &section), section.settings.iter());
        SettingsSection {
            values: all
                .clone()
                .map(|it| (it.name(), shown.remove(it.name())))
                .collect(),
            pinned: all
                .filter(|it| settings.is_pinned(&section, it))
                .map(|it| it.name().to_owned())
                .collect(),
            problem: settings.problems.get().get(&section.id).cloned(),
            id: section.id,
        }
    };
    Ok(settings
        .sections(&stored)
        .into_iter()
        .map(describe)
        .collect())
}

/// Lists the site's settings.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/admin/settings", tag = "admin", operation_id = "adminListSettings",
    responses((status = 200, body = Vec<SettingsSection>)),
)]
async fn list(_: SiteAdmin, settings: Module) -> Result<Json<Vec<SettingsSection>>, ApiError> {
    describe(&settings).await.map(Json)
}

/// Gets a section of the site's settings.
///
/// Gitea has no such route.
#[utoipa::path(
    get, path = "/admin/settings/{section}", tag = "admin", operation_id = "adminGetSettings",
    params(("section" = String, Path)),
    responses((status = 200, body = SettingsSection)),
)]
async fn show(
    _: SiteAdmin,
    settings: Module,
    Path(id): Path<String>,
) -> Result<Json<SettingsSection>, ApiError> {
    describe(&settings)
        .await?
        .into_iter()
        .find(|it| it.id == id)
        .map(Json)
        .ok_or_else(ApiError::not_found)
}

/// Changes settings on all frontends, or adds an identity provider.
///
/// Gitea has no such route.
#[utoipa::path(
    patch, path = "/admin/settings/{section}", tag = "admin", operation_id = "adminEditSettings",
    params(("section" = String, Path)),
    request_body = SettingsChanges,
    responses((status = 200, body = SettingsSection)),
)]
async fn update(
    admin: SiteAdmin,
    settings: Module,
    Path(id): Path<String>,
    Body(changes): Body<SettingsChanges>,
) -> Result<Json<SettingsSection>, ApiError> {
    settings.update(&id, Some(changes.0)).await?;
    show(admin, settings, Path(id)).await
}

/// Restores the defaults of a section, or removes an identity provider.
///
/// Gitea has no such route.
#[utoipa::path(
    delete, path = "/admin/settings/{section}", tag = "admin", operation_id = "adminResetSettings",
    params(("section" = String, Path)),
    responses((status = 204)),
)]
async fn reset(
    _: SiteAdmin,
    settings: Module,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    settings
        .update(&id, None)
        .await
        .map(|()| StatusCode::NO_CONTENT)
}

/// Tests the mail server, the model or an identity provider.
///
/// Gitea has no such route.
#[utoipa::path(
    post, path = "/admin/settings/{section}/test", tag = "admin", operation_id = "adminTestSettings",
    params(("section" = String, Path)),
    request_body = SettingsTest,
    responses((status = 200, body = SettingsTestResult)),
)]
async fn test(
    _: SiteAdmin,
    settings: Module,
    Path(id): Path<String>,
    Body(options): Body<SettingsTest>,
) -> Result<Json<SettingsTestResult>, ApiError> {
    let result = settings.test(&id, &options.to).await?;
    Ok(Json(SettingsTestResult {
        ok: result.is_ok(),
        message: result.unwrap_or_else(|reason| reason),
    }))
}

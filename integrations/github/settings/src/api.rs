//! The routes of an organisation's apps and installations.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::Path;
use domain::apps::{App, AppKey, AppPermissions, AppSettings};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use github_core::{AppOwner, Context, OwnedApp};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::installation_pages::Target;

type Result<T = StatusCode> = std::result::Result<T, ApiError>;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(edit, remove))
        .routes(routes!(list_keys, add_key))
        .routes(routes!(remove_key))
        .routes(routes!(install, uninstall))
}

#[derive(Serialize, ToSchema)]
struct RegisteredApp {
    id: i64,
    name: String,
    description: String,
    permissions: BTreeMap<String, String>,
    public: bool,
}

fn describe(app: App) -> RegisteredApp {
    RegisteredApp {
        id: app.id,
        name: app.slug,
        description: app.description,
        permissions: app.permissions.levels(),
        public: app.is_public,
    }
}

#[derive(Deserialize, ToSchema)]
struct AppOption {
    /// It is required at first, and cannot change.
    name: Option<String>,
    description: Option<String>,
    /// Each of GitHub's names, such as `pull_requests`, with `read` or `write`.
    permissions: Option<BTreeMap<String, String>>,
    /// Whether other accounts can install it.
    public: Option<bool>,
}

impl AppOption {
    fn settings(self, present: Option<&App>) -> Result<AppSettings> {
        Ok(AppSettings {
            description: self
                .description
                .or(present.map(|it| it.description.clone()))
                .unwrap_or_default(),
            permissions: AppPermissions::parse(
                &self
                    .permissions
                    .or(present.map(|it| it.permissions.levels()))
                    .unwrap_or_default(),
            )?,
            is_public: self
                .public
                .unwrap_or(present.is_some_and(|it| it.is_public)),
        })
    }
}

#[derive(Serialize, ToSchema)]
struct RegisteredAppKey {
    id: i64,
    fingerprint: String,
    created_at: String,
    /// The private key, only in the response that creates it.
    pem: Option<String>,
}

fn describe_key(key: AppKey, pem: Option<String>) -> RegisteredAppKey {
    RegisteredAppKey {
        id: key.id,
        fingerprint: key.fingerprint,
        created_at: rfc3339(key.created),
        pem,
    }
}

#[derive(Default, Deserialize, ToSchema)]
#[serde(default)]
struct InstallOption {
    /// Whether it gets every repository, including future ones.
    all_repositories: bool,
    /// Otherwise, the names of its repositories.
    repositories: Vec<String>,
    /// The accepted permissions, which must cover the requested ones. They are optional for your own app.
    permissions: Option<BTreeMap<String, String>>,
}

#[derive(Serialize, ToSchema)]
struct AppInstallation {
    id: i64,
    /// The account that its tokens act as.
    login: String,
}

/// List an organisation's apps
#[utoipa::path(
    get, path = "/orgs/{org}/apps", operation_id = "orgListApps", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name")),
    responses((status = 200, body = [RegisteredApp])),
)]
async fn list(cx: Context, AppOwner(org): AppOwner) -> Result<Json<Vec<RegisteredApp>>> {
    Ok(Json(
        cx.state
            .forge
            .apps()
            .of_owner(org.owner.id)
            .await?
            .into_iter()
            .map(describe)
            .collect(),
    ))
}

/// Register an app
#[utoipa::path(
    post, path = "/orgs/{org}/apps", operation_id = "orgCreateApp", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name")),
    request_body = AppOption, responses((status = 201, body = RegisteredApp)),
)]
async fn create(
    cx: Context,
    AppOwner(org): AppOwner,
    Body(body): Body<AppOption>,
) -> Result<(StatusCode, Json<RegisteredApp>)> {
    let name = body.name.clone().unwrap_or_default();
    let app = cx
        .state
        .forge
        .apps()
        .create(&org.owner, &name, body.settings(None)?)
        .await?;
    Ok((StatusCode::CREATED, Json(describe(app))))
}

/// Change an app
#[utoipa::path(
    patch, path = "/orgs/{org}/apps/{app}", operation_id = "orgEditApp", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    request_body = AppOption, responses((status = 200, body = RegisteredApp)),
)]
async fn edit(
    cx: Context,
    OwnedApp(_, app): OwnedApp,
    Body(body): Body<AppOption>,
) -> Result<Json<RegisteredApp>> {
    if body.name.as_ref().is_some_and(|it| *it != app.slug) {
        return Err(ApiError::invalid("invalid field `name`: it cannot change"));
    }
    Ok(Json(describe(
        cx.state
            .forge
            .apps()
            .edit(&app, body.settings(Some(&app))?)
            .await?,
    )))
}

/// Delete an app with its installations
#[utoipa::path(
    delete, path = "/orgs/{org}/apps/{app}", operation_id = "orgDeleteApp", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    responses((status = 204)),
)]
async fn remove(cx: Context, OwnedApp(_, app): OwnedApp) -> Result {
    cx.state.forge.apps().delete(&app).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List an app's keys
#[utoipa::path(
    get, path = "/orgs/{org}/apps/{app}/keys", operation_id = "orgListAppKeys", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    responses((status = 200, body = [RegisteredAppKey])),
)]
async fn list_keys(cx: Context, OwnedApp(_, app): OwnedApp) -> Result<Json<Vec<RegisteredAppKey>>> {
    Ok(Json(
        cx.state
            .forge
            .apps()
            .keys(app.id)
            .await?
            .into_iter()
            .map(|it| describe_key(it, None))
            .collect(),
    ))
}

/// Generate a private key
#[utoipa::path(
    post, path = "/orgs/{org}/apps/{app}/keys", operation_id = "orgCreateAppKey", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    responses((status = 201, body = RegisteredAppKey)),
)]
async fn add_key(
    cx: Context,
    OwnedApp(_, app): OwnedApp,
) -> Result<(StatusCode, Json<RegisteredAppKey>)> {
    let (key, pem) = crate::keys::add(&cx.state, &cx.viewer, &app).await?;
    Ok((StatusCode::CREATED, Json(describe_key(key, Some(pem)))))
}

/// Delete a key and revoke the app's tokens
#[utoipa::path(
    delete, path = "/orgs/{org}/apps/{app}/keys/{id}", operation_id = "orgDeleteAppKey", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name"), ("id" = String, Path, description = "The key's id")),
    responses((status = 204)),
)]
async fn remove_key(
    cx: Context,
    OwnedApp(_, app): OwnedApp,
    Path((_, _, id)): Path<(String, String, String)>,
) -> Result {
    cx.state
        .forge
        .apps()
        .delete_key(&app, id.parse().unwrap_or_default())
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Install an app, or change its repositories and accept its permissions
#[utoipa::path(
    put, path = "/orgs/{org}/installations/{app}", operation_id = "orgInstallApp", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    request_body = InstallOption, responses((status = 200, body = AppInstallation)),
)]
async fn install(
    cx: Context,
    Target { owner, app, .. }: Target,
    Body(body): Body<InstallOption>,
) -> Result<Json<AppInstallation>> {
    let accepted = body
        .permissions
        .or((app.owner_id == owner.0.owner.id).then(|| app.permissions.levels()));
    if app
        .permissions
        .within(&AppPermissions::parse(&accepted.unwrap_or_default())?)
        != app.permissions
    {
        return Err(ApiError::invalid(format!(
            "invalid field `permissions`: the app asks for {}",
            serde_json::json!(app.permissions.levels())
        )));
    }
    let names = (!body.all_repositories).then_some(&body.repositories[..]);
    let row = cx
        .state
        .forge
        .apps()
        .install(&app, &owner.0.owner, names)
        .await?;
    Ok(Json(AppInstallation {
        id: row.id.0,
        login: row.login,
    }))
}

/// Uninstall an app
#[utoipa::path(
    delete, path = "/orgs/{org}/installations/{app}", operation_id = "orgUninstallApp", tag = "organization",
    params(("org" = String, Path, description = "The organisation's name"), ("app" = String, Path, description = "The app's name")),
    responses((status = 204)),
)]
async fn uninstall(cx: Context, target: Target) -> Result {
    cx.state
        .forge
        .apps()
        .uninstall(target.installation.ok_or_else(ApiError::not_found)?)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

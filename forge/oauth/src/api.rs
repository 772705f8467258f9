//! The REST routes for a user's applications, in Gitea's shape.

use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use axum::{Extension, Json};
use domain::permissions::Reason;
use domain::tokens::{Category, Level};
use domain::{User, Viewer};
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, lookup};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::OauthModule;
use crate::application::{Application, Saved, Settings};

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(get, edit, delete))
}

/// An OAuth application.
#[derive(Serialize, ToSchema)]
#[schema(as = OAuth2Application)]
struct ApplicationModel {
    id: i64,
    name: String,
    client_id: String,
    /// Empty, except in the response that creates or changes a confidential client.
    client_secret: String,
    confidential_client: bool,
    skip_secondary_authorization: bool,
    redirect_uris: Vec<String>,
    #[schema(format = DateTime)]
    created: String,
}

/// The settings of an OAuth application. A new one needs `name` and `redirect_uris`.
#[derive(Deserialize, ToSchema)]
#[schema(as = CreateOAuth2ApplicationOptions)]
struct ApplicationOptions {
    name: Option<String>,
    redirect_uris: Option<Vec<String>>,
    /// Whether the client can keep a secret. A public client, the default, must use PKCE.
    confidential_client: Option<bool>,
    /// Whether users consent only once although the client is public.
    skip_secondary_authorization: Option<bool>,
}

impl From<Saved> for ApplicationModel {
    fn from(saved: Saved) -> Self {
        Self {
            client_secret: saved.secret.unwrap_or_default(),
            ..saved.application.into()
        }
    }
}

impl From<Application> for ApplicationModel {
    fn from(application: Application) -> Self {
        let settings = application.settings();
        Self {
            id: application.id.0,
            name: settings.name,
            client_id: application.client_id,
            client_secret: String::new(),
            confidential_client: settings.is_confidential,
            skip_secondary_authorization: settings.skips_consent,
            redirect_uris: settings.redirect_uris,
            created: rfc3339(application.created),
        }
    }
}

impl ApplicationOptions {
    fn applied_to(self, old: Settings) -> Settings {
        Settings {
            name: self.name.unwrap_or(old.name),
            redirect_uris: self.redirect_uris.unwrap_or(old.redirect_uris),
            is_confidential: self.confidential_client.unwrap_or(old.is_confidential),
            skips_consent: self
                .skip_secondary_authorization
                .unwrap_or(old.skips_consent),
        }
    }
}

/// Extracts the signed-in user, if the credential may read or change their applications.
struct Owner(User);

impl<S: Sync> FromRequestParts<S> for Owner {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let is_change = !parts.method.is_safe();
        let level = if is_change { Level::Write } else { Level::Read };
        let user = lookup::signed_in(viewer, level, Category::User)?;
        if viewer.signed_in().is_some_and(|it| it.scopes.public_only()) {
            return Err(ApiError::forbidden(Reason::PublicOnly));
        }
        if is_change {
            ApiError::refuse_delegated(viewer)?;
        }
        Ok(Self(user.clone()))
    }
}

/// Lists the signed-in user's OAuth applications.
#[utoipa::path(get, path = "/user/applications/oauth2", tag = "user",
    operation_id = "userGetOauth2Application",
    params(PageQuery), responses((status = 200, body = [ApplicationModel])))]
async fn list(
    Extension(module): Extension<OauthModule>,
    Owner(owner): Owner,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = module.applications(&owner, paging.slice()).await?;
    let items = Vec::from_iter(page.items.into_iter().map(ApplicationModel::from));
    Ok(paging.respond(&items, page.total))
}

/// Registers an OAuth application.
#[utoipa::path(post, path = "/user/applications/oauth2", tag = "user",
    operation_id = "userCreateOAuth2Application",
    request_body = ApplicationOptions, responses((status = 201, body = ApplicationModel)))]
async fn create(
    Extension(module): Extension<OauthModule>,
    Owner(owner): Owner,
    Body(options): Body<ApplicationOptions>,
) -> Result<(StatusCode, Json<ApplicationModel>), ApiError> {
    let settings = options.applied_to(Settings::default());
    let saved = module.create_application(&owner, &settings).await?;
    Ok((StatusCode::CREATED, Json(saved.into())))
}

/// Gets an OAuth application.
#[utoipa::path(get, path = "/user/applications/oauth2/{id}", tag = "user",
    operation_id = "userGetOAuth2Application",
    params(("id" = i64, Path)), responses((status = 200, body = ApplicationModel)))]
async fn get(
    Extension(module): Extension<OauthModule>,
    Owner(owner): Owner,
    Path(id): Path<i64>,
) -> Result<Json<ApplicationModel>, ApiError> {
    Ok(Json(module.application(&owner, id).await?.into()))
}

/// Changes an OAuth application.
///
/// As in Gitea, a confidential client gets a new secret, and the old one stops working.
#[utoipa::path(patch, path = "/user/applications/oauth2/{id}", tag = "user",
    operation_id = "userUpdateOAuth2Application", params(("id" = i64, Path)),
    request_body = ApplicationOptions, responses((status = 200, body = ApplicationModel)))]
async fn edit(
    Extension(module): Extension<OauthModule>,
    Owner(owner): Owner,
    Path(id): Path<i64>,
    Body(options): Body<ApplicationOptions>,
) -> Result<Json<ApplicationModel>, ApiError> {
    let old = module.application(&owner, id).await?;
    let settings = options.applied_to(old.settings());
    let saved = module.edit_application(&old, &settings, true).await?;
    Ok(Json(saved.into()))
}

/// Deletes an OAuth application, and revokes its tokens.
#[utoipa::path(delete, path = "/user/applications/oauth2/{id}", tag = "user",
    operation_id = "userDeleteOAuth2Application",
    params(("id" = i64, Path)), responses((status = 204)))]
async fn delete(
    Extension(module): Extension<OauthModule>,
    Owner(owner): Owner,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    let application = module.application(&owner, id).await?;
    module.delete_application(&application).await?;
    Ok(StatusCode::NO_CONTENT)
}

//! REST routes for an organisation's service accounts and their tokens. Gitea has none of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::organizations::{self, ServiceAccountEdit};
use domain::tokens::NewToken;
use domain::{TokenId, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Org, Owners};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::AccessToken;
use crate::api::tokens::{parse_expiry, parse_scopes};
use crate::service_account::{AccountPath, ManagedAccount};
use crate::token_access::limit;

/// An account for a program, which belongs to an organization.
#[derive(Serialize, ToSchema)]
struct ServiceAccount {
    id: i64,
    username: String,
    full_name: String,
    description: String,
    /// The address for its commits. It receives no mail.
    email: String,
    /// Whether its tokens are accepted.
    active: bool,
    created_at: String,
    /// When one of its present tokens was last used.
    last_used_at: Option<String>,
    /// The earliest expiry among its tokens.
    first_token_expires_at: Option<String>,
}

impl From<organizations::ServiceAccount> for ServiceAccount {
    fn from(account: organizations::ServiceAccount) -> Self {
        let user = account.user;
        Self {
            id: user.id.0,
            username: user.name,
            full_name: user.full_name,
            description: user.description,
            email: user.email,
            active: user.is_active,
            created_at: rfc3339(user.created),
            last_used_at: account.last_used.map(rfc3339),
            first_token_expires_at: account.first_expiry.map(rfc3339),
        }
    }
}

/// Options for creating a service account.
#[derive(Deserialize, ToSchema)]
struct CreateServiceAccountOption {
    /// A name that no user or organization has.
    username: String,
    full_name: Option<String>,
    description: Option<String>,
}

/// Options for changing a service account.
#[derive(Deserialize, ToSchema)]
struct EditServiceAccountOption {
    full_name: Option<String>,
    description: Option<String>,
    /// False makes the server refuse its tokens.
    active: Option<bool>,
}

/// Options for creating a token of a service account.
#[derive(Deserialize, ToSchema)]
struct CreateServiceTokenOption {
    name: String,
    /// Scopes such as `read:repository`, except `all`, `write:user` and those of `admin`.
    #[serde(default)]
    scopes: Vec<String>,
    /// Single permissions with their levels, such as `{"contents": "write"}`. They add to `scopes`.
    permissions: Option<BTreeMap<String, String>>,
    /// The only repositories that the token is for, as `owner/name`. By default it is for all.
    repositories: Option<Vec<String>>,
    /// The expiry time in RFC 3339 format, within 366 days.
    expires_at: String,
}

/// Options for rotating a token of a service account.
#[derive(Deserialize, ToSchema)]
struct RotateServiceTokenOption {
    /// The expiry time in RFC 3339 format. By default the new token lives as long as the old one.
    expires_at: Option<String>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
struct TokenPath {
    /// The id of the token.
    id: i64,
}

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(get, edit, delete))
        .routes(routes!(list_tokens, create_token))
        .routes(routes!(revoke_token))
        .routes(routes!(rotate_token))
}

/// Lists an organization's service accounts.
#[utoipa::path(
    get,
    path = "/orgs/{org}/service_accounts",
    tag = "organization",
    operation_id = "orgListServiceAccounts",
    params(PageQuery),
    responses((status = 200, body = [ServiceAccount])),
)]
async fn list(
    State(state): State<Arc<AppState>>,
    org: Org<Owners>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let organizations = &state.forge.organizations;
    let page = organizations
        .service_accounts(org.owner.id, paging.slice())
        .await?;
    let items: Vec<_> = page.items.into_iter().map(ServiceAccount::from).collect();
    Ok(paging.respond(&items, page.total))
}

/// Creates a service account.
///
/// Give it rights by adding it to teams, or as a collaborator.
#[utoipa::path(
    post,
    path = "/orgs/{org}/service_accounts",
    tag = "organization",
    operation_id = "orgCreateServiceAccount",
    request_body = CreateServiceAccountOption,
    responses((status = 201, body = ServiceAccount)),
)]
async fn create(
    State(state): State<Arc<AppState>>,
    org: Org<Owners>,
    Body(body): Body<CreateServiceAccountOption>,
) -> Result<(StatusCode, Json<ServiceAccount>), ApiError> {
    let settings = ServiceAccountEdit {
        full_name: body.full_name.as_deref(),
        description: body.description.as_deref(),
        is_active: None,
    };
    let organizations = &state.forge.organizations;
    let account = organizations
        .create_service_account(&org.owner, &body.username, settings)
        .await?;
    Ok((StatusCode::CREATED, Json(account.into())))
}

/// Gets a service account.
#[utoipa::path(
    get,
    path = "/orgs/{org}/service_accounts/{username}",
    tag = "organization",
    operation_id = "orgGetServiceAccount",
    params(AccountPath),
    responses((status = 200, body = ServiceAccount)),
)]
async fn get(managed: ManagedAccount) -> Json<ServiceAccount> {
    Json(managed.account.into())
}

/// Changes, disables or enables a service account.
#[utoipa::path(
    patch,
    path = "/orgs/{org}/service_accounts/{username}",
    tag = "organization",
    operation_id = "orgEditServiceAccount",
    params(AccountPath),
    request_body = EditServiceAccountOption,
    responses((status = 200, body = ServiceAccount)),
)]
async fn edit(
    State(state): State<Arc<AppState>>,
    managed: ManagedAccount,
    Body(body): Body<EditServiceAccountOption>,
) -> Result<Json<ServiceAccount>, ApiError> {
    let edit = ServiceAccountEdit {
        full_name: body.full_name.as_deref(),
        description: body.description.as_deref(),
        is_active: body.active,
    };
    let organizations = &state.forge.organizations;
    let account = organizations
        .edit_service_account(&managed.account, edit)
        .await?;
    Ok(Json(account.into()))
}

/// Deletes a service account with its tokens.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/service_accounts/{username}",
    tag = "organization",
    operation_id = "orgDeleteServiceAccount",
    params(AccountPath),
    responses((status = 204)),
)]
async fn delete(
    State(state): State<Arc<AppState>>,
    managed: ManagedAccount,
) -> Result<StatusCode, ApiError> {
    let accounts = &state.forge.accounts;
    accounts.delete(&managed.account.user, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists a service account's tokens.
#[utoipa::path(
    get,
    path = "/orgs/{org}/service_accounts/{username}/tokens",
    tag = "organization",
    operation_id = "orgListServiceTokens",
    params(AccountPath, PageQuery),
    responses((status = 200, body = [AccessToken])),
)]
async fn list_tokens(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    managed: ManagedAccount,
    paging: Paging,
) -> Result<Response, ApiError> {
    let tokens = &state.forge.tokens;
    let page = tokens.list(managed.account.user.id, paging.slice()).await?;
    let items = AccessToken::list(&state, &viewer, &page.items).await?;
    Ok(paging.respond(&items, page.total))
}

/// Creates a token of a service account.
///
/// The caller's credentials must have every scope of the new token.
#[utoipa::path(
    post,
    path = "/orgs/{org}/service_accounts/{username}/tokens",
    tag = "organization",
    operation_id = "orgCreateServiceToken",
    params(AccountPath),
    request_body = CreateServiceTokenOption,
    responses((status = 201, body = AccessToken)),
)]
async fn create_token(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    managed: ManagedAccount,
    Body(body): Body<CreateServiceTokenOption>,
) -> Result<(StatusCode, Json<AccessToken>), ApiError> {
    let mut scopes = parse_scopes(body.scopes, body.permissions)?;
    if let Some(names) = &body.repositories {
        scopes = limit(&state, &viewer, &managed.account.user, scopes, names).await?;
    }
    let new = NewToken {
        name: &body.name,
        scopes,
        expires: Some(parse_expiry(&body.expires_at, state.runtime.clock.now())?),
    };
    let tokens = &state.forge.tokens;
    let (token, secret) = tokens
        .create_for_service(&viewer, &managed.account, new)
        .await?;
    Ok((
        StatusCode::CREATED,
        Json(AccessToken::created(&state, &viewer, &token, &secret).await),
    ))
}

/// Replaces a service account's token by one with the same name and scopes.
///
/// The old token stops working at once.
#[utoipa::path(
    post,
    path = "/orgs/{org}/service_accounts/{username}/tokens/{id}/rotate",
    tag = "organization",
    operation_id = "orgRotateServiceToken",
    params(AccountPath, TokenPath),
    request_body = RotateServiceTokenOption,
    responses((status = 201, body = AccessToken)),
)]
async fn rotate_token(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    managed: ManagedAccount,
    Path(path): Path<TokenPath>,
    Body(body): Body<RotateServiceTokenOption>,
) -> Result<(StatusCode, Json<AccessToken>), ApiError> {
    let (tokens, now) = (&state.forge.tokens, state.runtime.clock.now());
    let expires = body
        .expires_at
        .map(|text| parse_expiry(&text, now))
        .transpose()?;
    let (token, secret) = tokens
        .rotate_for_service(&viewer, &managed.account, TokenId(path.id), expires)
        .await?;
    Ok((
        StatusCode::CREATED,
        Json(AccessToken::created(&state, &viewer, &token, &secret).await),
    ))
}

/// Revokes a service account's token.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/service_accounts/{username}/tokens/{id}",
    tag = "organization",
    operation_id = "orgDeleteServiceToken",
    params(AccountPath, TokenPath),
    responses((status = 204)),
)]
async fn revoke_token(
    State(state): State<Arc<AppState>>,
    managed: ManagedAccount,
    Path(path): Path<TokenPath>,
) -> Result<StatusCode, ApiError> {
    let tokens = &state.forge.tokens;
    tokens
        .revoke_for_service(&managed.account, TokenId(path.id))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

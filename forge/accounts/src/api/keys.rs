//! SSH keys of accounts.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Json;
use axum::extract::{FromRequestParts, Path};
use axum::response::Response;
use domain::keys::{Key, KeyOwner};
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use domain::{Access, KeyId, User as Account, Viewer};
use frontend_core::AppState;
use frontend_core::api::json::Body;
use frontend_core::api::keys::{CreateKeyOption, KeyQuery, list_keys};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin, lookup};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use http::request::Parts;

use crate::api::model::PublicKey;

/// The state, viewer and base URL that all key handlers need.
#[derive(Debug)]
pub(super) struct KeyContext {
    state: Arc<AppState>,
    viewer: Viewer,
    base: BaseUrl,
}

impl FromRequestParts<Arc<AppState>> for KeyContext {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Infallible> {
        let viewer = parts.extensions.get::<Viewer>().cloned();
        Ok(Self {
            state: Arc::clone(state),
            viewer: viewer.unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl KeyContext {
    fn current_user(&self, level: Level) -> Result<Account, ApiError> {
        crate::key_holder(&self.viewer, level).cloned()
    }

    async fn find_user(&self, name: &str) -> Result<Account, ApiError> {
        lookup::user(&self.state, &self.viewer, name).await
    }

    fn to_model(&self, key: &Key, account: &Account) -> PublicKey {
        PublicKey::new(key, account, &self.viewer, &self.base)
    }

    async fn list(
        &self,
        account: &Account,
        paging: &Paging,
        query: &KeyQuery,
    ) -> Result<Response, ApiError> {
        let owner = KeyOwner::Account(account.id);
        let page = list_keys(&self.state, owner, paging, query).await?;
        let items: Vec<_> = page
            .items
            .iter()
            .map(|key| self.to_model(key, account))
            .collect();
        Ok(paging.respond(&items, page.total))
    }

    async fn add(
        &self,
        account: &Account,
        body: &CreateKeyOption,
    ) -> Result<(StatusCode, Json<PublicKey>), ApiError> {
        crate::authorize_new_key(&self.viewer)?;
        if body.read_only {
            let message =
                "invalid field `read_only`: only a repository's deploy key can be read-only";
            return Err(ApiError::invalid(message));
        }
        let owner = KeyOwner::Account(account.id);
        let key = self.state.forge.keys.add(owner, body.new_key()).await?;
        Ok((StatusCode::CREATED, Json(self.to_model(&key, account))))
    }

    async fn remove(&self, account: &Account, id: i64) -> Result<StatusCode, ApiError> {
        let owner = KeyOwner::Account(account.id);
        self.state.forge.keys.remove(owner, KeyId(id)).await?;
        Ok(StatusCode::NO_CONTENT)
    }
}

/// Lists the signed-in user's SSH keys.
#[utoipa::path(
    get,
    path = "/user/keys",
    tag = "user",
    operation_id = "userCurrentListKeys",
    params(KeyQuery, PageQuery),
    responses((status = 200, body = [PublicKey])),
)]
pub(super) async fn list_own(
    context: KeyContext,
    Query(query): Query<KeyQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let account = context.current_user(Level::Read)?;
    context.list(&account, &paging, &query).await
}

/// Lists a user's SSH keys, which are public.
#[utoipa::path(
    get,
    path = "/users/{name}/keys",
    tag = "user",
    operation_id = "userListKeys",
    params(("name" = String, Path, description = "The user name"), KeyQuery, PageQuery),
    responses((status = 200, body = [PublicKey])),
)]
pub(super) async fn list_of_user(
    context: KeyContext,
    Path(name): Path<String>,
    Query(query): Query<KeyQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let reader = crate::profile_reader(&context.viewer);
    let account = lookup::user(&context.state, reader, &name).await?;
    context.list(&account, &paging, &query).await
}

/// Gets one of the signed-in user's SSH keys, or for an administrator that of any user.
#[utoipa::path(
    get,
    path = "/user/keys/{id}",
    tag = "user",
    operation_id = "userCurrentGetKey",
    params(("id" = i64, Path, description = "The key id")),
    responses((status = 200, body = PublicKey)),
)]
pub(super) async fn get_own(
    context: KeyContext,
    Path(id): Path<i64>,
) -> Result<Json<PublicKey>, ApiError> {
    let account = context.current_user(Level::Read)?;
    let is_admin = authorize_administration(&context.viewer, Level::Read) == Access::Granted;
    let found = context.state.forge.keys.get_with_account(KeyId(id)).await?;
    let found = found.filter(|(owner, _)| is_admin || owner.id == account.id);
    let (owner, key) = found.ok_or_else(ApiError::not_found)?;
    Ok(Json(context.to_model(&key, &owner)))
}

/// Adds an SSH key for the signed-in user.
///
/// Needs the password or a token with the scope `all`.
#[utoipa::path(
    post,
    path = "/user/keys",
    tag = "user",
    operation_id = "userCurrentPostKey",
    request_body = CreateKeyOption,
    responses((status = 201, body = PublicKey)),
)]
pub(super) async fn add_own(
    context: KeyContext,
    Body(body): Body<CreateKeyOption>,
) -> Result<(StatusCode, Json<PublicKey>), ApiError> {
    context
        .add(&context.current_user(Level::Write)?, &body)
        .await
}

/// Removes one of the signed-in user's SSH keys.
#[utoipa::path(
    delete,
    path = "/user/keys/{id}",
    tag = "user",
    operation_id = "userCurrentDeleteKey",
    params(("id" = i64, Path, description = "The key id")),
    responses((status = 204)),
)]
pub(super) async fn remove_own(
    context: KeyContext,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    context
        .remove(&context.current_user(Level::Write)?, id)
        .await
}

/// Adds an SSH key for a user.
#[utoipa::path(
    post,
    path = "/admin/users/{name}/keys",
    tag = "admin",
    operation_id = "adminCreatePublicKey",
    params(("name" = String, Path, description = "The user name")),
    request_body = CreateKeyOption,
    responses((status = 201, body = PublicKey)),
)]
pub(super) async fn add_for_user(
    context: KeyContext,
    Path(name): Path<String>,
    _: SiteAdmin,
    Body(body): Body<CreateKeyOption>,
) -> Result<(StatusCode, Json<PublicKey>), ApiError> {
    context.add(&context.find_user(&name).await?, &body).await
}

/// Removes a user's SSH key.
#[utoipa::path(
    delete,
    path = "/admin/users/{name}/keys/{id}",
    tag = "admin",
    operation_id = "adminDeleteUserPublicKey",
    params(
        ("name" = String, Path, description = "The user name"),
        ("id" = i64, Path, description = "The key id"),
    ),
    responses((status = 204)),
)]
pub(super) async fn remove_for_user(
    context: KeyContext,
    Path((name, id)): Path<(String, i64)>,
    _: SiteAdmin,
) -> Result<StatusCode, ApiError> {
    context.remove(&context.find_user(&name).await?, id).await
}

//! REST routes for GPG keys.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::gpg_keys::{Component, GpgKey, NewGpgKey};
use domain::permissions::authorize_browsing;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{KeyId, User, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::api::lookup::{self, permitted};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};
use storage_node_api::Timestamp;
use utoipa::ToSchema;

/// Gitea's value for a key that never expires.
const NO_EXPIRY: &str = "0001-01-01T00:00:00Z";

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(list_own, add))
        .routes(routes!(get, remove))
        .routes(routes!(list_of_user))
        .routes(routes!(token))
        .routes(routes!(verify))
}

/// A GPG key or one of its subkeys.
#[derive(Serialize, ToSchema)]
#[schema(as = GPGKey)]
struct KeyModel {
    /// A subkey has the id of its primary key.
    id: i64,
    /// Empty for a primary key.
    primary_key_id: String,
    key_id: String,
    /// The key packet in Base64.
    public_key: String,
    emails: Vec<EmailModel>,
    #[schema(no_recursion)]
    subkeys: Vec<KeyModel>,
    can_sign: bool,
    can_encrypt_comms: bool,
    can_encrypt_storage: bool,
    can_certify: bool,
    /// Whether the user has proved that they hold the private key.
    verified: bool,
    revoked: bool,
    #[schema(format = DateTime)]
    created_at: String,
    /// The year 1 if the key does not expire.
    #[schema(format = DateTime)]
    expires_at: String,
}

/// An address in a GPG key.
#[derive(Serialize, ToSchema)]
#[schema(as = GPGKeyEmail)]
struct EmailModel {
    email: String,
    /// Whether it is a verified address of the key's user.
    verified: bool,
}

/// Options for adding a GPG key.
#[derive(Deserialize, ToSchema)]
#[schema(as = CreateGPGKeyOption)]
struct CreateOption {
    armored_public_key: String,
    /// A detached signature of the verification token. Needed if the key lists none of the user's
    /// verified addresses.
    armored_signature: Option<String>,
}

/// Options for verifying a GPG key.
#[derive(Deserialize, ToSchema)]
#[schema(as = VerifyGPGKeyOption)]
struct VerifyOption {
    key_id: String,
    /// A detached signature of the verification token.
    armored_signature: String,
}

impl KeyModel {
    async fn load(state: &AppState, user: &User, key: &GpgKey) -> Result<Self, ApiError> {
        let public = &key.public;
        let verified = state.forge.gpg_keys.verified_emails(user, public).await?;
        let email = |email: &String| EmailModel {
            email: email.clone(),
            verified: verified.contains(email),
        };
        let subkey = |subkey| Self {
            primary_key_id: public.primary().key_id.clone(),
            ..Self::new(key, subkey)
        };
        Ok(Self {
            emails: public.emails().iter().map(email).collect(),
            subkeys: public.subkeys().map(subkey).collect(),
            ..Self::new(key, public.primary())
        })
    }

    fn new(key: &GpgKey, component: &Component) -> Self {
        let time = |seconds: u64| rfc3339(Timestamp(seconds * 1000));
        Self {
            id: key.id.0,
            primary_key_id: String::new(),
            key_id: component.key_id.clone(),
            public_key: component.packet.clone(),
            emails: Vec::new(),
            subkeys: Vec::new(),
            can_sign: component.can_sign,
            can_encrypt_comms: component.can_encrypt_communications,
            can_encrypt_storage: component.can_encrypt_storage,
            can_certify: component.can_certify,
            verified: key.is_verified,
            revoked: component.revocation.is_some(),
            created_at: time(component.created),
            expires_at: component.expires.map_or_else(|| NO_EXPIRY.to_owned(), time),
        }
    }
}

async fn list(state: &AppState, user: &User, paging: &Paging) -> Result<Response, ApiError> {
    let (keys, slice) = (state.forge.gpg_keys.list(user.id).await?, paging.slice());
    let skipped = usize::try_from(slice.offset).unwrap_or(usize::MAX);
    let mut models = Vec::new();
    for key in keys.iter().skip(skipped).take(slice.limit as usize) {
        models.push(KeyModel::load(state, user, key).await?);
    }
    Ok(paging.respond(&models, keys.len() as u64))
}

/// Lists the signed-in user's GPG keys.
#[utoipa::path(
    get,
    path = "/user/gpg_keys",
    tag = "user",
    operation_id = "userCurrentListGPGKeys",
    params(PageQuery),
    responses((status = 200, body = [KeyModel])),
)]
async fn list_own(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let user = permitted(&viewer, Level::Read, TokenPermission::GpgKeys)?;
    list(&state, user, &paging).await
}

/// Lists a user's GPG keys, which are public.
#[utoipa::path(
    get,
    path = "/users/{name}/gpg_keys",
    tag = "user",
    operation_id = "userListGPGKeys",
    params(("name" = String, Path, description = "The user name"), PageQuery),
    responses((status = 200, body = [KeyModel])),
)]
async fn list_of_user(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(name): Path<String>,
    paging: Paging,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(&viewer, Category::User))?;
    let user = lookup::user(&state, &viewer, &name).await?;
    list(&state, &user, &paging).await
}

/// Gets one of the signed-in user's GPG keys.
#[utoipa::path(
    get,
    path = "/user/gpg_keys/{id}",
    tag = "user",
    operation_id = "userCurrentGetGPGKey",
    params(("id" = i64, Path, description = "The key's `id`")),
    responses((status = 200, body = KeyModel)),
)]
async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path(id): Path<i64>,
) -> Result<Json<KeyModel>, ApiError> {
    let user = permitted(&viewer, Level::Read, TokenPermission::GpgKeys)?;
    let keys = state.forge.gpg_keys.list(user.id).await?;
    let key = keys.iter().find(|key| key.id.0 == id);
    let key = key.ok_or_else(ApiError::not_found)?;
    Ok(Json(KeyModel::load(&state, user, key).await?))
}

/// Adds a GPG key for the signed-in user, or updates their copy of it.
#[utoipa::path(
    post,
    path = "/user/gpg_keys",
    tag = "user",
    operation_id = "userCurrentPostGPGKey",
    request_body = CreateOption,
    responses(
        (status = 201, body = KeyModel),
        (status = 404, description = "The key lists no verified address, and there is no signature"),
    ),
)]
async fn add(
    State(state): State<Arc<AppState>>,
    KeyWriter(user): KeyWriter,
    Body(body): Body<CreateOption>,
) -> Result<(StatusCode, Json<KeyModel>), ApiError> {
    let new = NewGpgKey {
        armored: &body.armored_public_key,
        signature: body.armored_signature.as_deref().unwrap_or_default(),
    };
    let key = state.forge.gpg_keys.add(&user, new).await?;
    let model = KeyModel::load(&state, &user, &key).await?;
    Ok((StatusCode::CREATED, Json(model)))
}

/// Removes one of the signed-in user's GPG keys.
#[utoipa::path(
    delete,
    path = "/user/gpg_keys/{id}",
    tag = "user",
    operation_id = "userCurrentDeleteGPGKey",
    params(("id" = i64, Path, description = "The key's `id`")),
    responses((status = 204)),
)]
async fn remove(
    State(state): State<Arc<AppState>>,
    KeyWriter(user): KeyWriter,
    Path(id): Path<i64>,
) -> Result<StatusCode, ApiError> {
    state.forge.gpg_keys.remove(user.id, KeyId(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Gets the token that the signed-in user signs to prove that they hold a GPG key.
#[utoipa::path(
    get,
    path = "/user/gpg_key_token",
    tag = "user",
    operation_id = "getVerificationToken",
    responses((status = 200, body = String, content_type = "text/plain")),
)]
async fn token(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
) -> Result<String, ApiError> {
    let user = permitted(&viewer, Level::Read, TokenPermission::GpgKeys)?;
    Ok(state.forge.gpg_keys.token(user))
}

/// Verifies one of the signed-in user's GPG keys by a signature of the token.
#[utoipa::path(
    post,
    path = "/user/gpg_key_verify",
    tag = "user",
    operation_id = "userVerifyGPGKey",
    request_body = VerifyOption,
    responses((status = 201, body = KeyModel)),
)]
async fn verify(
    State(state): State<Arc<AppState>>,
    KeyWriter(user): KeyWriter,
    Body(body): Body<VerifyOption>,
) -> Result<(StatusCode, Json<KeyModel>), ApiError> {
    let keys = &state.forge.gpg_keys;
    let key = keys
        .verify(&user, &body.key_id, &body.armored_signature)
        .await?;
    let model = KeyModel::load(&state, &user, &key).await?;
    Ok((StatusCode::CREATED, Json(model)))
}

/// Extracts the signed-in user if the credentials may change their keys, before the body is read.
struct KeyWriter(User);

impl<S: Sync> FromRequestParts<S> for KeyWriter {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        Ok(Self(
            permitted(viewer, Level::Write, TokenPermission::GpgKeys)?.clone(),
        ))
    }
}

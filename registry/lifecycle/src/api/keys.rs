//! The routes of an owner's signing keys.

use axum::{Extension, Json};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use registry_protocol::{KeyKind, PublicKey, RotationStep};
use serde::{Deserialize, Serialize};

use super::Service;
use crate::module::Lifecycle;
use crate::rules::Access;

/// An owner's signing keys. Each is null until it is first needed.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct PackageSigningKeys {
    openpgp: Option<PackageSigningKey>,
    rsa: Option<PackageSigningKey>,
}

/// The key that signs and, during a rotation, the one that will replace it.
#[derive(Serialize, utoipa::ToSchema)]
struct PackageSigningKey {
    current: PackagePublicKey,
    next: Option<PackagePublicKey>,
}

/// The public part of a signing key.
#[derive(Serialize, utoipa::ToSchema)]
struct PackagePublicKey {
    fingerprint: String,
    /// The key, armored or in PEM.
    public_key: String,
}

/// A step of a key's rotation.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PackageKeyRotation {
    /// `openpgp` or `rsa`.
    #[schema(value_type = String, pattern = "^(openpgp|rsa)$")]
    kind: KeyKind,
    /// `start`, `finish` or `cancel`.
    #[schema(value_type = String, pattern = "^(start|finish|cancel)$")]
    step: RotationStep,
}

fn api_error(error: registry_protocol::Error) -> ApiError {
    ApiError::new(error.status, error.message)
}

async fn describe(
    service: &Lifecycle,
    access: &Access,
    kind: KeyKind,
) -> Result<Option<PackageSigningKey>, ApiError> {
    let keys = service.server.public_keys(access, kind).await;
    let (current, next) = keys.map_err(api_error)?;
    let model = |key: PublicKey| PackagePublicKey {
        fingerprint: key.fingerprint,
        public_key: key.text,
    };
    Ok(current.map(|current| PackageSigningKey {
        current: model(current),
        next: next.map(model),
    }))
}

/// Get the keys that sign an owner's package indexes
#[utoipa::path(
    get,
    path = "/registry/keys/{owner}",
    operation_id = "getPackageSigningKeys",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    responses((status = 200, body = PackageSigningKeys)),
)]
pub(super) async fn list(
    Extension(service): Service,
    access: Access,
) -> Result<Json<PackageSigningKeys>, ApiError> {
    Ok(Json(PackageSigningKeys {
        openpgp: describe(&service, &access, KeyKind::OpenPgp).await?,
        rsa: describe(&service, &access, KeyKind::Rsa).await?,
    }))
}

/// Start, finish or cancel the rotation of a signing key
#[utoipa::path(
    post,
    path = "/registry/keys/{owner}/rotation",
    operation_id = "rotatePackageSigningKey",
    tag = "package",
    params(("owner" = String, Path, description = "The owner's account name")),
    request_body = PackageKeyRotation,
    responses(
        (status = 200, body = PackageSigningKeys),
        (status = 409, description = "The step does not fit the key's state"),
    ),
)]
pub(super) async fn rotate(
    Extension(service): Service,
    access: Access,
    Body(PackageKeyRotation { kind, step }): Body<PackageKeyRotation>,
) -> Result<Json<PackageSigningKeys>, ApiError> {
    let rotated = service.server.rotate_key(&access, kind, step).await;
    rotated.map_err(api_error)?;
    list(Extension(service), access).await
}

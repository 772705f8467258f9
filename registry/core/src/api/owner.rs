//! Routes of an owner's settings for packages.

use axum::Json;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Read};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::extract::{Api, OwnerPath};
use crate::{OwnerAccess, VisibilitySetting};

/// An owner's settings for packages.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PackageOwnerSettings {
    /// The visibility that new packages get.
    default_visibility: VisibilitySetting,
}

/// Get the visibility of an owner's new packages
#[utoipa::path(
    get,
    path = "/packages/{owner}/-/settings",
    operation_id = "getPackageOwnerSettings",
    tag = "package",
    params(OwnerPath),
    responses((status = 200, body = PackageOwnerSettings)),
)]
pub(super) async fn settings(
    api: Api,
    access: OwnerAccess<Read>,
) -> Result<Json<PackageOwnerSettings>, ApiError> {
    let default_visibility = api.registry.default_visibility(&access).await?;
    Ok(Json(PackageOwnerSettings { default_visibility }))
}

/// Change the visibility of an owner's new packages
#[utoipa::path(
    patch,
    path = "/packages/{owner}/-/settings",
    operation_id = "editPackageOwnerSettings",
    tag = "package",
    params(OwnerPath),
    request_body = PackageOwnerSettings,
    responses((status = 200, body = PackageOwnerSettings)),
)]
pub(super) async fn edit_settings(
    api: Api,
    access: OwnerAccess<Administer>,
    Body(new): Body<PackageOwnerSettings>,
) -> Result<Json<PackageOwnerSettings>, ApiError> {
    api.registry
        .set_default_visibility(&access, new.default_visibility)
        .await?;
    Ok(Json(new))
}

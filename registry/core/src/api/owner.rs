//! Routes of an owner's settings for packages.

use axum::Json;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Read};

use crate::api::extract::{Api, OwnerPath};
use crate::publish_policy::PolicyChange;
use crate::{OwnerAccess, PublishPolicy, RegistryError};

/// Get an owner's settings for packages
#[utoipa::path(
    get,
    path = "/packages/{owner}/-/settings",
    operation_id = "getPackageOwnerSettings",
    tag = "package",
    params(OwnerPath),
    responses((status = 200, body = PublishPolicy)),
)]
pub(super) async fn settings(
    api: Api,
    access: OwnerAccess<Read>,
) -> Result<Json<PublishPolicy>, ApiError> {
    Ok(Json(api.registry.publish_policy(&access.owner).await?))
}

/// Change an owner's settings for packages
#[utoipa::path(
    patch,
    path = "/packages/{owner}/-/settings",
    operation_id = "editPackageOwnerSettings",
    tag = "package",
    params(OwnerPath),
    request_body = PolicyChange,
    responses((status = 200, body = PublishPolicy)),
)]
pub(super) async fn edit_settings(
    api: Api,
    access: OwnerAccess<Administer>,
    Body(new): Body<PolicyChange>,
) -> Result<Json<PublishPolicy>, ApiError> {
    if new == PolicyChange::default() {
        let (field, rule) = (
            "settings",
            "set default_visibility, allow_public_publish or allow_partial_indexes",
        );
        return Err(RegistryError::Invalid { field, rule }.into());
    }
    api.registry.set_publish_policy(&access, new).await?;
    Ok(Json(api.registry.publish_policy(&access.owner).await?))
}

//! Routes of an owner's settings for packages.

use axum::Json;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Read};
use serde::Deserialize;
use utoipa::ToSchema;

use crate::api::extract::{Api, OwnerPath};
use crate::{OwnerAccess, PublishPolicy, RegistryError, VisibilitySetting};

/// Changes to an owner's settings for packages.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct EditPackageOwnerSettings {
    /// The visibility that new packages get.
    default_visibility: Option<VisibilitySetting>,
    /// Whether a publish may make its new package public although the default is narrower.
    allow_public_publish: Option<bool>,
}

/// Get the visibility of an owner's new packages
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

/// Change the visibility of an owner's new packages
#[utoipa::path(
    patch,
    path = "/packages/{owner}/-/settings",
    operation_id = "editPackageOwnerSettings",
    tag = "package",
    params(OwnerPath),
    request_body = EditPackageOwnerSettings,
    responses((status = 200, body = PublishPolicy)),
)]
pub(super) async fn edit_settings(
    api: Api,
    access: OwnerAccess<Administer>,
    Body(new): Body<EditPackageOwnerSettings>,
) -> Result<Json<PublishPolicy>, ApiError> {
    if new.default_visibility.is_none() && new.allow_public_publish.is_none() {
        let (field, rule) = ("settings", "set default_visibility or allow_public_publish");
        return Err(RegistryError::Invalid { field, rule }.into());
    }
    api.registry
        .set_publish_policy(&access, new.default_visibility, new.allow_public_publish)
        .await?;
    Ok(Json(api.registry.publish_policy(&access.owner).await?))
}

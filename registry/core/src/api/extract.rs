//! Extractors that name the permission a route needs, and the path parameters.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path};
use domain::Viewer;
use frontend_core::api::ApiError;
use frontend_core::permission::Permission;
use frontend_core::request::BaseUrl;
use http::request::Parts;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::{Authorized, OwnerAccess, PackageKey, Registry};

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct OwnerPath {
    /// The owner's account name.
    owner: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct VersionPath {
    /// A version or tag.
    pub(super) version: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct RepositoryPath {
    /// The name of a repository of the same owner.
    pub(super) repo_name: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct DeletedPath {
    /// The id of a deleted package.
    pub(super) id: i64,
}

/// The registry, with the viewer and the base URL that responses are rendered for.
pub(super) struct Api {
    pub(super) registry: Arc<Registry>,
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
}

impl Api {
    fn of(parts: &Parts) -> Self {
        Self {
            registry: parts
                .extensions
                .get()
                .cloned()
                .expect("the module adds the registry"),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        }
    }
}

impl<S: Sync> FromRequestParts<S> for Api {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        Ok(Self::of(parts))
    }
}

async fn path<T: DeserializeOwned + Send>(parts: &mut Parts) -> Result<T, ApiError> {
    match Path::from_request_parts(parts, &()).await {
        Ok(Path(path)) => Ok(path),
        Err(error) => Err(ApiError::new(error.status(), error.body_text())),
    }
}

/// Extracts an existing package from `{owner}/{type}/{name}`.
impl<P: Permission, S: Sync> FromRequestParts<S> for Authorized<P> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let (key, api): (PackageKey, _) = (path(parts).await?, Api::of(parts));
        let authorized = api.registry.open(&api.viewer, key).await?;
        authorized.package()?;
        Ok(authorized)
    }
}

impl<P: Permission, S: Sync> FromRequestParts<S> for OwnerAccess<P> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        let (OwnerPath { owner }, api) = (path(parts).await?, Api::of(parts));
        Ok(api.registry.open_owner(&api.viewer, &owner).await?)
    }
}

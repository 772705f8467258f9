//! The page and routes of an organisation's IP allow list. `domain::allow_lists` enforces it.

pub(crate) mod api;
pub(crate) mod pages;

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::allow_lists::{AllowList, AllowListError};
use domain::permissions::authorize_administration;
use domain::tokens::Level;
use domain::{Access, Forge, Namespace, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Org, Owners};
use frontend_core::request::Peer;
use http::request::Parts;

/// The organisation of the path, for a viewer who may manage its list: an owner at a listed address,
/// or a site administrator at any, so that nobody is locked out for good.
struct ManagedList {
    organization: Namespace,
    /// The client's address.
    address: IpAddr,
}

impl FromRequestParts<Arc<AppState>> for ManagedList {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        let level = match parts.method.is_safe() {
            true => Level::Read,
            false => Level::Write,
        };
        if authorize_administration(&viewer, level) == Access::Granted {
            parts.extensions.insert(viewer.without_allow_lists());
        }
        let organization = Org::<Owners>::from_request_parts(parts, state).await;
        parts.extensions.insert(viewer);
        Ok(Self {
            organization: organization?.into_inner(),
            address: Peer::of(&parts.extensions).0.to_canonical(),
        })
    }
}

impl ManagedList {
    async fn save(&self, forge: &Forge, list: &AllowList) -> Result<(), AllowListError> {
        forge
            .allow_lists
            .set(&self.organization.owner, list, self.address)
            .await
    }
}

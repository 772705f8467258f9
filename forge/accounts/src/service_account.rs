//! The extractor for the routes and pages of one service account.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::organizations::ServiceAccount;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::permission::{Org, Owners, path_parameters};
use http::request::Parts;
use serde::Deserialize;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct AccountPath {
    /// The name of the service account.
    username: String,
}

/// The service account in the path, of an organisation that the viewer owns.
pub(crate) struct ManagedAccount {
    pub(crate) org: Org<Owners>,
    pub(crate) account: ServiceAccount,
}

impl FromRequestParts<Arc<AppState>> for ManagedAccount {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let org = Org::<Owners>::from_request_parts(parts, state).await?;
        let AccountPath { username } = path_parameters(parts).await?;
        let organizations = &state.forge.organizations;
        let account = organizations
            .service_account(org.owner.id, &username)
            .await?;
        Ok(Self { org, account })
    }
}

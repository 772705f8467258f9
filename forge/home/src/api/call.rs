use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::Response;
use domain::accounts::Owner;
use domain::permissions::authorize_browsing;
use domain::social::Social;
use domain::tokens::{Category, Level, TokenPermission};
use domain::{Page, Viewer};
use frontend_core::AppState;
use frontend_core::api::paging::Paging;
use frontend_core::api::user::User;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;
use http::StatusCode;
use http::request::Parts;

/// The parts of a request that every handler here needs.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) state: Arc<AppState>,
    pub(super) social: Social,
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
}

impl FromRequestParts<Arc<AppState>> for Call {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, Infallible> {
        Ok(Self {
            state: Arc::clone(state),
            social: state.forge.social(),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl Call {
    /// Returns the signed-in user, whose token needs the `user` scope.
    pub(super) fn user(&self, level: Level) -> Result<&domain::User, ApiError> {
        lookup::signed_in(&self.viewer, level, Category::User)
    }

    /// Returns the signed-in user, whose token needs the permission `followers`.
    pub(super) fn follower(&self, level: Level) -> Result<&domain::User, ApiError> {
        lookup::permitted(&self.viewer, level, TokenPermission::Followers)
    }

    /// Requires a token, if there is one, to have the scope for reading.
    pub(super) fn browse(&self, category: Category) -> Result<(), ApiError> {
        ApiError::require(authorize_browsing(&self.viewer, category))
    }

    /// Finds a user or an organisation that the viewer may see.
    pub(super) async fn account(&self, name: &str) -> Result<Owner, ApiError> {
        self.browse(Category::User)?;
        Ok(lookup::namespace(&self.state, &self.viewer, name)
            .await?
            .owner)
    }

    /// Responds with a page of accounts.
    pub(super) fn users(&self, page: &Page<Owner>, paging: &Paging) -> Response {
        let users = page
            .items
            .iter()
            .map(|owner| User::owner(owner, &self.base));
        paging.respond(&Vec::from_iter(users), page.total)
    }
}

/// Answers a check with 204 or 404.
pub(super) fn found_if(holds: bool) -> Result<StatusCode, ApiError> {
    holds
        .then_some(StatusCode::NO_CONTENT)
        .ok_or_else(ApiError::not_found)
}

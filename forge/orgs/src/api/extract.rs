//! Extractors and path parameters of the REST routes.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::Response;
use domain::organizations::Team;
use domain::permissions::Audience;
use domain::repositories::Filter;
use domain::{Page, TeamId, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::Paging;
use frontend_core::api::repository::describe_all;
use frontend_core::api::user::User;
use frontend_core::permission::{Org, OrgAudience, path_parameters};
use frontend_core::request::BaseUrl;
use http::request::Parts;
use serde::Deserialize;
use utoipa::IntoParams;

use crate::Caller;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct TeamPath {
    /// The id of the team.
    id: i64,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct MemberPath {
    /// The name of the user.
    pub(super) username: String,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Path)]
pub(super) struct UserPath {
    /// The name of the user.
    pub(super) name: String,
}

/// The services, with the viewer and the base URL for which responses are rendered.
pub(super) struct Api {
    pub(super) state: Arc<AppState>,
    pub(super) viewer: Viewer,
    pub(super) base: BaseUrl,
}

impl FromRequestParts<Arc<AppState>> for Api {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        Ok(Self {
            state: Arc::clone(state),
            viewer: parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous),
            base: BaseUrl::from_parts(parts),
        })
    }
}

impl Api {
    pub(super) fn organizations(&self) -> &domain::Organizations {
        &self.state.forge.organizations
    }

    pub(super) fn repositories(&self) -> &domain::Repositories {
        &self.state.forge.repositories
    }

    /// Returns the viewer's account, unless its token is limited to public resources.
    pub(super) fn privileged_user(&self) -> Result<&domain::User, ApiError> {
        self.caller().privileged_user()
    }

    pub(super) fn caller(&self) -> Caller<'_> {
        Caller::new(&self.state, &self.viewer)
    }

    pub(super) fn user_model(&self, user: &domain::User) -> User {
        User::of(user, &self.viewer, &self.base)
    }

    pub(super) fn respond_with_users(
        &self,
        page: &Page<domain::User>,
        paging: &Paging,
    ) -> Response {
        let users: Vec<_> = page
            .items
            .iter()
            .map(|user| self.user_model(user))
            .collect();
        paging.respond(&users, page.total)
    }

    /// Responds with a page of the matching repositories that the viewer may see.
    pub(super) async fn respond_with_repositories(
        &self,
        filter: &Filter<'_>,
        paging: &Paging,
    ) -> Result<Response, ApiError> {
        let page = self
            .repositories()
            .list(self.caller().repository_reader(), filter, paging.slice())
            .await?;
        let items = describe_all(&self.state, &page.items, &self.viewer, &self.base).await?;
        Ok(paging.respond(&items, page.total))
    }
}

/// The team with the path parameter `id`, in an organisation in whose audience `A` the viewer is. A
/// team does not exist for people outside its organisation.
pub(super) struct TeamAccess<A> {
    pub(super) org: Org<A>,
    pub(super) team: Team,
}

impl<A: OrgAudience> FromRequestParts<Arc<AppState>> for TeamAccess<A> {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &Arc<AppState>,
    ) -> Result<Self, ApiError> {
        let TeamPath { id } = path_parameters(parts).await?;
        let viewer: &Viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let organizations = &state.forge.organizations;
        let team = organizations.team_as(viewer, TeamId(id)).await?;
        let team = team.ok_or_else(ApiError::not_found)?;
        let found = organizations
            .namespace_by_id(viewer, team.organization)
            .await?;
        let found = found.filter(|found| found.includes(viewer, Audience::Members));
        let org = Org::authorize(parts, found)?;
        Ok(Self { org, team })
    }
}

/// Parses the value of a field with a fixed set of names. An empty value counts as absent.
pub(super) fn parse_choice<T>(
    field: &str,
    value: Option<&str>,
    parse: fn(&str) -> Option<T>,
    choices: &str,
) -> Result<Option<T>, ApiError> {
    let invalid = || ApiError::invalid(format!("invalid field `{field}`: use {choices}"));
    let value = value.map(str::trim).filter(|value| !value.is_empty());
    value
        .map(|value| parse(value).ok_or_else(invalid))
        .transpose()
}

//! The marketplace over REST.

use axum::Extension;
use axum::response::Response;
use domain::Viewer;
use domain::permissions::authorize_browsing;
use domain::tokens::Category;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_core::routing::ApiRouter;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Sharing;
use super::pages::EXPLORE;
use crate::ActionsModule;

pub(crate) fn routes() -> ApiRouter {
    ApiRouter::new().routes(frontend_core::routes!(search))
}

/// A repository with an action.
#[derive(Serialize, ToSchema)]
struct MarketplaceAction {
    /// The repository's full name, as in `uses`.
    repository: String,
    name: String,
    description: String,
    sharing: Sharing,
    /// The downloads by jobs in the last 30 days.
    uses_last_30d: u64,
    html_url: String,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct SearchQuery {
    /// Words that the repository's full name, the action's name or its description must contain.
    q: Option<String>,
}

/// Lists the actions on this server that the viewer may read, the most used first.
#[utoipa::path(
    get,
    path = "/actions/marketplace",
    tag = "repository",
    operation_id = "listMarketplaceActions",
    params(SearchQuery, PageQuery),
    responses((status = 200, body = [MarketplaceAction])),
)]
async fn search(
    Extension(module): Extension<ActionsModule>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<SearchQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    ApiError::require(authorize_browsing(&viewer, Category::Repository))?;
    let page = module
        .search(&viewer, &query.q.unwrap_or_default(), paging.slice())
        .await?;
    let actions = page.items.into_iter().map(|it| MarketplaceAction {
        repository: it.repository.full_name(),
        name: it.name,
        description: it.description,
        sharing: it.sharing,
        uses_last_30d: it.uses,
        html_url: format!("{}{EXPLORE}/{}", base.as_str(), it.repository.full_name()),
    });
    Ok(paging.respond(&Vec::from_iter(actions), page.total))
}

use std::sync::Arc;

use axum::Extension;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::response::Response;
use domain::repositories::{Filter, Sort};
use domain::{AccountId, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::request::BaseUrl;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::{Repository, describe_all};
use crate::api::repositories::require_list_scope;

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct SearchQuery {
    /// The text to search for in repository names.
    q: Option<String>,
    /// Whether to search descriptions too.
    #[serde(rename = "includeDesc", default)]
    include_desc: bool,
    /// Only repositories of the user with this id.
    uid: Option<i64>,
    /// Only private repositories if true, only public ones if false.
    is_private: Option<bool>,
    /// `alpha` (the default), `created`, `updated` or `id`.
    sort: Option<String>,
    /// `asc` (the default) or `desc`.
    order: Option<String>,
}

/// A page of the repositories that match a search.
#[derive(Debug, Serialize, ToSchema)]
struct SearchResults {
    ok: bool,
    data: Vec<Repository>,
}

/// Searches repositories.
#[utoipa::path(
    get,
    path = "/repos/search",
    tag = "repository",
    operation_id = "repoSearch",
    params(SearchQuery, PageQuery),
    responses((status = 200, body = SearchResults)),
)]
pub(super) async fn repositories(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    query: Result<Query<SearchQuery>, QueryRejection>,
    paging: Paging,
) -> Result<Response, ApiError> {
    require_list_scope(&viewer)?;
    let Query(query) = query.map_err(|error| ApiError::invalid(error.body_text()))?;
    let sort = match query.sort.as_deref().unwrap_or_default() {
        "" | "alpha" => Sort::Name,
        "created" => Sort::Created,
        "updated" => Sort::Updated,
        "id" => Sort::Id,
        other => {
            let known = "alpha, created, updated, id";
            return Err(ApiError::invalid(format!(
                "sort {other:?} is not offered: use {known}"
            )));
        }
    };
    let descending = match query.order.as_deref().unwrap_or_default() {
        "" | "asc" => false,
        "desc" => true,
        _ => return Err(ApiError::invalid("order is \"asc\" or \"desc\"")),
    };
    let filter = Filter {
        owner: query.uid.filter(|id| *id != 0).map(AccountId),
        text: query.q.as_deref(),
        in_description: query.include_desc,
        fork_of: None,
        is_private: query.is_private,
        sort,
        descending,
    };
    let page = state
        .forge
        .repositories
        .list(&viewer, &filter, paging.slice())
        .await?;
    let data = describe_all(&state, &page.items, &viewer, &base).await?;
    Ok(paging.respond(&SearchResults { ok: true, data }, page.total))
}

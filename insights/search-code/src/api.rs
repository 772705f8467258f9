//! The REST routes below `/api/v1/search`.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::{Extension, Json};
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, lookup};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};

use crate::limits::DEFAULT_LINES;
use crate::models::{CodeIndexStatus, CodeQuery, FileMatches, SymbolDefinitions, SymbolQuery};
use crate::{CodeRequest, CodeSearch, NameMatch, Scope, readable};

pub(crate) fn routes(search: &CodeSearch) -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(code))
        .routes(routes!(symbols))
        .routes(routes!(status))
        .layer(extension(search.clone()))
}

async fn scope(state: &AppState, viewer: &Viewer, owner: Option<&str>) -> Result<Scope, ApiError> {
    readable::check(viewer)?;
    Ok(match owner.filter(|name| !name.is_empty()) {
        Some(name) => Scope::Owner(lookup::namespace(state, viewer, name).await?.owner.id),
        None => Scope::Site,
    })
}

/// Searches the default branches of all repositories that the caller may read.
#[utoipa::path(
    get,
    path = "/search/code",
    tag = "search",
    operation_id = "searchCode",
    params(CodeQuery, PageQuery),
    responses((status = 200, body = FileMatches)),
)]
async fn code(
    State(state): State<Arc<AppState>>,
    Extension(search): Extension<CodeSearch>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<CodeQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let request = CodeRequest {
        query: &query.q,
        scope: scope(&state, &viewer, query.owner.as_deref()).await?,
        slice: paging.slice(),
        cursor: query.cursor.unwrap_or(0),
        max_lines: query.max_lines.unwrap_or(DEFAULT_LINES),
        context_lines: query.context.unwrap_or(0),
    };
    let results = search.search_code(&viewer, &request).await?;
    let total = results.total;
    Ok(paging.respond(&FileMatches::new(base.as_str(), results), total))
}

/// Finds definitions in the default branches of all repositories that the caller may read.
#[utoipa::path(
    get,
    path = "/search/symbols",
    tag = "search",
    operation_id = "searchSymbols",
    params(SymbolQuery, PageQuery),
    responses((status = 200, body = SymbolDefinitions)),
)]
async fn symbols(
    State(state): State<Arc<AppState>>,
    Extension(search): Extension<CodeSearch>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<SymbolQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let scope = scope(&state, &viewer, query.owner.as_deref()).await?;
    let name_match = match query.exact {
        true => NameMatch::Exact,
        false => NameMatch::Prefix,
    };
    search.coverage(&viewer, scope).await?;
    let results = search.search_symbols(&viewer, scope, &query.q, name_match, paging.slice());
    let results = results.await?;
    let total = results.total;
    Ok(paging.respond(&SymbolDefinitions::new(base.as_str(), results), total))
}

/// Reports how much of the code that the caller may read is in this frontend's index.
#[utoipa::path(
    get,
    path = "/search/code/status",
    tag = "search",
    operation_id = "searchCodeStatus",
    responses((status = 200, body = CodeIndexStatus)),
)]
async fn status(
    Extension(search): Extension<CodeSearch>,
    Extension(viewer): Extension<Viewer>,
) -> Result<Json<CodeIndexStatus>, ApiError> {
    Ok(Json(search.coverage(&viewer, Scope::Site).await?.into()))
}

//! The names that stay with their first source.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use domain::name_bindings;
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, SiteAdmin};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A name that no other source may serve.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct BoundName {
    /// The text by which it is freed.
    id: String,
    /// `action`, `id_token`, `image`, `package` or `remote`.
    kind: String,
    /// The package type; empty for other names.
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    /// A description of what it is bound to.
    source: String,
    /// The account of that source; null if there is none.
    owner: Option<String>,
    /// Whether another source has been refused the name.
    is_refused: bool,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct BoundNameQuery {
    /// Text that the name contains.
    q: Option<String>,
}

/// Lists the bound names, first those that another source was refused.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/admin/bound-names",
    tag = "admin",
    operation_id = "adminListBoundNames",
    params(BoundNameQuery, PageQuery),
    responses((status = 200, body = [BoundName])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Query(query): Query<BoundNameQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let text = query.q.unwrap_or_default();
    let page = name_bindings::list(&state.forge.db, text.trim(), paging.slice()).await?;
    let names = Vec::from_iter(page.items.into_iter().map(|it| BoundName {
        id: it.id(),
        kind: it.kind.as_str().to_owned(),
        package_type: it.package_type,
        name: it.name,
        source: it.source,
        owner: it.owner,
        is_refused: it.is_refused,
    }));
    Ok(paging.respond(&names, page.total))
}

/// Frees a bound name.
///
/// Whatever has the name next is trusted in place of its first source. Gitea has no such route.
#[utoipa::path(
    delete,
    path = "/admin/bound-names/{id}",
    tag = "admin",
    operation_id = "adminFreeBoundName",
    params(("id" = String, Path, description = "The `id` in the list, with `%2F` for slashes")),
    responses((status = 204)),
)]
pub(super) async fn free(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path(id): Path<String>,
) -> Result<StatusCode, ApiError> {
    match name_bindings::free(&state.forge.db, &id).await? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(ApiError::new(
            StatusCode::NOT_FOUND,
            "this name is not bound; take its `id` from GET /admin/bound-names",
        )),
    }
}

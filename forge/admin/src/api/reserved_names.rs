//! The former names that no other account may take.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, SiteAdmin};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

/// A former name of an account that has or had packages or actions.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReservedName {
    name: String,
    /// The account's present name; null if it was deleted.
    account: Option<String>,
    has_packages: bool,
    has_actions: bool,
}

/// Lists the reserved names.
///
/// Gitea has no such route.
#[utoipa::path(
    get,
    path = "/admin/reserved-names",
    tag = "admin",
    operation_id = "adminListReservedNames",
    params(PageQuery),
    responses((status = 200, body = [ReservedName])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    paging: Paging,
) -> Result<Response, ApiError> {
    let page = state
        .forge
        .accounts
        .reserved_names("", paging.slice())
        .await?;
    let names = Vec::from_iter(page.items.into_iter().map(|it| ReservedName {
        name: it.name,
        account: it.account,
        has_packages: it.has_packages,
        has_actions: it.has_actions,
    }));
    Ok(paging.respond(&names, page.total))
}

/// Frees a reserved name.
///
/// Addresses with the name stop working, and anyone can take it. Gitea has no such route.
#[utoipa::path(
    delete,
    path = "/admin/reserved-names/{name}",
    tag = "admin",
    operation_id = "adminFreeReservedName",
    params(("name" = String, Path, description = "The reserved name")),
    responses((status = 204)),
)]
pub(super) async fn free(
    State(state): State<Arc<AppState>>,
    _: SiteAdmin,
    Path(name): Path<String>,
) -> Result<StatusCode, ApiError> {
    match state.forge.accounts.free_name(&name).await? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(ApiError::new(
            StatusCode::NOT_FOUND,
            "this name is not reserved",
        )),
    }
}

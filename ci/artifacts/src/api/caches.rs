//! Routes for caches.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use frontend_core::api::Query;
use frontend_core::api::paging::PageQuery;
use frontend_core::permission::{Actions, Read, Repo, Write};
use frontend_core::time::rfc3339;
use http::StatusCode;
use platform_db::Page;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Pages, PerPage};
use crate::archive::{Archive, Kind, Result};
use crate::{Artifacts, CacheFilter};

/// Files that a job saved for later ones.
#[derive(Serialize, ToSchema)]
struct ActionCache {
    id: i64,
    /// The ref of the run that saved it.
    r#ref: String,
    key: String,
    /// A hash of its paths and its format.
    version: String,
    last_accessed_at: String,
    created_at: String,
    size_in_bytes: u64,
}

/// A list of caches.
#[derive(Serialize, ToSchema)]
pub(super) struct ActionCacheList {
    total_count: u64,
    actions_caches: Vec<ActionCache>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Search {
    /// A full ref, or the name of a branch.
    r#ref: Option<String>,
    /// The start of the key.
    key: Option<String>,
    /// `last_accessed_at` (the default), `created_at` or `size_in_bytes`.
    sort: Option<String>,
    /// `desc` (the default) or `asc`.
    direction: Option<String>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Selection {
    /// A full ref, or the name of a branch.
    r#ref: Option<String>,
    /// The whole key.
    key: String,
}

impl ActionCacheList {
    fn new(caches: Vec<Archive>, total_count: u64) -> Self {
        let caches = caches.into_iter().map(|it| ActionCache {
            id: it.id,
            last_accessed_at: rfc3339(it.last_used()),
            created_at: rfc3339(it.created),
            size_in_bytes: it.size,
            r#ref: it.scope,
            key: it.name,
            version: it.version,
        });
        Self {
            total_count,
            actions_caches: caches.collect(),
        }
    }
}

/// Lists the caches of a repository.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/caches",
    tag = "repository",
    operation_id = "listActionCaches",
    params(Search, PageQuery, PerPage),
    responses((status = 200, body = ActionCacheList)),
)]
pub(super) async fn list(
    repo: Repo<Read, Actions>,
    Extension(store): Extension<Artifacts>,
    Query(search): Query<Search>,
    pages: Pages,
) -> Result<Response> {
    let Search {
        r#ref,
        key,
        sort,
        direction,
    } = search;
    let filter = CacheFilter {
        r#ref,
        key,
        sort,
        direction,
    };
    let Page { items, total } = store.caches(repo.key, &filter, pages.slice).await?;
    Ok(pages.respond(&ActionCacheList::new(items, total), total))
}

/// Deletes up to 500 caches with a key, and returns them.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/actions/caches",
    tag = "repository",
    operation_id = "deleteActionCachesByKey",
    params(Selection),
    responses((status = 200, body = ActionCacheList)),
)]
pub(super) async fn delete_by_key(
    repo: Repo<Write, Actions>,
    Extension(store): Extension<Artifacts>,
    Query(selection): Query<Selection>,
) -> Result<Json<ActionCacheList>> {
    let caches = store
        .delete_caches(repo.key, &selection.key, selection.r#ref.as_deref())
        .await?;
    let count = caches.len() as u64;
    Ok(Json(ActionCacheList::new(caches, count)))
}

/// Deletes a cache.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/actions/caches/{cache_id}",
    tag = "repository",
    operation_id = "deleteActionCache",
    params(("cache_id" = i64, Path, description = "The cache id")),
    responses((status = 204)),
)]
pub(super) async fn delete(
    repo: Repo<Write, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<StatusCode> {
    let cache = store.get(repo.key, Kind::Cache, id).await?;
    store.delete(&[cache]).await?;
    Ok(StatusCode::NO_CONTENT)
}

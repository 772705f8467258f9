//! Caches.

use ci_artifacts::{Archive, CacheFilter, Kind};
use github_core::{Paging, Query, Result, Routes, Time, no_content, ok};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::request::{ReadActions, WriteActions};

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/actions", rest].concat();
    Routes::new()
        .get(&path("/caches"), list)
        .delete(&path("/caches"), delete_by_key)
        .delete(&path("/caches/{cache_id}"), delete)
        .get(&path("/cache/usage"), usage)
}

#[derive(Serialize)]
struct Cache {
    id: i64,
    r#ref: String,
    key: String,
    version: String,
    last_accessed_at: Time,
    created_at: Time,
    size_in_bytes: u64,
}

#[derive(Deserialize)]
struct Selection {
    key: String,
    r#ref: Option<String>,
}

fn describe(caches: Vec<Archive>) -> Vec<Cache> {
    let models = caches.into_iter().map(|it| Cache {
        id: it.id,
        last_accessed_at: it.last_used().into(),
        created_at: it.created.into(),
        size_in_bytes: it.size,
        r#ref: it.scope,
        key: it.name,
        version: it.version,
    });
    models.collect()
}

async fn list(
    ReadActions(request): ReadActions,
    Query(filter): Query<CacheFilter>,
    paging: Paging,
) -> Result {
    let (store, key) = (&request.artifacts, request.repo.key);
    let page = store.caches(key, &filter, paging.slice()).await?;
    Ok(paging.respond_counted("actions_caches", &describe(page.items), page.total))
}

async fn delete_by_key(
    WriteActions(request): WriteActions,
    Query(query): Query<Selection>,
) -> Result {
    let (store, git_ref) = (&request.artifacts, query.r#ref.as_deref());
    let caches = store
        .delete_caches(request.repo.key, &query.key, git_ref)
        .await?;
    Ok(ok(
        &json!({ "total_count": caches.len(), "actions_caches": describe(caches) }),
    ))
}

async fn delete(WriteActions(request): WriteActions) -> Result {
    let (store, id) = (&request.artifacts, request.id("cache_id")?);
    let cache = store.get(request.repo.key, Kind::Cache, id).await?;
    store.delete(&[cache]).await?;
    Ok(no_content())
}

async fn usage(ReadActions(request): ReadActions) -> Result {
    let (count, bytes) = request.artifacts.cache_usage(request.repo.key).await?;
    Ok(ok(&json!({
        "full_name": request.repo.full_name(),
        "active_caches_count": count,
        "active_caches_size_in_bytes": bytes,
    })))
}

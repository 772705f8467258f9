//! The first cache service, which `@actions/cache` uses on hosts other than GitHub's.

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use frontend_core::api::{ApiError, Query};
use frontend_core::time::rfc3339;
use http::request::Parts;
use http::{StatusCode, Uri, header};
use platform_db::sql;
use serde::Deserialize;
use serde_json::json;

use super::{Call, Refusal};
use crate::archive::{Archive, Kind, Result, State};
use crate::limits::JOB_URL_LIFE;
use crate::upload::{Place, no_upload};

#[derive(Deserialize)]
struct Search {
    /// The key and the restore keys, with commas between them.
    keys: String,
    version: String,
}

#[derive(Deserialize)]
struct Reservation {
    key: String,
    version: String,
    #[serde(rename = "cacheSize")]
    size: Option<u64>,
}

#[derive(Deserialize)]
struct Commit {
    size: u64,
}

pub(super) async fn find(call: Call, uri: Uri) -> Result<Response, Refusal> {
    let Query(search) = Query::<Search>::parse(&uri)?;
    let keys = Vec::from_iter(search.keys.split(',').filter(|key| !key.is_empty()));
    let Some(cache) = call
        .store
        .find_cache(&call.job, &keys, &search.version)
        .await?
    else {
        return Ok(StatusCode::NO_CONTENT.into_response());
    };
    let entry = json!({
        "archiveLocation": call.store.download_url(&call.base, cache.id, JOB_URL_LIFE).await?,
        "cacheKey": cache.name,
        "cacheVersion": cache.version,
        "scope": cache.scope,
        "creationTime": rfc3339(cache.created),
    });
    Ok(Json(entry).into_response())
}

pub(super) async fn reserve(call: Call, body: Body) -> Result<Response, Refusal> {
    let Reservation { key, version, size } = call.read(body).await?;
    if size > Some(call.store.max_size(Kind::Cache)) {
        return Err(call.store.too_large(Kind::Cache).into());
    }
    let id = call.store.reserve_cache(&call.job, &key, &version).await?;
    Ok((StatusCode::CREATED, Json(json!({"cacheId": id}))).into_response())
}

async fn own_cache(call: &Call, id: i64) -> Result<Archive> {
    let is_own = |it: &Archive| it.kind == Kind::Cache && it.job_id == call.job.job.id;
    call.store
        .find(id)
        .await?
        .filter(is_own)
        .ok_or_else(no_upload)
}

/// Returns the name of the block at an offset. Names sort as their offsets do.
fn block_name(offset: u64) -> String {
    format!("{offset:020}")
}

pub(super) async fn upload(
    call: Call,
    Path(id): Path<i64>,
    request: Parts,
    body: Body,
) -> Result<StatusCode, Refusal> {
    let cache = own_cache(&call, id).await?;
    let range = || {
        let range = request.headers.get(header::CONTENT_RANGE)?.to_str().ok()?;
        let (first, last) = range
            .strip_prefix("bytes ")?
            .split_once('/')?
            .0
            .split_once('-')?;
        let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
        Some((first, last.checked_sub(first)?.checked_add(1)?))
    };
    let (offset, size) =
        range().ok_or_else(|| ApiError::invalid("Content-Range must be `bytes FIRST-LAST/*`"))?;
    // The block waits for a permit of its own.
    drop(call.permit);
    call.store
        .put_block(
            (&call.job.repository, &cache),
            &block_name(offset),
            Some(size),
            &request,
            body,
        )
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

pub(super) async fn commit(
    call: Call,
    Path(id): Path<i64>,
    body: Body,
) -> Result<StatusCode, Refusal> {
    let (Commit { size }, store) = (call.read(body).await?, &call.store);
    let mut cache = own_cache(&call, id).await?;
    if cache.state == State::Uploading {
        let blocks = sql!(
            "SELECT name, size FROM ci_archive_blocks WHERE archive_id = $1 ORDER BY name",
            id
        );
        let blocks: Vec<(String, u64)> = store.db.fetch_all(blocks).await?;
        let mut offset = 0;
        for (name, size) in &blocks {
            if *name != block_name(offset) {
                return Err(ApiError::invalid(format!(
                    "no part of the upload starts at byte {offset}"
                ))
                .into());
            }
            offset += size;
        }
        let names = Vec::from_iter(blocks.iter().map(|(name, _)| name.as_str()));
        cache = store.join(&call.job.repository, &cache, &names).await?;
    }
    store
        .finish(
            &Place::cache(&call.job, &cache.name, &cache.version),
            &cache,
            size,
            None,
        )
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

//! The artifact service and the second cache service, in Twirp's JSON encoding.

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use frontend_core::api::ApiError;
use frontend_core::time::{parse_rfc3339, rfc3339};
use http::StatusCode;
use platform_db::sql;
use serde::{Deserialize, Deserializer, de};
use serde_json::{Value, json};

use super::{Call, Refusal};
use crate::archive::{Archive, Kind, Result, select};
use crate::limits::{DAY, JOB_URL_LIFE, NAME_BYTES};
use crate::upload::Place;

/// The fields of all requests. Protocol Buffers allow two spellings of each name.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Request {
    #[serde(alias = "workflowRunBackendId")]
    workflow_run_backend_id: Option<String>,
    name: String,
    #[serde(alias = "expiresAt")]
    expires_at: Option<String>,
    /// An addition for the built-in action, which so needs no clock.
    retention_days: Option<u64>,
    #[serde(alias = "mimeType")]
    mime_type: Option<String>,
    #[serde(
        alias = "size_bytes",
        alias = "sizeBytes",
        deserialize_with = "integer"
    )]
    size: u64,
    hash: Option<String>,
    #[serde(alias = "nameFilter")]
    name_filter: Option<String>,
    #[serde(alias = "idFilter", deserialize_with = "integer")]
    id_filter: u64,
    key: String,
    #[serde(alias = "restoreKeys")]
    restore_keys: Option<Vec<String>>,
    /// A cache's version, or the number of the artifact protocol.
    version: Value,
}

/// Reads a 64-bit integer, which may be written as a string.
fn integer<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::Null => Ok(0),
        Value::String(text) => text.parse().map_err(de::Error::custom),
        value => u64::deserialize(value).map_err(de::Error::custom),
    }
}

fn unknown_method() -> Refusal {
    ApiError::new(StatusCode::NOT_FOUND, "the service has no such method").into()
}

pub(super) async fn artifacts(
    call: Call,
    Path(method): Path<String>,
    body: Body,
) -> Result<Json<Value>, Refusal> {
    let (request, store) = (call.read::<Request>(body).await?, &call.store);
    if (request.workflow_run_backend_id.as_ref())
        .is_some_and(|id| *id != call.job.run.id.to_string())
    {
        return Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "a job can reach only the artifacts of its own run",
        )
        .into());
    }
    let place = Place::artifact(&call.job, &request.name);
    let stored = async || -> Result<Archive> {
        let query = place.select(sql!("state = 'stored' AND expires > $1", store.db.now()));
        store
            .db
            .fetch_optional(query)
            .await?
            .ok_or_else(|| Kind::Artifact.missing())
    };
    Ok(Json(match method.as_str() {
        "CreateArtifact" => {
            json!({"ok": true, "signed_upload_url": create_artifact(&call, &place, &request).await?})
        }
        "FinalizeArtifact" => {
            let artifact = store.upload_at(&place).await?;
            store
                .finish(&place, &artifact, request.size, request.hash.as_deref())
                .await?;
            json!({"ok": true, "artifact_id": artifact.id.to_string()})
        }
        "ListArtifacts" => list_artifacts(&call, &request).await?,
        "GetSignedArtifactURL" => {
            let id = stored().await?.id;
            json!({"signed_url": store.download_url(&call.base, id, JOB_URL_LIFE).await?})
        }
        "DeleteArtifact" => {
            let artifact = [stored().await?];
            store.delete(&artifact).await?;
            json!({"ok": true, "artifact_id": artifact[0].id.to_string()})
        }
        _ => return Err(unknown_method()),
    }))
}

/// Returns the URL for the upload.
async fn create_artifact(call: &Call, place: &Place<'_>, request: &Request) -> Result<String> {
    const FORBIDDEN: &str = r#"":<>|*?\/"#;
    let (store, name) = (&call.store, request.name.as_str());
    if matches!(name, "" | "." | "..")
        || name.len() > NAME_BYTES
        || name.contains(|it: char| it.is_control() || FORBIDDEN.contains(it))
    {
        return Err(ApiError::invalid(format!(
            "an artifact's name must be a file name of 1 to {NAME_BYTES} bytes, without control characters or any of {FORBIDDEN}"
        )));
    }
    let mut days = request.retention_days.filter(|days| *days > 0);
    if let Some(time) = &request.expires_at {
        let (seconds, _) = parse_rfc3339(time)
            .ok_or_else(|| ApiError::invalid("expires_at is not an RFC 3339 time"))?;
        let seconds = u64::try_from(seconds)
            .unwrap_or(0)
            .saturating_sub(store.db.now().seconds());
        // The client adds whole days to its own clock.
        days = Some((seconds + DAY.as_secs() / 2) / DAY.as_secs());
    }
    let most = store
        .engine
        .policy(&call.job.repository)
        .await?
        .retention_days
        .unwrap_or_default();
    let days = days
        .and_then(|days| u32::try_from(days).ok())
        .unwrap_or(most)
        .min(most)
        .max(1);
    let is_zip = request
        .mime_type
        .as_ref()
        .is_none_or(|it| it == "application/zip");
    let id = store.reserve(place, is_zip, DAY * days).await?;
    store.upload_url(&call.base, id).await
}

async fn list_artifacts(call: &Call, request: &Request) -> Result<Value> {
    let rest = "WHERE run_id = $1 AND kind = 'artifact' AND state = 'stored' AND expires > $2 ORDER BY name";
    let db = &call.store.db;
    let mut artifacts: Vec<Archive> = db
        .fetch_all(select(sql!(rest, call.job.run.id, db.now())))
        .await?;
    artifacts.retain(|it| {
        request
            .name_filter
            .as_ref()
            .is_none_or(|name| *name == it.name)
    });
    artifacts.retain(|it| [0, it.id.cast_unsigned()].contains(&request.id_filter));
    let artifacts = artifacts.iter().map(|it| {
        json!({
            "workflow_run_backend_id": it.run_id.to_string(),
            "workflow_job_run_backend_id": it.job_id.to_string(),
            "database_id": it.id.to_string(),
            "name": it.name,
            "size": it.size.to_string(),
            "created_at": rfc3339(it.created),
            "digest": format!("sha256:{}", it.digest),
        })
    });
    Ok(json!({"artifacts": Vec::from_iter(artifacts)}))
}

pub(super) async fn caches(
    call: Call,
    Path(method): Path<String>,
    body: Body,
) -> Result<Json<Value>, Refusal> {
    let (request, store) = (call.read::<Request>(body).await?, &call.store);
    let (key, version) = (
        request.key.as_str(),
        request.version.as_str().unwrap_or_default(),
    );
    Ok(Json(match method.as_str() {
        "CreateCacheEntry" => match store.reserve_cache(&call.job, key, version).await {
            Ok(id) => {
                json!({"ok": true, "signed_upload_url": store.upload_url(&call.base, id).await?})
            }
            Err(error) if error.status() == StatusCode::FORBIDDEN => {
                json!({"ok": false, "message": error.message()})
            }
            Err(error) => return Err(error.into()),
        },
        "FinalizeCacheEntryUpload" => {
            let place = Place::cache(&call.job, key, version);
            let cache = store.upload_at(&place).await?;
            store.finish(&place, &cache, request.size, None).await?;
            json!({"ok": true, "entry_id": cache.id.to_string()})
        }
        "GetCacheEntryDownloadURL" => {
            let mut keys = vec![key];
            keys.extend(
                request
                    .restore_keys
                    .iter()
                    .flatten()
                    .map(String::as_str)
                    .filter(|it| !it.is_empty()),
            );
            match store.find_cache(&call.job, &keys, version).await? {
                Some(cache) => {
                    let url = store
                        .download_url(&call.base, cache.id, JOB_URL_LIFE)
                        .await?;
                    json!({"ok": true, "signed_download_url": url, "matched_key": cache.name})
                }
                None => json!({"ok": false}),
            }
        }
        _ => return Err(unknown_method()),
    }))
}

//! Signed URLs, which take and give content as Azure's block blobs do.

use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use ci_engine::Status;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::{BaseUrl, read_body};
use frontend_core::signed_token::{Purpose, SigningKey};
use http::request::Parts;
use http::{StatusCode, header};
use serde::{Deserialize, Serialize};

use super::Refusal;
use crate::Artifacts;
use crate::archive::{self, Archive, Result};
use crate::caches::check_id;
use crate::limits::{BLOCK_LIST_BYTES, UPLOAD_BLOCKS, UPLOAD_TIMEOUT};
use crate::upload::no_upload;

/// Azure's library needs a path that can be read as an account, a container and a blob.
pub(super) const PATH: &str = "/api/actions_pipeline/blobs";

const PURPOSE: Purpose = Purpose::Module("DevFlow Code 2026-12-26 URLs of CI artifacts and caches");

/// The content of a signature.
#[derive(PartialEq, Serialize, Deserialize)]
enum Grant {
    Upload(i64),
    Download(i64),
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Parameters {
    sig: String,
    comp: String,
    blockid: String,
}

impl Artifacts {
    pub(super) async fn upload_url(&self, base: &BaseUrl, id: i64) -> Result<String> {
        self.signed_url(base, Grant::Upload(id), UPLOAD_TIMEOUT)
            .await
    }

    pub(crate) async fn download_url(
        &self,
        base: &BaseUrl,
        id: i64,
        life: Duration,
    ) -> Result<String> {
        self.signed_url(base, Grant::Download(id), life).await
    }

    async fn signed_url(&self, base: &BaseUrl, grant: Grant, life: Duration) -> Result<String> {
        let key = SigningKey::of(&self.engine.state, PURPOSE).await?;
        let (Grant::Upload(id) | Grant::Download(id)) = grant;
        Ok(format!(
            "{}{PATH}/{id}?sig={}",
            base.as_str(),
            key.sign(&grant, self.db.now().plus(life))
        ))
    }

    /// Returns the archive of a request whose signature has this grant.
    async fn verify(&self, request: &Parts, grant: Grant) -> Result<(Archive, Parameters)> {
        let Query(parameters) = Query::<Parameters>::parse(&request.uri)?;
        let key = SigningKey::of(&self.engine.state, PURPOSE).await?;
        let (Grant::Upload(id) | Grant::Download(id)) = grant;
        if key.verify(&parameters.sig, self.db.now()) != Some(grant) {
            return Err(ApiError::new(
                StatusCode::FORBIDDEN,
                "the URL's signature is wrong or has expired",
            ));
        }
        let missing = || ApiError::new(StatusCode::NOT_FOUND, "the artifact or cache was deleted");
        Ok((self.find(id).await?.ok_or_else(missing)?, parameters))
    }
}

pub(super) async fn download(
    State(store): State<Artifacts>,
    Path(id): Path<i64>,
    mut request: Parts,
) -> Result<Response, Refusal> {
    let (archive, _) = store.verify(&request, Grant::Download(id)).await?;
    if let Some(range) = request.headers.remove("x-ms-range") {
        request.headers.insert(header::RANGE, range);
    }
    Ok(store.serve(&archive, &request).await?)
}

/// Takes the whole content, a block, or the list of the blocks that make up the content.
pub(super) async fn upload(
    State(store): State<Artifacts>,
    Path(id): Path<i64>,
    request: Parts,
    body: Body,
) -> Result<Response, Refusal> {
    let (archive, parameters) = store.verify(&request, Grant::Upload(id)).await?;
    let state = &store.engine.state;
    let job = store.engine.find_job(archive.job_id).await?;
    let is_open = archive.state == archive::State::Uploading
        && job.is_some_and(|it| it.status == Status::InProgress);
    let repository = state
        .forge
        .repositories
        .by_key(archive.repository_id)
        .await?;
    let repository = repository.filter(|_| is_open).ok_or_else(no_upload)?;
    let upload = (&repository, &archive);
    match parameters.comp.as_str() {
        "" => {
            store.put_block(upload, "", None, &request, body).await?;
            store.join(&repository, &archive, &[""]).await?;
        }
        "block" => {
            check_id("a block's id", &parameters.blockid)?;
            store
                .put_block(upload, &parameters.blockid, None, &request, body)
                .await?;
        }
        "blocklist" => {
            let _permit = state
                .pushes
                .enter(Tenant::of_jobs(&repository), Cost::of_push(None))
                .await?;
            let list = read_body(body, &state.runtime, BLOCK_LIST_BYTES).await?;
            store
                .join(
                    &repository,
                    &archive,
                    &block_ids(&String::from_utf8_lossy(&list))?,
                )
                .await?;
        }
        _ => return Err(ApiError::invalid("`comp` must be `block` or `blocklist`").into()),
    }
    Ok((StatusCode::CREATED, [("x-ms-request-id", id.to_string())]).into_response())
}

/// Reads `<BlockList><Latest>ID</Latest>…</BlockList>`. Ids are Base64, so they need no unescaping.
fn block_ids(xml: &str) -> Result<Vec<&str>> {
    let tags = xml.split('<').filter_map(|it| it.split_once('>'));
    let blocks = tags.filter(|(tag, _)| matches!(*tag, "Latest" | "Committed" | "Uncommitted"));
    let ids = Vec::from_iter(blocks.map(|(_, id)| id.trim()));
    if !xml.contains("<BlockList") || ids.len() > UPLOAD_BLOCKS {
        return Err(ApiError::invalid(format!(
            "the body must be a BlockList of at most {UPLOAD_BLOCKS} blocks"
        )));
    }
    ids.iter().try_for_each(|id| check_id("a block's id", id))?;
    Ok(ids)
}

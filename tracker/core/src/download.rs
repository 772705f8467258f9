//! Downloading attachments, also with an access token.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

use axum::body::Body;
use axum::extract::{Path, Request};
use axum::response::Response;
use domain::{Action, DbError, Viewer};
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::permission::authenticate_download;
use frontend_core::request::{Peer, encode_path, set_file_policies};
use http::request::Parts;
use http::{HeaderValue, Method, StatusCode, header};
use platform_blobs::Blob;
use platform_db::scope;
use platform_db::{Db, sql};
use storage_node_api::DedupDomain;

use crate::attachments::{SELECT, is_uuid};
use crate::error::Result;
use crate::kept_uploads::NO_ISSUE;
use crate::limits::{COUNTED_ATTACHMENTS, ROWS_PER_QUERY};
use crate::{Attachment, AttachmentId, Tracker, TrackerError, authorize_any, authorize_upload};

/// The downloads that this frontend has not yet written.
#[derive(Debug, Default)]
pub(crate) struct DownloadCounts(Mutex<HashMap<AttachmentId, u64>>);

impl DownloadCounts {
    fn add(&self, id: AttachmentId) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if counts.len() < COUNTED_ATTACHMENTS || counts.contains_key(&id) {
            *counts.entry(id).or_default() += 1;
        }
    }

    /// Writes the counts. Those that cannot be written are dropped.
    pub(crate) async fn flush(&self, db: &Db) {
        const UPDATE: &str =
            "UPDATE issue_attachments SET downloads = downloads + $2 WHERE id = $1";
        let counts = Vec::from_iter(
            self.0
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .drain(),
        );
        for counts in counts.chunks(ROWS_PER_QUERY) {
            let batch: Vec<_> = counts
                .iter()
                .map(|(id, count)| sql!(UPDATE, id, count))
                .collect();
            if let Err(error) = db.execute(batch).await {
                return tracing::warn!(%error, "cannot write attachment download counts");
            }
        }
    }
}

fn viewer(parts: &Parts) -> &Viewer {
    parts.extensions.get().unwrap_or(&Viewer::Anonymous)
}

/// `GET /attachments/{uuid}`. Only images, audio and video are shown inline, and nothing can run.
pub(crate) async fn download(
    tracker: Tracker,
    Path(uuid): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let (state, (mut parts, _)) = (&tracker.state, request.into_parts());
    let mut found = find(&tracker, viewer(&parts), &uuid).await;
    if found.is_err() && authenticate_download(&mut parts, state).await? {
        found = find(&tracker, viewer(&parts), &uuid).await;
    }
    let attachment = found?;
    let tenant = Tenant::of(viewer(&parts), Peer::of(&parts.extensions));
    let permit = state
        .fetches
        .enter(tenant, Cost::of_fetch(Some(attachment.size)))
        .await?;
    let invalid = |_| DbError::Decode(format!("{:?} is not a digest", attachment.sha256));
    let domain = DedupDomain(attachment.domain.cast_unsigned());
    let blob = Blob::new(
        domain,
        attachment.sha256.parse().map_err(invalid)?,
        attachment.size,
    );
    let mut response = state
        .forge
        .blobs
        .serve(&blob, &parts.method, &parts.headers)
        .await?;
    if parts.method == Method::GET && response.status() == StatusCode::OK {
        let (tracker, id) = (tracker.clone(), attachment.id);
        scope::defer(Box::new(move || tracker.downloads.add(id)));
    }
    let headers = response.headers_mut();
    set_file_policies(headers);
    let mut disposition = "attachment";
    if let Some(media_type) = frontend_markup::media_type(&attachment.name) {
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
        disposition = "inline";
    }
    let plain = attachment.name.replace(
        |c: char| !c.is_ascii_alphanumeric() && !" .-".contains(c),
        "_",
    );
    let encoded = encode_path(&attachment.name);
    if let Ok(value) = HeaderValue::try_from(format!(
        "{disposition}; filename=\"{plain}\"; filename*=UTF-8''{encoded}"
    )) {
        headers.insert(header::CONTENT_DISPOSITION, value);
    }
    Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
}

async fn find(tracker: &Tracker, viewer: &Viewer, uuid: &str) -> Result<Attachment> {
    if !is_uuid(uuid) {
        return Err(TrackerError::NotFound);
    }
    let found = tracker
        .db
        .fetch_optional(sql!(format!("{SELECT} uuid = $1"), uuid))
        .await?;
    let Some(attachment) = found.filter(|it: &Attachment| it.issue_id != Some(NO_ISSUE)) else {
        return tracker.kept_upload(viewer, uuid).await;
    };
    let repository = tracker
        .state
        .forge
        .repositories
        .visible(viewer, &[attachment.repository_id])
        .await?
        .pop();
    let repository = repository.ok_or(TrackerError::NotFound)?;
    match attachment.issue_id {
        Some(issue) => tracker
            .reload(issue)
            .await?
            .authorize(viewer, &repository, Action::Read)?,
        None if viewer.account() == Some(attachment.uploader_id) => {
            authorize_any(viewer, &repository, Action::Read).or_else(|error| {
                authorize_upload(viewer, &repository)
                    .map(drop)
                    .or(Err(error))
            })?
        }
        None => return Err(TrackerError::NotFound),
    }
    Ok(attachment)
}

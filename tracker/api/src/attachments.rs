//! The attachments of bodies and comments.

use axum::Json;
use axum::extract::{Path, Request};
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Administer, Read, Repo};
use frontend_core::request::Peer;
use frontend_core::routes;
use frontend_core::routing::ApiRoute;
use frontend_ui::error::PageError;
use frontend_ui::form::MultipartForm;
use futures_util::stream;
use http::{StatusCode, header};
use serde::Deserialize;
use tracker_core::{AttachmentId, Tracker, models};
use utoipa::ToSchema;

use crate::context::{ApiResult, Created, Edit, Target, created};

/// The form field that carries an upload.
const FILE_FIELD: &str = "attachment";

pub(crate) fn routes() -> Vec<ApiRoute> {
    let (all, one) = (routes!(list, upload), routes!(get, rename, delete));
    let path = "/repos/{owner}/{repo}/issues/comments/{comment_id}/assets";
    let all_ids = [
        "issueListIssueCommentAttachments",
        "issueCreateIssueCommentAttachment",
    ];
    let one_ids = [
        "issueGetIssueCommentAttachment",
        "issueEditIssueCommentAttachment",
        "issueDeleteIssueCommentAttachment",
    ];
    vec![
        all.alias(path, &all_ids),
        one.alias(&format!("{path}/{{attachment_id}}"), &one_ids),
        all,
        one,
        routes!(delete_pasted),
    ]
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct UploadQuery {
    /// The attachment's name; that of the file by default.
    name: Option<String>,
}

/// A multipart upload.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "it only describes the form, which is streamed")]
struct AttachmentUpload {
    #[schema(value_type = String, format = Binary)]
    attachment: Vec<u8>,
}

/// The fields of an attachment to change.
#[derive(Debug, Deserialize, ToSchema)]
struct EditAttachmentOptions {
    /// The new name. An empty one keeps the old.
    #[serde(default)]
    name: String,
}

#[derive(Deserialize)]
struct AttachmentPath {
    attachment_id: i64,
}

/// Lists all attachments of a body or a comment.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/assets", operation_id = "issueListIssueAttachments",
    responses((status = 200, body = [models::Attachment])),
)]
async fn list(cx: Target<Read>) -> ApiResult<Json<Vec<models::Attachment>>> {
    let all = cx
        .tracker
        .attachments(&cx.viewer, &cx.repo, cx.post())
        .await?;
    Ok(Json(
        all.iter()
            .map(|it| models::Attachment::new(it, &cx.base))
            .collect(),
    ))
}

/// Attaches a file to a body or a comment.
#[utoipa::path(
    post, path = "/repos/{owner}/{repo}/issues/{index}/assets", operation_id = "issueCreateIssueAttachment",
    params(UploadQuery), request_body(content((AttachmentUpload = "multipart/form-data"))),
    responses(
        (status = 201, body = models::Attachment),
        (status = 400, description = "The form is malformed or has no file"),
        (status = 413, description = "The file is too large"),
    ),
)]
async fn upload(
    cx: Target<Edit>,
    Query(query): Query<UploadQuery>,
    request: Request,
) -> ApiResult<Created<models::Attachment>> {
    let state = &cx.tracker.state;
    let length = request.headers().get(header::CONTENT_LENGTH);
    let cost = Cost::of_push(length.and_then(|value| value.to_str().ok()?.parse().ok()));
    let tenant = Tenant::of(&cx.viewer, Peer::of(request.extensions()));
    let _permit = state.pushes.enter(tenant, cost).await?;
    let from_page = |error: PageError| ApiError::new(error.status, error.message);
    let mut form = MultipartForm::without_csrf_check(request, state).map_err(from_page)?;
    while let Some(file) = form.next_file(u64::MAX).await.map_err(from_page)? {
        if file.field != FILE_FIELD {
            continue;
        }
        // Some clients send the file's whole path.
        let file_name = file
            .file_name
            .rsplit(['/', '\\'])
            .next()
            .unwrap_or_default();
        let name = query.name.unwrap_or_else(|| file_name.to_owned());
        let chunks = stream::unfold(file, |mut file| async move {
            let chunk = file.chunk().await.map_err(|error| error.message);
            Some((chunk.transpose()?, file))
        });
        let stored = cx
            .tracker
            .upload(&cx.viewer, &cx.repo, Some(cx.post()), &name, None, chunks);
        return Ok(created(Json(models::Attachment::new(
            &Box::pin(stored).await?,
            &cx.base,
        ))));
    }
    let message = format!("the form has no file in the field `{FILE_FIELD}`");
    Err(ApiError::new(StatusCode::BAD_REQUEST, message))
}

/// Gets an attachment's description.
#[utoipa::path(
    get, path = "/repos/{owner}/{repo}/issues/{index}/assets/{attachment_id}",
    operation_id = "issueGetIssueAttachment", responses((status = 200, body = models::Attachment)),
)]
async fn get(
    cx: Target<Read>,
    Path(path): Path<AttachmentPath>,
) -> ApiResult<Json<models::Attachment>> {
    let id = AttachmentId(path.attachment_id);
    let found = cx
        .tracker
        .attachment(&cx.viewer, &cx.repo, cx.post(), id)
        .await?;
    Ok(Json(models::Attachment::new(&found, &cx.base)))
}

/// Renames an attachment.
#[utoipa::path(
    patch, path = "/repos/{owner}/{repo}/issues/{index}/assets/{attachment_id}",
    operation_id = "issueEditIssueAttachment",
    request_body = EditAttachmentOptions, responses((status = 201, body = models::Attachment)),
)]
async fn rename(
    cx: Target<Edit>,
    Path(path): Path<AttachmentPath>,
    Body(input): Body<EditAttachmentOptions>,
) -> ApiResult<Created<models::Attachment>> {
    let (id, post) = (AttachmentId(path.attachment_id), cx.post());
    let renamed = match input.name.as_str() {
        "" => {
            cx.tracker
                .attachment(&cx.viewer, &cx.repo, post, id)
                .await?
        }
        name => {
            cx.tracker
                .rename_attachment(&cx.viewer, &cx.repo, post, id, name)
                .await?
        }
    };
    Ok(created(Json(models::Attachment::new(&renamed, &cx.base))))
}

/// Deletes an attachment.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/issues/{index}/assets/{attachment_id}",
    operation_id = "issueDeleteIssueAttachment", responses((status = 204)),
)]
async fn delete(cx: Target<Edit>, Path(path): Path<AttachmentPath>) -> ApiResult<StatusCode> {
    let id = AttachmentId(path.attachment_id);
    cx.tracker
        .delete_attachment(&cx.viewer, &cx.repo, cx.post(), id)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Deletes a file that was pasted into a wiki page, release notes or a milestone.
#[utoipa::path(
    delete, path = "/repos/{owner}/{repo}/attachments/{uuid}",
    operation_id = "repoDeletePastedFile",
    params(("uuid" = String, Path, description = "The end of the file's address.")),
    responses((status = 204)),
)]
async fn delete_pasted(
    repo: Repo<Administer>,
    tracker: Tracker,
    Path((_, _, uuid)): Path<(String, String, String)>,
) -> ApiResult<StatusCode> {
    tracker.delete_kept_upload(&repo, &uuid).await?;
    Ok(StatusCode::NO_CONTENT)
}

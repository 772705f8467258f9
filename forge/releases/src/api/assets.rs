//! Routes for the assets of a release.

use axum::Json;
use axum::extract::{Path, Request};
use frontend_core::api::json::Body;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Write};
use frontend_core::request::BodyStream;
use frontend_ui::error::PageError;
use frontend_ui::form::MultipartForm;
use headers::{ContentLength, HeaderMapExt};
use http::{StatusCode, header};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::Attachment;
use crate::asset::Asset;
use crate::context::Context;
use crate::error::ReleaseError;
use crate::limits::{ASSET_BYTES, ASSETS_PER_RELEASE};
use crate::release::{Release, Selector};
use crate::upload::StagedFile;

/// The form field that carries an upload.
const FILE_FIELD: &str = "attachment";

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct UploadQuery {
    /// The asset's name. A multipart upload has its file's name by default.
    name: Option<String>,
}

/// A multipart upload.
#[derive(Debug, ToSchema)]
#[expect(dead_code, reason = "it only describes the form, which is streamed")]
struct AttachmentUpload {
    #[schema(value_type = String, format = Binary)]
    attachment: Vec<u8>,
}

/// The fields of an asset to change.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct EditAttachmentOptions {
    /// The new name. An empty one keeps the old.
    #[serde(default)]
    name: String,
}

/// The limits for assets.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct GeneralAttachmentSettings {
    enabled: bool,
    allowed_types: &'static str,
    /// The largest size in MiB.
    max_size: u64,
    max_files: u64,
}

impl<P> Context<P> {
    fn attachment(&self, asset: &Asset, release: &Release) -> Json<Attachment> {
        Json(Attachment::new(asset, release, &self.repo, &self.base))
    }

    async fn asset(&self, release: i64, asset: i64) -> Result<(Release, Asset), ReleaseError> {
        let release = self.release(Selector::Id(release)).await?;
        let asset = self.store.asset(&release, asset).await?;
        Ok((release, asset))
    }
}

/// Gets the limits for assets.
#[utoipa::path(
    get,
    path = "/settings/attachment",
    tag = "settings",
    operation_id = "getGeneralAttachmentSettings",
    responses((status = 200, body = GeneralAttachmentSettings)),
)]
pub(super) async fn settings() -> Json<GeneralAttachmentSettings> {
    Json(GeneralAttachmentSettings {
        enabled: true,
        allowed_types: "*/*",
        max_size: ASSET_BYTES >> 20,
        max_files: ASSETS_PER_RELEASE,
    })
}

/// Lists all assets of a release.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases/{id}/assets",
    tag = "repository",
    operation_id = "repoListReleaseAttachments",
    params(("id" = i64, Path, description = "The release id")),
    responses((status = 200, body = [Attachment])),
)]
pub(super) async fn list(
    context: Context<Read>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<Json<Vec<Attachment>>, ApiError> {
    let release = context.release(Selector::Id(id)).await?;
    let assets = context.store.assets(std::slice::from_ref(&release)).await?;
    Ok(Json(
        assets
            .iter()
            .map(|it| context.attachment(it, &release).0)
            .collect(),
    ))
}

/// Uploads an asset, as the field `attachment` of a multipart form or as the whole body.
///
/// An asset that has the name and other content is kept as `NAME.1`.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/releases/{id}/assets",
    tag = "repository",
    operation_id = "repoCreateReleaseAttachment",
    params(("id" = i64, Path, description = "The release id"), UploadQuery),
    request_body(content((AttachmentUpload = "multipart/form-data"), ("application/octet-stream"))),
    responses(
        (status = 201, body = Attachment),
        (status = 400, description = "The form is malformed or has no file"),
        (status = 409, description = "The name is taken"),
        (status = 413, description = "The file is too large"),
    ),
)]
pub(super) async fn upload(
    context: Context<Write>,
    Path((_, _, id)): Path<(String, String, i64)>,
    Query(query): Query<UploadQuery>,
    request: Request,
) -> Result<(StatusCode, Json<Attachment>), ApiError> {
    let release = context.release(Selector::Id(id)).await?;
    let headers = request.headers();
    let length = headers.typed_get().map(|ContentLength(length)| length);
    let _permit = context.admit_upload(length).await?;
    let content_type = headers
        .get(header::CONTENT_TYPE)
        .map(|value| value.as_bytes().to_ascii_lowercase());
    let file = if content_type.is_some_and(|value| value.starts_with(b"multipart/form-data")) {
        let form = MultipartForm::without_csrf_check(request, &context.state);
        stage_form(&context, query.name, form.map_err(from_page)?).await?
    } else {
        let body = BodyStream::new(request.into_body(), context.state.runtime.clone());
        context
            .stage(&query.name.unwrap_or_default(), length, body)
            .await?
    };
    let asset = Box::pin(context.attach_again(&release, &file)).await?;
    Ok((StatusCode::CREATED, context.attachment(&asset, &release)))
}

async fn stage_form(
    context: &Context<Write>,
    name: Option<String>,
    mut form: MultipartForm,
) -> Result<StagedFile, ApiError> {
    while let Some(upload) = form.next_file(u64::MAX).await.map_err(from_page)? {
        if upload.field == FILE_FIELD {
            return Ok(context.stage_part(name, upload).await?);
        }
    }
    let message = format!("the form has no file in the field `{FILE_FIELD}`");
    Err(ApiError::new(StatusCode::BAD_REQUEST, message))
}

fn from_page(error: PageError) -> ApiError {
    ApiError::new(error.status, error.message)
}

/// Gets an asset's description.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases/{id}/assets/{attachment_id}",
    tag = "repository",
    operation_id = "repoGetReleaseAttachment",
    params(
        ("id" = i64, Path, description = "The release id"),
        ("attachment_id" = i64, Path, description = "The asset id"),
    ),
    responses((status = 200, body = Attachment)),
)]
pub(super) async fn get(
    context: Context<Read>,
    Path((_, _, release, asset)): Path<(String, String, i64, i64)>,
) -> Result<Json<Attachment>, ApiError> {
    let (release, asset) = context.asset(release, asset).await?;
    Ok(context.attachment(&asset, &release))
}

/// Renames an asset.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/releases/{id}/assets/{attachment_id}",
    tag = "repository",
    operation_id = "repoEditReleaseAttachment",
    params(
        ("id" = i64, Path, description = "The release id"),
        ("attachment_id" = i64, Path, description = "The asset id"),
    ),
    request_body = EditAttachmentOptions,
    responses((status = 201, body = Attachment), (status = 409, description = "The name is taken")),
)]
pub(super) async fn rename(
    context: Context<Write>,
    Path((_, _, release, asset)): Path<(String, String, i64, i64)>,
    Body(body): Body<EditAttachmentOptions>,
) -> Result<(StatusCode, Json<Attachment>), ApiError> {
    let (release, mut asset) = context.asset(release, asset).await?;
    if !body.name.is_empty() {
        let (store, repo) = (&context.store, &context.repo);
        store
            .edit_asset(repo, &release, &mut asset, Some(&body.name), None)
            .await?;
    }
    Ok((StatusCode::CREATED, context.attachment(&asset, &release)))
}

/// Deletes an asset.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/releases/{id}/assets/{attachment_id}",
    tag = "repository",
    operation_id = "repoDeleteReleaseAttachment",
    params(
        ("id" = i64, Path, description = "The release id"),
        ("attachment_id" = i64, Path, description = "The asset id"),
    ),
    responses((status = 204)),
)]
pub(super) async fn delete(
    context: Context<Write>,
    Path((_, _, release, asset)): Path<(String, String, i64, i64)>,
) -> Result<StatusCode, ApiError> {
    let (release, asset) = context.asset(release, asset).await?;
    context
        .store
        .delete_asset(&context.repo, &release, &asset)
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

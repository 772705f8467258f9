//! Routes for releases.

use axum::Json;
use axum::extract::Path;
use axum::response::Response;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Write};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::Release;
use crate::change::ReleaseEdit;
use crate::context::Context;
use crate::notes::append_notes;
use crate::release::{self, Selector};

/// Options for creating a release.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct CreateReleaseOption {
    tag_name: String,
    /// The message of the tag, if publishing creates it. Without one, the tag is lightweight.
    tag_message: Option<String>,
    /// The branch or commit to tag if the tag does not exist; by default the default branch.
    target_commitish: Option<String>,
    name: Option<String>,
    /// The notes, in Markdown.
    body: Option<String>,
    draft: Option<bool>,
    prerelease: Option<bool>,
    /// Whether to append generated notes to `body`, as on GitHub.
    #[serde(default)]
    generate_release_notes: bool,
}

/// The fields of a release to change. As in Gitea, absent and empty ones keep their value.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct EditReleaseOption {
    tag_name: Option<String>,
    target_commitish: Option<String>,
    name: Option<String>,
    body: Option<String>,
    draft: Option<bool>,
    prerelease: Option<bool>,
}

/// The release for which to generate notes.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct GenerateNotesOption {
    tag_name: String,
    /// The branch or commit to use if the tag does not exist; by default the default branch.
    #[serde(default)]
    target_commitish: String,
}

/// Generated release notes.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReleaseNotes {
    name: String,
    body: String,
}

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ListQuery {
    /// Only drafts if true, only published releases if false.
    draft: Option<bool>,
    /// Only pre-releases if true, only others if false.
    #[serde(rename = "pre-release")]
    prerelease: Option<bool>,
}

impl<P> Context<P> {
    async fn models(&self, releases: Vec<release::Release>) -> Result<Vec<Release>, ApiError> {
        let details = self
            .store
            .details(self.viewer(), releases)
            .await?
            .into_iter();
        Ok(details
            .map(|it| Release::new(it, &self.repo, &self.base))
            .collect())
    }

    async fn model(&self, release: release::Release) -> Result<Json<Release>, ApiError> {
        let model = self.models(vec![release]).await?.pop();
        model.map(Json).ok_or_else(ApiError::not_found)
    }

    async fn delete_release(&self, selector: Selector<'_>) -> Result<StatusCode, ApiError> {
        let release = self.release(selector).await?;
        self.store.delete(&self.repo, &release).await?;
        Ok(StatusCode::NO_CONTENT)
    }
}

/// Lists releases: drafts first, if the viewer may write releases, then the newest.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases",
    tag = "repository",
    operation_id = "repoListReleases",
    params(ListQuery, PageQuery),
    responses((status = 200, body = [Release])),
)]
pub(super) async fn list(
    context: Context<Read>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let (store, scope) = (&context.store, context.scope());
    let page = store
        .list(scope, query.draft, query.prerelease, paging.slice())
        .await?;
    Ok(paging.respond(&context.models(page.items).await?, page.total))
}

/// Creates a release, and its tag unless it is a draft.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/releases",
    tag = "repository",
    operation_id = "repoCreateRelease",
    request_body = CreateReleaseOption,
    responses((status = 201, body = Release), (status = 409, description = "The tag has a release")),
)]
pub(super) async fn create(
    context: Context<Write>,
    Body(body): Body<CreateReleaseOption>,
) -> Result<(StatusCode, Json<Release>), ApiError> {
    let (mut notes, target) = (
        body.body.unwrap_or_default(),
        body.target_commitish.as_deref(),
    );
    if body.generate_release_notes {
        let generated = context.generate_notes(&body.tag_name, target.unwrap_or_default(), None);
        notes = append_notes(&notes, &generated.await?);
    }
    let edit = ReleaseEdit {
        tag: Some(&body.tag_name),
        target,
        tag_message: body.tag_message.as_deref(),
        title: body.name.as_deref(),
        notes: Some(&notes),
        is_draft: body.draft,
        is_prerelease: body.prerelease,
        ..ReleaseEdit::default()
    };
    let release = context.store.save(&context.writer(), None, edit).await?;
    Ok((StatusCode::CREATED, context.model(release).await?))
}

/// Generates notes from the commits since the previous release, as on GitHub. Stores nothing.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/releases/generate-notes",
    tag = "repository",
    operation_id = "repoGenerateReleaseNotes",
    request_body = GenerateNotesOption,
    responses((status = 200, body = ReleaseNotes)),
)]
pub(super) async fn generate_notes(
    context: Context<Write>,
    Body(body): Body<GenerateNotesOption>,
) -> Result<Json<ReleaseNotes>, ApiError> {
    Ok(Json(ReleaseNotes {
        body: context
            .generate_notes(&body.tag_name, &body.target_commitish, None)
            .await?,
        name: body.tag_name,
    }))
}

/// Gets the most recently published release that is not a pre-release.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases/latest",
    tag = "repository",
    operation_id = "repoGetLatestRelease",
    responses((status = 200, body = Release)),
)]
pub(super) async fn latest(context: Context<Read>) -> Result<Json<Release>, ApiError> {
    context
        .model(context.release(Selector::Latest).await?)
        .await
}

/// Gets a release by its tag.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases/tags/{*tag}",
    tag = "repository",
    operation_id = "repoGetReleaseByTag",
    params(("tag" = String, Path, description = "The tag name")),
    responses((status = 200, body = Release)),
)]
pub(super) async fn get_by_tag(
    context: Context<Read>,
    Path((_, _, tag)): Path<(String, String, String)>,
) -> Result<Json<Release>, ApiError> {
    context
        .model(context.release(Selector::Tag(&tag)).await?)
        .await
}

/// Deletes a release by its tag. The tag stays.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/releases/tags/{*tag}",
    tag = "repository",
    operation_id = "repoDeleteReleaseByTag",
    params(("tag" = String, Path, description = "The tag name")),
    responses((status = 204)),
)]
pub(super) async fn delete_by_tag(
    context: Context<Write>,
    Path((_, _, tag)): Path<(String, String, String)>,
) -> Result<StatusCode, ApiError> {
    context.delete_release(Selector::Tag(&tag)).await
}

/// Gets a release.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/releases/{id}",
    tag = "repository",
    operation_id = "repoGetRelease",
    params(("id" = i64, Path, description = "The release id")),
    responses((status = 200, body = Release)),
)]
pub(super) async fn get(
    context: Context<Read>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<Json<Release>, ApiError> {
    context
        .model(context.release(Selector::Id(id)).await?)
        .await
}

/// Changes a release. Publishing a draft creates its tag.
#[utoipa::path(
    patch,
    path = "/repos/{owner}/{repo}/releases/{id}",
    tag = "repository",
    operation_id = "repoEditRelease",
    params(("id" = i64, Path, description = "The release id")),
    request_body = EditReleaseOption,
    responses((status = 200, body = Release), (status = 409, description = "The tag has a release")),
)]
pub(super) async fn edit(
    context: Context<Write>,
    Path((_, _, id)): Path<(String, String, i64)>,
    Body(body): Body<EditReleaseOption>,
) -> Result<Json<Release>, ApiError> {
    let old = context.release(Selector::Id(id)).await?;
    let [tag, target, title, notes] = [
        &body.tag_name,
        &body.target_commitish,
        &body.name,
        &body.body,
    ]
    .map(|field| field.as_deref().filter(|text| !text.is_empty()));
    let edit = ReleaseEdit {
        tag,
        target,
        tag_message: None,
        title,
        notes,
        is_draft: body.draft,
        is_prerelease: body.prerelease,
        ..ReleaseEdit::default()
    };
    let release = context
        .store
        .save(&context.writer(), Some(&old), edit)
        .await?;
    context.model(release).await
}

/// Deletes a release and its assets. The tag stays.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/releases/{id}",
    tag = "repository",
    operation_id = "repoDeleteRelease",
    params(("id" = i64, Path, description = "The release id")),
    responses((status = 204)),
)]
pub(super) async fn delete(
    context: Context<Write>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<StatusCode, ApiError> {
    context.delete_release(Selector::Id(id)).await
}

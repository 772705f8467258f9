//! Routes for artifacts.

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use ci_engine::{Run, RunId, select_runs};
use domain::Repository;
use frontend_core::api::Query;
use frontend_core::api::paging::PageQuery;
use frontend_core::permission::{Actions, Read, Repo, Write};
use frontend_core::request::BaseUrl;
use frontend_core::time::rfc3339;
use http::request::Parts;
use http::{StatusCode, header};
use platform_db::{Page, SqlBuilder, sql};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Pages, PerPage};
use crate::archive::{Archive, Kind, Result};
use crate::{ArtifactFilter, Artifacts};

/// A file or a zip archive that a job uploaded.
#[derive(Serialize, ToSchema)]
pub(super) struct ActionArtifact {
    id: i64,
    name: String,
    size_in_bytes: u64,
    url: String,
    archive_download_url: String,
    /// Whether its content was removed.
    expired: bool,
    /// `sha256:` and the hash of its content.
    digest: String,
    created_at: String,
    updated_at: String,
    expires_at: String,
    workflow_run: ActionArtifactRun,
}

/// The run of an artifact.
#[derive(Serialize, ToSchema)]
struct ActionArtifactRun {
    id: i64,
    repository_id: i64,
    head_branch: String,
    head_sha: String,
}

/// A page of artifacts.
#[derive(Serialize, ToSchema)]
struct ActionArtifactsResponse {
    total_count: u64,
    artifacts: Vec<ActionArtifact>,
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Filter {
    /// The exact name.
    name: Option<String>,
}

/// Describes artifacts, except those whose run has just been deleted.
async fn describe(
    store: &Artifacts,
    repository: &Repository,
    base: &BaseUrl,
    archives: Vec<Archive>,
) -> Result<Vec<ActionArtifact>> {
    let ids = SqlBuilder::new(sql!("WHERE"))
        .push_in("id", archives.iter().map(|it| it.run_id))
        .build();
    let runs: Vec<Run> = store.db.fetch_all(select_runs(ids)).await?;
    let artifacts = archives.into_iter().filter_map(|it| {
        let run = runs.iter().find(|run| run.id == it.run_id)?;
        let url = format!(
            "{}/api/v1/repos/{}/actions/artifacts/{}",
            base.as_str(),
            repository.full_name(),
            it.id
        );
        Some(ActionArtifact {
            id: it.id,
            size_in_bytes: it.size,
            archive_download_url: format!("{url}/zip"),
            url,
            expired: !it.is_available(store.db.now()),
            digest: format!("sha256:{}", it.digest),
            created_at: rfc3339(it.created),
            updated_at: rfc3339(it.created),
            expires_at: rfc3339(it.expires),
            name: it.name,
            workflow_run: ActionArtifactRun {
                id: run.id.0,
                repository_id: repository.key.0,
                head_branch: run.head_branch.clone(),
                head_sha: run.head_sha.clone(),
            },
        })
    });
    Ok(artifacts.collect())
}

async fn respond(
    store: &Artifacts,
    repository: &Repository,
    run: Option<RunId>,
    filter: Filter,
    pages: &Pages,
) -> Result<Response> {
    let filter = ArtifactFilter {
        run,
        name: filter.name,
        is_oldest_first: false,
    };
    let Page { items, total } = store
        .artifacts(repository.key, &filter, pages.slice)
        .await?;
    let artifacts = describe(store, repository, &pages.base, items).await?;
    Ok(pages.respond(
        &ActionArtifactsResponse {
            total_count: total,
            artifacts,
        },
        total,
    ))
}

/// Lists the artifacts of a repository, newest first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/artifacts",
    tag = "repository",
    operation_id = "getArtifacts",
    params(Filter, PageQuery, PerPage),
    responses((status = 200, body = ActionArtifactsResponse)),
)]
pub(super) async fn list(
    repo: Repo<Read, Actions>,
    Extension(store): Extension<Artifacts>,
    Query(filter): Query<Filter>,
    pages: Pages,
) -> Result<Response> {
    respond(&store, &repo, None, filter, &pages).await
}

/// Lists the artifacts of a run, newest first.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/runs/{run}/artifacts",
    tag = "repository",
    operation_id = "getArtifactsOfRun",
    params(("run" = i64, Path, description = "The run id"), Filter, PageQuery, PerPage),
    responses((status = 200, body = ActionArtifactsResponse)),
)]
pub(super) async fn list_of_run(
    repo: Repo<Read, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, run)): Path<(String, String, i64)>,
    Query(filter): Query<Filter>,
    pages: Pages,
) -> Result<Response> {
    let run = store.engine.run(repo.key, RunId(run)).await?;
    respond(&store, &repo, Some(run.id), filter, &pages).await
}

/// Gets an artifact's description.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/artifacts/{artifact_id}",
    tag = "repository",
    operation_id = "getArtifact",
    params(("artifact_id" = i64, Path, description = "The artifact id")),
    responses((status = 200, body = ActionArtifact)),
)]
pub(super) async fn get(
    repo: Repo<Read, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
    request: Parts,
) -> Result<Json<ActionArtifact>> {
    let artifact = store.get(repo.key, Kind::Artifact, id).await?;
    let mut described = describe(
        &store,
        &repo,
        &BaseUrl::from_parts(&request),
        vec![artifact],
    )
    .await?;
    described
        .pop()
        .map(Json)
        .ok_or_else(|| Kind::Artifact.missing())
}

/// Deletes an artifact.
#[utoipa::path(
    delete,
    path = "/repos/{owner}/{repo}/actions/artifacts/{artifact_id}",
    tag = "repository",
    operation_id = "deleteArtifact",
    params(("artifact_id" = i64, Path, description = "The artifact id")),
    responses((status = 204)),
)]
pub(super) async fn delete(
    repo: Repo<Write, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
) -> Result<StatusCode> {
    let artifact = store.get(repo.key, Kind::Artifact, id).await?;
    store.delete(&[artifact]).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Redirects to an artifact's content.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/actions/artifacts/{artifact_id}/zip",
    tag = "repository",
    operation_id = "downloadArtifact",
    params(("artifact_id" = i64, Path, description = "The artifact id")),
    responses(
        (status = 200, description = "The artifact, once the redirect is followed"),
        (status = 302, description = "A URL that needs no credentials and is valid for a minute"),
    ),
)]
pub(super) async fn download(
    repo: Repo<Read, Actions>,
    Extension(store): Extension<Artifacts>,
    Path((_, _, id)): Path<(String, String, i64)>,
    request: Parts,
) -> Result<Response> {
    let artifact = store.get(repo.key, Kind::Artifact, id).await?;
    let url = store
        .content_url(&BaseUrl::from_parts(&request), &artifact)
        .await?;
    let url = url.ok_or_else(|| Kind::Artifact.missing())?;
    Ok((StatusCode::FOUND, [(header::LOCATION, url)]).into_response())
}

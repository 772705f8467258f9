//! Artifacts.

use ci_artifacts::{Archive, ArtifactFilter, Kind};
use github_ci_models::WorkflowRun;
use github_core::{
    Direction, Error, NodeId, Paging, Query, Result, Routes, Time, found, no_content, ok,
};
use http::StatusCode;
use serde::{Deserialize, Serialize};

use crate::request::{ReadActions, Request, WriteActions};

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/actions", rest].concat();
    Routes::new()
        .get(&path("/artifacts"), list)
        .get(&path("/runs/{run_id}/artifacts"), list)
        .get(&path("/artifacts/{artifact_id}"), show)
        .delete(&path("/artifacts/{artifact_id}"), delete)
        .get(&path("/artifacts/{artifact_id}/{archive_format}"), download)
}

#[derive(Serialize)]
struct Artifact {
    id: i64,
    node_id: NodeId,
    name: String,
    size_in_bytes: u64,
    digest: String,
    expired: bool,
    url: String,
    archive_download_url: String,
    created_at: Time,
    updated_at: Time,
    expires_at: Time,
    workflow_run: Option<ArtifactRun>,
}

#[derive(Serialize)]
struct ArtifactRun {
    id: i64,
    repository_id: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    head_repository_id: Option<i64>,
    head_branch: String,
    head_sha: String,
}

#[derive(Deserialize)]
struct Filter {
    name: Option<String>,
    direction: Option<Direction>,
}

async fn describe(request: &Request, archives: Vec<Archive>) -> Result<Vec<Artifact>> {
    let ids = Vec::from_iter(archives.iter().map(|it| it.run_id));
    let runs = WorkflowRun::sources(&request.cx, &request.repo, ids).await?;
    let models = archives.into_iter().map(|it| {
        let url = request.url(format!("/actions/artifacts/{}", it.id));
        let run = runs.iter().find(|(run, _)| run.id == it.run_id);
        Artifact {
            id: it.id,
            node_id: NodeId::Artifact(request.repo.key, it.id),
            size_in_bytes: it.size,
            digest: format!("sha256:{}", it.digest),
            expired: !it.is_available(request.engine.db.now()),
            archive_download_url: format!("{url}/zip"),
            url,
            created_at: it.created.into(),
            updated_at: it.created.into(),
            expires_at: it.expires.into(),
            name: it.name,
            workflow_run: run.map(|(run, source)| ArtifactRun {
                id: run.id.0,
                repository_id: run.repository_id.0,
                head_repository_id: source.map(|key| key.0),
                head_branch: run.head_branch.clone(),
                head_sha: run.head_sha.clone(),
            }),
        }
    });
    Ok(models.collect())
}

async fn find(request: &Request) -> Result<Archive> {
    let (key, id) = (request.repo.key, request.id("artifact_id")?);
    Ok(request.artifacts.get(key, Kind::Artifact, id).await?)
}

async fn list(
    ReadActions(request): ReadActions,
    Query(query): Query<Filter>,
    paging: Paging,
) -> Result {
    let filter = ArtifactFilter {
        run: match request.parameter("run_id") {
            "" => None,
            _ => Some(request.run().await?.id),
        },
        name: query.name,
        is_oldest_first: query.direction == Some(Direction::Asc),
    };
    let (store, key) = (&request.artifacts, request.repo.key);
    let page = store.artifacts(key, &filter, paging.slice()).await?;
    let models = describe(&request, page.items).await?;
    Ok(paging.respond_counted("artifacts", &models, page.total))
}

async fn show(ReadActions(request): ReadActions) -> Result {
    let artifact = find(&request).await?;
    Ok(ok(&describe(&request, vec![artifact]).await?[0]))
}

async fn delete(WriteActions(request): WriteActions) -> Result {
    request.artifacts.delete(&[find(&request).await?]).await?;
    Ok(no_content())
}

async fn download(ReadActions(request): ReadActions) -> Result {
    if request.parameter("archive_format") != "zip" {
        return Err(Error::not_found());
    }
    let (base, artifact) = (request.cx.base(), find(&request).await?);
    match request.artifacts.content_url(base, &artifact).await? {
        Some(url) => Ok(found(&url)),
        None => Err(Error::new(StatusCode::GONE, "Artifact has expired")),
    }
}

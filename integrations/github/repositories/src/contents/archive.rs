//! Downloads of archives and of single files.

use axum::http::Extensions;
use domain::Repository;
use frontend_content::{ArchiveRequest, stream_archive};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::Peer;
use git_services::Format;
use git_store::View;
use github_core::{Context, Error, Query, Result, Routes, encode_path, found};
use github_core::{Internal, UrlSigner};
use serde::Deserialize;

use crate::request::{Param, find_commit};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/media/{*path}", file)
        .get("/repos/{owner}/{repo}/tarball/{*ref?}", tarball)
        .get("/repos/{owner}/{repo}/zipball/{*ref?}", zipball)
}

/// Serves the `download_url` of a private file. GitHub has another host for that.
async fn file(repo: Repo<Read>, Param(path): Param, api: Internal) -> Result {
    let target = format!(
        "/repos/{}/media/{}?{}",
        repo.full_name(),
        encode_path(&path),
        api.parts.uri.query().unwrap_or_default()
    );
    api.forward(http::Method::GET, &target, &serde_json::Value::Null)
        .await
}

#[derive(Deserialize)]
struct ArchiveQuery {
    /// Marks the target of the redirect that clients expect.
    #[serde(default)]
    download: bool,
}

async fn tarball(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    Query(query): Query<ArchiveQuery>,
    extensions: Extensions,
) -> Result {
    respond(
        &cx,
        &repo,
        &name,
        Format::TarGz,
        query,
        Peer::of(&extensions),
    )
    .await
}

async fn zipball(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    Query(query): Query<ArchiveQuery>,
    extensions: Extensions,
) -> Result {
    respond(&cx, &repo, &name, Format::Zip, query, Peer::of(&extensions)).await
}

async fn respond(
    cx: &Context,
    repo: &Repository,
    name: &str,
    format: Format,
    query: ArchiveQuery,
    peer: Peer,
) -> Result {
    let view = View::open(&cx.state.git, repo).await?;
    let revision = find_commit(&view, name)
        .await?
        .ok_or_else(Error::not_found)?;
    if !query.download {
        let route = if format == Format::Zip {
            "zipball"
        } else {
            "tarball"
        };
        let path = format!("/{route}/{}?download=true", encode_path(&revision.name));
        let signed = UrlSigner::new(cx, repo)
            .await?
            .map(|it| it.sign(repo, &path));
        return Ok(found(
            &signed.unwrap_or_else(|| cx.urls.repo_api(repo, path)),
        ));
    }
    let directory = format!(
        "{}-{}-{}",
        repo.owner.name,
        repo.name,
        &revision.tip.to_string()[..7]
    );
    let request = ArchiveRequest::in_directory(revision, format, directory);
    Ok(stream_archive(&cx.state, &view, repo, &cx.viewer, peer, request).await?)
}

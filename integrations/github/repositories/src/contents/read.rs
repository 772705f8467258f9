//! Reading a path, a README or the licence.

use domain::Repository;
use frontend_content::{TreeNode, decode_path, read_blob};
use frontend_core::limits::RAW_FILE_BYTES;
use frontend_core::permission::{Read, Repo};
use frontend_markup::limits::MAX_MARKDOWN_BYTES;
use frontend_markup::markdown::{Options, RepositoryLinks, is_markdown, render};
use frontend_markup::text::decode;
use frontend_repositories::{find_readme, licenses};
use git_pack::{Objects, ReadError};
use git_services::Mode;
use git_store::View;
use github_core::models::License;
use github_core::{Context, Error, Media, Query, Result, Routes, ok};
use maud::html;
use serde::{Deserialize, Serialize};

use super::model::{Content, Details, Source};
use super::{raw, too_large};
use crate::request::{Param, find_commit, missing};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/contents/{*path?}", contents)
        .get("/repos/{owner}/{repo}/readme", readme)
        .get("/repos/{owner}/{repo}/readme/{*dir}", readme)
        .get("/repos/{owner}/{repo}/license", license)
}

#[derive(Deserialize)]
struct RefQuery {
    #[serde(default)]
    r#ref: String,
}

#[derive(Serialize)]
struct LicenseContent {
    #[serde(flatten)]
    content: Content,
    license: License,
}

async fn open(cx: &Context, repo: Repository, query: &RefQuery) -> Result<(View, Source)> {
    let view = View::open(&cx.state.git, &repo).await?;
    if view.refs().refs().is_empty() {
        return Err(missing("This repository is empty."));
    }
    let revision = find_commit(&view, &query.r#ref).await?;
    let revision =
        revision.ok_or_else(|| missing(format!("No commit found for the ref {}", query.r#ref)))?;
    Ok((
        view,
        Source {
            urls: cx.urls.clone(),
            signer: github_core::UrlSigner::new(cx, &repo).await?,
            repo,
            revision: revision.name,
            commit: revision.tip,
        },
    ))
}

async fn contents(
    cx: Context,
    repo: Repo<Read>,
    Param(path): Param,
    Query(query): Query<RefQuery>,
    media: Media,
) -> Result {
    let (view, source) = open(&cx, repo.into_inner(), &query).await?;
    let path = Vec::from_iter(path.split('/').filter(|part| *part != ".")).join("/");
    let read = view.read(move |objects| {
        let mut node = TreeNode::find(objects, &source.commit, &path)?;
        // A link to a file of the repository stands for that file.
        if node.as_ref().is_some_and(|node| node.mode == Mode::Link) {
            let target = TreeNode::follow(objects, &source.commit, &path)?;
            node = target.filter(|target| target.mode.is_file()).or(node);
        }
        respond(objects, &source, node, media)
    });
    read.await?
}

async fn readme(
    cx: Context,
    repo: Repo<Read>,
    Param(directory): Param,
    Query(query): Query<RefQuery>,
    media: Media,
) -> Result {
    let (view, source) = open(&cx, repo.into_inner(), &query).await?;
    let read = view.read(move |objects| {
        let found = find_readme(objects, &source.commit, &directory)?;
        respond(objects, &source, found.map(|(_, file)| file), media)
    });
    read.await?
}

async fn license(
    cx: Context,
    repo: Repo<Read>,
    Query(query): Query<RefQuery>,
    media: Media,
) -> Result {
    let (view, source) = open(&cx, repo.into_inner(), &query).await?;
    let found = licenses::detect(&view, source.commit)
        .await?
        .first()
        .cloned();
    let found = found.ok_or_else(Error::not_found)?;
    let read =
        view.read(
            move |objects| match TreeNode::find(objects, &source.commit, &found.path)? {
                Some(node) if !matches!(media, Media::Raw | Media::Html) => {
                    Ok(Ok(ok(&LicenseContent {
                        content: source.detailed(objects, &node)?,
                        license: License::new(found.id),
                    })))
                }
                node => respond(objects, &source, node, media),
            },
        );
    read.await?
}

/// Builds the response for a node in the requested media type.
fn respond(
    objects: &Objects,
    source: &Source,
    node: Option<TreeNode>,
    media: Media,
) -> Result<Result, ReadError> {
    let Some(node) = node else {
        return Ok(Err(Error::not_found()));
    };
    let read = |limit| read_blob(objects, &node.id, limit).map(|data| data.ok_or_else(too_large));
    Ok(match media {
        Media::Raw if node.mode.is_file() || node.mode == Mode::Link => {
            read(RAW_FILE_BYTES)?.map(raw)
        }
        Media::Html if node.mode.is_file() => read(MAX_MARKDOWN_BYTES as u64)?
            .and_then(|data| to_html(source, &decode_path(&node.path), &data)),
        _ => {
            let content = source.detailed(objects, &node)?;
            Ok(match &content.details {
                Some(Details::Directory { entries }) if media != Media::Object => ok(entries),
                _ => ok(&content),
            })
        }
    })
}

fn to_html(source: &Source, path: &str, data: &[u8]) -> Result {
    let text = decode(data)
        .ok_or_else(|| Error::unprocessable("a binary file cannot be rendered"))?
        .text;
    let links = RepositoryLinks {
        repository: source.urls.repo_html(&source.repo, ""),
        revision: format!("commit/{}", source.commit),
    };
    let directory = path.rsplit_once('/').map_or("", |(directory, _)| directory);
    let body = match is_markdown(path) {
        true => render(
            &text,
            &Options {
                directory,
                ..Options::new(&links)
            },
        )
        .map_err(|error| Error::unprocessable(error.to_string()))?,
        false => html! { pre { (text) } },
    };
    Ok(Media::Html.respond(html! { div #file data-path=(path) { (body) } }.into_string()))
}

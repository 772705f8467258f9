use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::Repository;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::{BaseUrl, encode_path};
use frontend_core::time::rfc3339_at;
use git_id::{ObjectId, RefName};
use git_pack::{Kind, Objects, ReadError};
use git_store::View;

use crate::api::model::{RepoUrls, Tag, TagCommit};

/// Lists tags.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/tags",
    tag = "repository",
    operation_id = "repoListTags",
    params(PageQuery),
    responses((status = 200, body = [Tag])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    paging: Paging,
    repo: Repo<Read>,
) -> Result<Response, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let tags = view.refs().refs().iter().filter_map(|entry| {
        entry
            .name
            .as_tag()
            .map(|name| (name.to_owned(), entry.id, entry.peeled))
    });
    let (tags, total) = paging.cut(tags.collect::<Vec<_>>());
    if tags.is_empty() {
        return Ok(paging.respond(&Vec::<Tag>::new(), total));
    }
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.read(move |objects| {
        let to_model = |(name, id, peeled): (String, ObjectId, Option<ObjectId>)| {
            to_model(objects, &urls, name, id, peeled)
        };
        tags.into_iter()
            .map(to_model)
            .collect::<Result<Vec<_>, _>>()
    });
    Ok(paging.respond(&read.await?, total))
}

/// Gets a tag.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/tags/{*tag}",
    tag = "repository",
    operation_id = "repoGetTag",
    params(("tag" = String, Path, description = "The tag name")),
    responses((status = 200, body = Tag)),
)]
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, tag)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<Tag>, ApiError> {
    Ok(Json(load(&state, &base, &repo, &tag).await?))
}

/// Loads the current state of a tag.
pub(super) async fn load(
    state: &AppState,
    base: &BaseUrl,
    repo: &Repository,
    tag: &str,
) -> Result<Tag, ApiError> {
    let view = View::open(&state.git, repo).await?;
    let ref_name = RefName::tag(tag).map_err(|_| ApiError::not_found())?;
    let entry = view.refs().get(&ref_name).ok_or_else(ApiError::not_found)?;
    let (name, id, peeled) = (tag.to_owned(), entry.id, entry.peeled);
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.read(move |objects| to_model(objects, &urls, name, id, peeled));
    Ok(read.await?)
}

fn to_model(
    objects: &Objects,
    urls: &RepoUrls,
    name: String,
    id: ObjectId,
    peeled: Option<ObjectId>,
) -> Result<Tag, ReadError> {
    let target = peeled.unwrap_or(id);
    // A tag usually points to a commit, but may point to any object.
    let commit = match objects.header(&target)? {
        Some(header) if header.kind == Kind::Commit => objects.commit(&target)?,
        _ => None,
    };
    let tag = if peeled.is_some() {
        objects.read(&id)?
    } else {
        None
    };
    let message = match (&tag, &commit) {
        (Some(tag), _) => tag_message(&tag.data),
        (None, Some(commit)) => String::from_utf8_lossy(&commit.message).into_owned(),
        (None, None) => String::new(),
    };
    let created = commit.map(|commit| commit.committer).map_or_else(
        || rfc3339_at(0, 0),
        |committer| rfc3339_at(committer.time, committer.offset_minutes),
    );
    let archive = format!("{}/archive/{}", urls.page, encode_path(&name));
    Ok(Tag {
        name,
        message,
        id: id.to_string(),
        commit: TagCommit {
            sha: target.to_string(),
            url: format!("{}/git/commits/{target}", urls.api),
            created,
        },
        zipball_url: format!("{archive}.zip"),
        tarball_url: format!("{archive}.tar.gz"),
    })
}

/// Returns the message of a tag object: the text after its header lines.
fn tag_message(data: &[u8]) -> String {
    let end = data.windows(2).position(|pair| pair == b"\n\n");
    String::from_utf8_lossy(end.map_or(&[], |end| &data[end + 2..])).into_owned()
}

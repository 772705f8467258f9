use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use domain::Repository;
use frontend_content::{RepoUrls, read_decoded_commit, tags_newest_first, unambiguous_name};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::{BaseUrl, encode_path};
use frontend_core::time::rfc3339_at;
use frontend_markup::text::decode_lossy;
use git_id::RefName;
use git_pack::{Kind, Objects, ReadError};
use git_serve::{RefSnapshot, Reference};
use git_services::signed;
use git_store::View;

use crate::api::model::{Tag, TagCommit};

/// Lists tags, newest first.
///
/// With `page=0`, returns all tags, as Gitea does.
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
    let tags = tags_newest_first(&view).await?;
    let total = tags.len() as u64;
    let is_paged = paging.requested_page() != Some(0);
    let tags = if is_paged { paging.cut(tags).0 } else { tags };
    let models = to_models(&view, &base, &repo, tags).await?;
    Ok(match is_paged {
        true => paging.respond(&models, total),
        false => ([("x-total-count", total.to_string())], Json(models)).into_response(),
    })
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
    let mut models = to_models(&view, base, repo, vec![entry.clone()]).await?;
    models.pop().ok_or_else(ApiError::not_found)
}

async fn to_models(
    view: &View,
    base: &BaseUrl,
    repo: &Repository,
    tags: Vec<Reference>,
) -> Result<Vec<Tag>, ApiError> {
    if tags.is_empty() {
        return Ok(Vec::new());
    }
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let refs = view.snapshot();
    let read = view.read(move |objects| {
        let models = tags.iter().map(|tag| to_model(objects, &refs, &urls, tag));
        models.collect()
    });
    Ok(read.await?)
}

fn to_model(
    objects: &Objects,
    refs: &RefSnapshot,
    urls: &RepoUrls,
    Reference {
        name, id, peeled, ..
    }: &Reference,
) -> Result<Tag, ReadError> {
    let target = peeled.unwrap_or(*id);
    // A tag usually points to a commit, but may point to any object.
    let commit = match objects.header(&target)? {
        Some(header) if header.kind == Kind::Commit => read_decoded_commit(objects, &target)?,
        _ => None,
    };
    let tag = if peeled.is_some() {
        objects.tag(id)?
    } else {
        None
    };
    let message = match (&tag, &commit) {
        (Some(tag), _) => tag_message(&tag.message),
        (None, Some(commit)) => String::from_utf8_lossy(&commit.message).into_owned(),
        (None, None) => String::new(),
    };
    let created = commit.map(|commit| commit.committer).map_or_else(
        || rfc3339_at(0, 0),
        |committer| rfc3339_at(committer.time, committer.offset_minutes),
    );
    let revision = encode_path(unambiguous_name(refs, name));
    let archive = format!("{}/archive/{revision}", urls.page);
    Ok(Tag {
        name: name.as_tag().unwrap_or_default().to_owned(),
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

/// Returns the message of an annotated tag without its signature.
pub(super) fn tag_message(message: &[u8]) -> String {
    let unsigned = signed(Kind::Tag, message).map(|signed| signed.payload);
    decode_lossy(unsigned.as_deref().unwrap_or(message)).into_owned()
}

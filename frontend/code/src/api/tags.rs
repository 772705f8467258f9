use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use axum::{Extension, Json};
use domain::{Action, Repository, Viewer};
use git_id::{ObjectId, RefName};
use git_pack::{Kind, Objects, ReadError};

use crate::api::model::{Addresses, Tag, TagCommit};
use frontend_core::AppState;
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, lookup};
use frontend_core::request::BaseUrl;
use frontend_core::request::encode_path;
use frontend_core::time::rfc3339_at;
use git_store::View;

/// `GET /repos/{owner}/{name}/tags`.
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name)): Path<(String, String)>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let row = lookup::repository(&state, &viewer, Action::Read, &owner, &name).await?;
    let view = View::open(&state.git, &row).await?;
    let tags = view.refs().refs().iter().filter_map(|entry| {
        entry
            .name
            .as_tag()
            .map(|name| (name.to_owned(), entry.id, entry.peeled))
    });
    let (tags, total) = paging.cut(tags.collect::<Vec<_>>());
    if tags.is_empty() {
        return Ok(paging.answer(&Vec::<Tag>::new(), total));
    }
    let addresses = Addresses::new(base.as_str(), &row.full_name());
    let read = view.read(move |objects| {
        let describe = |(name, id, peeled): (String, ObjectId, Option<ObjectId>)| {
            describe(objects, &addresses, name, id, peeled)
        };
        tags.into_iter()
            .map(describe)
            .collect::<Result<Vec<_>, _>>()
    });
    Ok(paging.answer(&read.await?, total))
}

/// `GET /repos/{owner}/{name}/tags/{tag}`.
pub(super) async fn get(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((owner, name, tag)): Path<(String, String, String)>,
) -> Result<Json<Tag>, ApiError> {
    let row = lookup::repository(&state, &viewer, Action::Read, &owner, &name).await?;
    Ok(Json(show(&state, &base, &row, &tag).await?))
}

/// A tag as it is now.
pub(super) async fn show(
    state: &AppState,
    base: &BaseUrl,
    row: &Repository,
    tag: &str,
) -> Result<Tag, ApiError> {
    let view = View::open(&state.git, row).await?;
    let full = RefName::tag(tag).map_err(|_| ApiError::not_found())?;
    let found = view.refs().get(&full).ok_or_else(ApiError::not_found)?;
    let (name, id, peeled) = (tag.to_owned(), found.id, found.peeled);
    let addresses = Addresses::new(base.as_str(), &row.full_name());
    let read = view.read(move |objects| describe(objects, &addresses, name, id, peeled));
    Ok(read.await?)
}

fn describe(
    objects: &Objects,
    addresses: &Addresses,
    name: String,
    id: ObjectId,
    peeled: Option<ObjectId>,
) -> Result<Tag, ReadError> {
    let target = peeled.unwrap_or(id);
    // A tag may name anything, but most name a commit.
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
        (Some(tag), _) => message(&tag.data),
        (None, Some(commit)) => String::from_utf8_lossy(&commit.message).into_owned(),
        (None, None) => String::new(),
    };
    let created = commit.map(|commit| commit.committer).map_or_else(
        || rfc3339_at(0, 0),
        |committer| rfc3339_at(committer.time, committer.offset_minutes),
    );
    let archive = format!("{}/archive/{}", addresses.page, encode_path(&name));
    Ok(Tag {
        name,
        message,
        id: id.to_string(),
        commit: TagCommit {
            sha: target.to_string(),
            url: format!("{}/git/commits/{target}", addresses.api),
            created,
        },
        zipball_url: format!("{archive}.zip"),
        tarball_url: format!("{archive}.tar.gz"),
    })
}

/// What follows the header lines of a tag object.
fn message(data: &[u8]) -> String {
    let end = data.windows(2).position(|pair| pair == b"\n\n");
    String::from_utf8_lossy(end.map_or(&[], |end| &data[end + 2..])).into_owned()
}

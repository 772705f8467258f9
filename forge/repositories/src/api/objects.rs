//! Git objects by id, and refs.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::{Extension, Json};
use domain::{DbError, Repository, Viewer};
use frontend_content::{
    Accounts, CommitUser, Expected, RepoUrls, Revision, Verification, decode_path, read_base64,
    truncate_lossy,
};
use frontend_core::AppState;
use frontend_core::api::{ApiError, Query};
use frontend_core::permission::{Read, Repo};
use frontend_core::request::{BaseUrl, encode_path};
use git_id::ObjectId;
use git_pack::{Kind, Objects, ReadError};
use git_services::{Mode, PathEntry, Services};
use git_store::View;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::model::{AnnotatedTag, Blob, GitObject, Reference, Tree, TreeEntry};
use crate::api::tags::tag_message;
use crate::limits::{MAX_TREE_ENTRIES, TREE_PAGE_SIZE};

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct TreeQuery {
    /// Whether to include the entries of subtrees.
    #[serde(default)]
    recursive: bool,
    /// The page number, starting at 1.
    page: Option<usize>,
    /// The page size: 1,000 by default and at most.
    per_page: Option<usize>,
}

/// Gets a tree.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/trees/{*sha}",
    tag = "repository",
    operation_id = "GetTree",
    params(("sha" = String, Path, description = "A tree id, commit id, branch or tag"), TreeQuery),
    responses((status = 200, body = Tree)),
)]
pub(super) async fn tree(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, sha)): Path<(String, String, String)>,
    Query(query): Query<TreeQuery>,
    repo: Repo<Read>,
) -> Result<Json<Tree>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let tip = Revision::resolve(&view, &sha, Expected::Tree).await?.tip;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let page = query.page.unwrap_or(1).max(1);
    let per_page = match query.per_page {
        None | Some(0) => TREE_PAGE_SIZE,
        Some(size) => size.min(TREE_PAGE_SIZE),
    };
    let read = view.run(move |services| {
        let objects = services.objects;
        let Some(id) = resolve_tree(objects, &tip)? else {
            return Ok(None);
        };
        let listing = services.list_tree(&id, query.recursive, MAX_TREE_ENTRIES)?;
        let total_count = listing.entries.len();
        let skip = (page - 1).saturating_mul(per_page);
        let on_page = listing.entries.iter().skip(skip).take(per_page);
        let entries = on_page.map(|entry| tree_entry(objects, entry, &urls));
        Ok(Some(Tree {
            sha: id.to_string(),
            url: format!("{}/git/trees/{id}", urls.api),
            tree: entries.collect::<Result<_, _>>()?,
            truncated: listing.more || skip.saturating_add(per_page) < total_count,
            page,
            total_count,
        }))
    });
    read.await?.map(Json).ok_or_else(ApiError::not_found)
}

/// Resolves the id of a commit or tree to a tree id.
fn resolve_tree(objects: &Objects, id: &ObjectId) -> Result<Option<ObjectId>, ReadError> {
    Ok(match objects.header(id)?.map(|header| header.kind) {
        Some(Kind::Commit) => objects.commit(id)?.map(|commit| commit.tree),
        Some(Kind::Tree) => Some(*id),
        _ => None,
    })
}

fn tree_entry(
    objects: &Objects,
    entry: &PathEntry,
    urls: &RepoUrls,
) -> Result<TreeEntry, ReadError> {
    let (kind, collection) = match entry.mode {
        Mode::Directory => ("tree", Some("trees")),
        Mode::Submodule => ("commit", None),
        Mode::File | Mode::Executable | Mode::Link => ("blob", Some("blobs")),
    };
    let size = match kind {
        "blob" => objects.header(&entry.id)?.map_or(0, |header| header.size),
        _ => 0,
    };
    let url = collection.map(|collection| format!("{}/git/{collection}/{}", urls.api, entry.id));
    Ok(TreeEntry {
        path: decode_path(&entry.path),
        mode: format!("{:06o}", entry.mode.bits()),
        kind,
        size,
        sha: entry.id.to_string(),
        url: url.unwrap_or_default(),
    })
}

/// Gets a blob.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/blobs/{sha}",
    tag = "repository",
    operation_id = "GetBlob",
    params(("sha" = String, Path, description = "The blob id")),
    responses((status = 200, body = Blob)),
)]
pub(super) async fn blob(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, sha)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<Blob>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let id = Revision::resolve(&view, &sha, Expected::Blob).await?.tip;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.read(move |objects| {
        let Some(header) = objects.header(&id)? else {
            return Ok(None);
        };
        let content = read_base64(objects, &id, header.size)?;
        Ok(Some(Blob {
            encoding: content.as_ref().map(|_| "base64"),
            content,
            url: format!("{}/git/blobs/{id}", urls.api),
            sha: id.to_string(),
            size: header.size,
        }))
    });
    read.await?.map(Json).ok_or_else(ApiError::not_found)
}

/// Gets an annotated tag object.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/tags/{sha}",
    tag = "repository",
    operation_id = "GetAnnotatedTag",
    params(("sha" = String, Path, description = "The id of the tag object")),
    responses((status = 200, body = AnnotatedTag)),
)]
pub(super) async fn tag(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, sha)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<AnnotatedTag>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let id = Revision::resolve(&view, &sha, Expected::Tag).await?.id;
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let read = view.read(move |objects| {
        let Some(tag) = objects.tag(&id)? else {
            return Ok(None);
        };
        Ok(Some(AnnotatedTag {
            tag: truncate_lossy(&tag.name),
            sha: id.to_string(),
            url: format!("{}/git/tags/{id}", urls.api),
            message: tag_message(&tag.message),
            tagger: CommitUser::new(&tag.tagger),
            object: git_object(&tag.target, tag.target_kind, &urls),
            verification: Verification::read(objects, &id)?,
        }))
    });
    let mut tag = read.await?.ok_or_else(ApiError::not_found)?;
    attribute_tag(&state, &viewer, &mut tag).await?;
    Ok(Json(tag))
}

fn git_object(id: &ObjectId, kind: Kind, urls: &RepoUrls) -> GitObject {
    GitObject {
        kind: kind.name(),
        sha: id.to_string(),
        url: format!("{}/git/{}s/{id}", urls.api, kind.name()),
    }
}

/// Lists all refs.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/refs",
    tag = "repository",
    operation_id = "repoListAllGitRefs",
    responses((status = 200, body = [Reference])),
)]
pub(super) async fn list_refs(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    repo: Repo<Read>,
) -> Result<Json<Vec<Reference>>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    Ok(Json(read_refs(&repo, &view, &base, "").await?))
}

/// One ref if its name matched exactly, otherwise all refs with the prefix.
#[derive(Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub(super) enum ReferenceMatches {
    Exact(Reference),
    Prefix(Vec<Reference>),
}

/// Gets a ref by name, or lists the refs with a prefix.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/git/refs/{*prefix}",
    tag = "repository",
    operation_id = "repoListGitRefs",
    params(("prefix" = String, Path, description = "A ref name or prefix, without `refs/`")),
    responses((status = 200, body = ReferenceMatches)),
)]
pub(super) async fn find_refs(
    State(state): State<Arc<AppState>>,
    Extension(base): Extension<BaseUrl>,
    Path((_, _, prefix)): Path<(String, String, String)>,
    repo: Repo<Read>,
) -> Result<Json<ReferenceMatches>, ApiError> {
    let view = View::open(&state.git, &repo).await?;
    let refs = read_refs(&repo, &view, &base, &prefix).await?;
    let name = format!("refs/{prefix}");
    match refs.iter().find(|reference| reference.name == name) {
        Some(exact) => Ok(Json(ReferenceMatches::Exact(exact.clone()))),
        None if refs.is_empty() => Err(ApiError::not_found()),
        None => Ok(Json(ReferenceMatches::Prefix(refs))),
    }
}

async fn read_refs(
    repo: &Repository,
    view: &View,
    base: &BaseUrl,
    prefix: &str,
) -> Result<Vec<Reference>, ApiError> {
    let urls = RepoUrls::new(base.as_str(), &repo.full_name());
    let prefix = format!("refs/{prefix}");
    let matching = view.refs().refs().iter();
    let matching: Vec<(String, ObjectId)> = matching
        .filter(|entry| entry.name.as_str().starts_with(&prefix))
        .map(|entry| (entry.name.as_str().to_owned(), entry.id))
        .collect();
    if matching.is_empty() {
        return Ok(Vec::new());
    }
    let read = view.read(move |objects| {
        let mut references = Vec::new();
        for (name, id) in matching {
            let Some(header) = objects.header(&id)? else {
                continue;
            };
            references.push(Reference {
                url: format!("{}/git/{}", urls.api, encode_path(&name)),
                name,
                object: git_object(&id, header.kind, &urls),
            });
        }
        Ok(references)
    });
    Ok(read.await?)
}

/// Verifies a tag's signature against the keys of its tagger.
async fn attribute_tag(
    state: &AppState,
    viewer: &Viewer,
    tag: &mut AnnotatedTag,
) -> Result<(), DbError> {
    let email = tag.tagger.email.as_str();
    let mut accounts = Accounts::load(state, viewer, vec![email]).await?;
    accounts.verify(&mut tag.verification, email).await
}

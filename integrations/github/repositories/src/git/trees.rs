//! Reading and creating trees.

use std::sync::atomic::AtomicBool;

use axum::extract::Request;
use domain::Unit;
use frontend_content::{Expected, TreeNode, decode_path};
use frontend_core::Committer;
use frontend_core::api::json;
use frontend_core::limits::FILES_JSON_BYTES;
use frontend_core::permission::{Read, Repo, Write};
use frontend_git_data::{EntryChange, EntryContent, GitData, Overlay};
use frontend_repositories::limits::MAX_TREE_ENTRIES;
use git_id::ObjectId;
use git_pack::{Kind, ReadError};
use git_services::{Mode, list_tree};
use git_store::View;
use github_core::{Context, Error, Query, Result, Routes, created, ok};
use serde::{Deserialize, Serialize};

use super::open;
use crate::request::{Param, find_commit, object_id};

pub(super) fn routes() -> Routes {
    Routes::new()
        .get("/repos/{owner}/{repo}/git/trees/{*tree_sha}", show)
        .post("/repos/{owner}/{repo}/git/trees", create)
}

#[derive(Serialize)]
struct Tree {
    sha: String,
    url: String,
    tree: Vec<Entry>,
    truncated: bool,
}

#[derive(Serialize)]
struct Entry {
    path: String,
    mode: String,
    r#type: &'static str,
    sha: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    size: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
}

fn kind_of(mode: Mode) -> Kind {
    match mode {
        Mode::Directory => Kind::Tree,
        Mode::Submodule => Kind::Commit,
        Mode::File | Mode::Executable | Mode::Link => Kind::Blob,
    }
}

impl Tree {
    /// Lists a tree. `base` is the address of the repository's git data.
    fn read(
        overlay: &Overlay,
        base: &str,
        id: ObjectId,
        is_recursive: bool,
        cancel: &AtomicBool,
    ) -> Result<Self, ReadError> {
        let listing = list_tree(
            overlay.objects(),
            &id,
            is_recursive,
            MAX_TREE_ENTRIES,
            cancel,
        )?;
        let mut tree = Vec::with_capacity(listing.entries.len());
        for entry in listing.entries {
            let kind = kind_of(entry.mode);
            tree.push(Entry {
                path: decode_path(&entry.path),
                mode: format!("{:06o}", entry.mode.bits()),
                r#type: kind.name(),
                sha: entry.id.to_string(),
                size: match kind {
                    Kind::Blob => overlay.header(&entry.id)?.map(|header| header.size),
                    _ => None,
                },
                url: (kind != Kind::Commit).then(|| format!("{base}/{kind}s/{}", entry.id)),
            });
        }
        Ok(Self {
            sha: id.to_string(),
            url: format!("{base}/trees/{id}"),
            tree,
            truncated: listing.more,
        })
    }
}

#[derive(Deserialize)]
struct TreeQuery {
    /// As on GitHub, any value turns it on.
    recursive: Option<String>,
}

/// Takes a tree, a revision, or `revision:directory`.
async fn show(
    cx: Context,
    repo: Repo<Read>,
    Param(name): Param,
    Query(query): Query<TreeQuery>,
) -> Result {
    let (name, path) = name.split_once(':').unwrap_or((&name, ""));
    let (view, id, overlay) = open(&cx, &repo, name, Expected::Tree).await?;
    let (base, path) = (cx.urls.repo_api(&repo, "/git"), path.to_owned());
    let read = view.run(move |services| {
        let objects = overlay.objects();
        let id = objects.peel(&id)?.unwrap_or(id);
        let node = match overlay.header(&id)?.map(|header| header.kind) {
            Some(Kind::Commit) => TreeNode::find(objects, &id, &path)?,
            Some(Kind::Tree) => TreeNode::find_in_tree(objects, &id, &path)?,
            _ => None,
        };
        let list = |node: TreeNode| {
            Tree::read(
                &overlay,
                &base,
                node.id,
                query.recursive.is_some(),
                services.cancel,
            )
        };
        node.filter(|node| node.mode == Mode::Directory)
            .map(list)
            .transpose()
    });
    Ok(ok(&read.await?.ok_or_else(Error::not_found)?))
}

#[derive(Deserialize)]
struct NewTree {
    base_tree: Option<String>,
    tree: Vec<NewEntry>,
}

#[derive(Deserialize)]
struct NewEntry {
    path: String,
    mode: Option<String>,
    r#type: Option<String>,
    /// Null deletes the path; an absent field becomes empty text.
    #[serde(default = "absent")]
    sha: Option<String>,
    content: Option<String>,
}

fn absent() -> Option<String> {
    Some(String::new())
}

impl NewEntry {
    fn into_change(self) -> Result<EntryChange> {
        let path = self.path;
        let content = match (self.sha.as_deref(), self.content) {
            (None, None) => return Ok(EntryChange { path, entry: None }),
            (None | Some(""), Some(text)) => EntryContent::Blob(text.into_bytes()),
            (Some(id), None) if !id.is_empty() => {
                EntryContent::Object(object_id("Tree", "tree.sha", id)?)
            }
            _ => {
                return Err(Error::invalid(
                    "Tree",
                    "tree.sha",
                    "an entry needs either sha or content",
                ));
            }
        };
        let bits = self
            .mode
            .and_then(|text| u32::from_str_radix(&text, 8).ok());
        let Some(mode) = bits.map(Mode::of).filter(|mode| Some(mode.bits()) == bits) else {
            return Err(Error::invalid(
                "Tree",
                "tree.mode",
                "use 100644, 100755, 040000, 120000 or 160000",
            ));
        };
        // Widely copied scripts label inline content as a commit, which GitHub accepts.
        let is_inline = matches!(content, EntryContent::Blob(_));
        if !is_inline && self.r#type.is_some_and(|name| name != kind_of(mode).name()) {
            return Err(Error::invalid(
                "Tree",
                "tree.type",
                "the type does not fit the mode",
            ));
        }
        Ok(EntryChange {
            path,
            entry: Some((mode, content)),
        })
    }
}

async fn create(cx: Context, committer: Committer, repo: Repo<Write>, request: Request) -> Result {
    // The lenient parser takes null for absent, so a forgotten `sha` would delete a file.
    let body: NewTree =
        serde_json::from_slice(&json::read(request, &cx.state, FILES_JSON_BYTES).await?)
            .map_err(|error| Error::invalid("Tree", "tree", error.to_string()))?;
    let changes = body
        .tree
        .into_iter()
        .map(NewEntry::into_change)
        .collect::<Result<_>>()?;
    let view = View::open(&cx.state.git, &repo).await?;
    let base_tree = match body.base_tree.filter(|name| !name.is_empty()) {
        Some(name) => Some(match find_commit(&view, &name).await? {
            Some(revision) => revision.tip,
            None => object_id("Tree", "base_tree", &name)?,
        }),
        None => None,
    };
    let base = cx.urls.repo_api(&repo, "/git");
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let (id, overlay) = GitData::new(&cx.state)
        .create_tree(&writer, &view, base_tree, changes)
        .await?;
    let read = view.run(move |services| Tree::read(&overlay, &base, id, false, services.cancel));
    Ok(created(&read.await?))
}

//! Git data: refs, blobs, trees, commits and tags.

mod objects;
mod refs;
mod trees;

use domain::Repository;
use frontend_content::{Expected, Revision};
use frontend_git_data::{Depth, GitData, Overlay};
use git_id::ObjectId;
use git_pack::Kind;
use git_store::View;
use github_core::{Context, Result, Routes};
use github_models::commit::ObjectLink;
use serde::Serialize;

pub(crate) fn routes() -> Routes {
    objects::routes()
        .merge(refs::routes())
        .merge(trees::routes())
}

/// The object that a ref or a tag points to.
#[derive(Serialize)]
struct Target {
    r#type: &'static str,
    #[serde(flatten)]
    link: ObjectLink,
}

impl Target {
    fn new(cx: &Context, repo: &Repository, kind: Kind, id: &ObjectId) -> Self {
        Self {
            r#type: kind.name(),
            link: ObjectLink::new(cx, repo, &format!("git/{kind}s"), id),
        }
    }
}

/// Resolves the object in a request's path. A full id may name a pending object, or none at all.
#[boxed::future]
async fn open(
    cx: &Context,
    repo: &Repository,
    name: &str,
    expected: Expected,
) -> Result<(View, ObjectId, Overlay)> {
    let view = View::open(&cx.state.git, repo).await?;
    let id = match name.parse() {
        Ok(id) => id,
        Err(_) => Revision::resolve(&view, name, expected).await?.id,
    };
    let depth = if expected == Expected::Tree {
        Depth::Trees
    } else {
        Depth::Objects
    };
    let overlay = GitData::new(&cx.state)
        .overlay(repo, &view, vec![id], depth)
        .await?;
    Ok((view, id, overlay))
}

//! Merging into a branch without a pull request.

use domain::Unit;
use frontend_core::Committer;
use frontend_core::permission::{Repo, Write};
use frontend_repositories::changes::{BranchMerge, SyncKind, merge_branch, sync_fork};
use git_services::MergeStyle;
use git_store::View;
use github_core::{Body, Context, Result, created, no_content, ok};
use github_models::commit::Commit;
use serde::Deserialize;
use serde_json::json;

use crate::request::{find_commit, missing};

#[derive(Deserialize)]
pub(super) struct NewMerge {
    base: String,
    head: String,
    #[serde(default)]
    commit_message: String,
}

#[derive(Deserialize)]
pub(super) struct UpstreamMerge {
    branch: String,
}

pub(super) async fn merge(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<NewMerge>,
) -> Result {
    let view = View::open(&cx.state.git, &repo).await?;
    for (side, name) in [("Base", &body.base), ("Head", &body.head)] {
        if find_commit(&view, name).await?.is_none() {
            return Err(missing(format!("{side} does not exist")));
        }
    }
    let merge = BranchMerge {
        base: body
            .base
            .strip_prefix("refs/heads/")
            .unwrap_or(&body.base)
            .to_owned(),
        head: body.head,
        message: body.commit_message,
        style: MergeStyle::Merge,
    };
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let Some(tip) = merge_branch(&cx.state, &writer, merge).await? else {
        return Ok(no_content());
    };
    let view = View::open(&cx.state.git, &writer.repository).await?;
    Ok(created(
        &Commit::load(&cx, &writer.repository, &view, vec![tip])
            .await?
            .pop(),
    ))
}

pub(super) async fn merge_upstream(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Body(body): Body<UpstreamMerge>,
) -> Result {
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    let sync = sync_fork(&cx.state, &writer, &body.branch, false).await?;
    let (kind, outcome) = match sync.kind {
        SyncKind::FastForward => ("fast-forward", "Fast-forwarded to"),
        SyncKind::Merge => ("merge", "Merged"),
        SyncKind::UpToDate => ("none", "Already up to date with"),
    };
    let message = format!("{outcome} {}.", sync.source);
    Ok(ok(
        &json!({ "message": message, "merge_type": kind, "base_branch": sync.source }),
    ))
}

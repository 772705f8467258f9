//! Committing a change to one file.

use axum::http::StatusCode;
use domain::Unit;
use frontend_content::{TreeNode, unambiguous_name};
use frontend_core::Committer;
use frontend_core::limits::FILES_JSON_BYTES;
use frontend_core::new_commit::NewCommit;
use frontend_core::permission::{Repo, Write};
use frontend_repositories::changes::{commit_files, decode_base64, own_signature};
use git_serve::RefRejection;
use git_services::{EditError, FileAction, FileEdit};
use git_store::{CommitWriteError, CommitWriter, View};
use github_core::{Body, Context, Error, Result, Routes, created, ok};
use github_models::commit::GitCommit;
use serde::{Deserialize, Serialize};

use super::model::{Content, Source};
use crate::request::{Identity, Param, missing, object_id};

const NO_SHA: &str = "Invalid request.\n\n\"sha\" wasn't supplied.";

pub(super) fn routes() -> Routes {
    Routes::new()
        .put("/repos/{owner}/{repo}/contents/{*path}", put)
        .delete("/repos/{owner}/{repo}/contents/{*path}", delete)
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FileChange {
    message: String,
    content: Option<String>,
    sha: String,
    branch: String,
    author: Identity,
    committer: Identity,
}

#[derive(Serialize)]
struct FileCommit {
    content: Option<Content>,
    commit: Option<GitCommit>,
}

async fn put(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Param(path): Param,
    Body(mut body): Body<FileChange, FILES_JSON_BYTES>,
) -> Result {
    let content = body
        .content
        .take()
        .ok_or_else(|| Error::missing_field("Content", "content"));
    let content = decode_base64(&content?)?;
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    Ok(match body.sha.is_empty() {
        true => created(&commit(&cx, writer, &path, FileAction::Create { content }, body).await?),
        false => ok(&commit(&cx, writer, &path, FileAction::Write { content }, body).await?),
    })
}

async fn delete(
    cx: Context,
    committer: Committer,
    repo: Repo<Write>,
    Param(path): Param,
    Body(body): Body<FileChange>,
) -> Result {
    if body.sha.is_empty() {
        return Err(Error::unprocessable(NO_SHA));
    }
    let writer = committer.writer(&cx.state, repo.into_inner(), Unit::Code);
    Ok(ok(
        &commit(&cx, writer, &path, FileAction::Delete, body).await?
    ))
}

#[boxed::future]
async fn commit(
    cx: &Context,
    writer: CommitWriter,
    path: &str,
    action: FileAction,
    body: FileChange,
) -> Result<FileCommit> {
    if body.message.trim().is_empty() {
        return Err(Error::missing_field("Content", "message"));
    }
    let committer = body.committer.or(&own_signature(&cx.state, &cx.viewer)?)?;
    let branch = body
        .branch
        .strip_prefix("refs/heads/")
        .unwrap_or(&body.branch);
    let new = NewCommit {
        branch: (!branch.is_empty()).then(|| branch.to_owned()),
        author: body.author.or(&committer)?,
        ..NewCommit::on_default_branch(committer, body.message.trim())
    };
    let path = path.trim_matches('/').to_owned();
    let expected = (!body.sha.is_empty()).then(|| object_id("Content", "sha", &body.sha));
    let edit = FileEdit {
        path: path.clone().into_bytes(),
        action,
        expected: expected.transpose()?,
    };
    let update =
        commit_files(&writer, new, vec![edit], None)
            .await
            .map_err(|error| match error {
                CommitWriteError::Edit(EditError::Exists { .. }) => Error::unprocessable(NO_SHA),
                CommitWriteError::Edit(EditError::Changed { .. }) => Error::new(
                    StatusCode::CONFLICT,
                    format!("{path} does not match {}", body.sha),
                ),
                CommitWriteError::BranchNotFound { name } => {
                    missing(format!("Branch {name} not found"))
                }
                CommitWriteError::Rejected(reason @ RefRejection::Declined { .. }) => {
                    Error::new(StatusCode::CONFLICT, reason.to_string())
                }
                error => error.into(),
            })?;
    let (repo, tip) = (writer.repository, update.new.ok_or_else(Error::not_found)?);
    let view = View::open(&cx.state.git, &repo).await?;
    let commit = GitCommit::load(cx, &repo, &view, vec![tip]).await?.pop();
    let revision = unambiguous_name(view.refs(), &update.name).to_owned();
    let source = Source {
        urls: cx.urls.clone(),
        signer: github_core::UrlSigner::new(cx, &repo).await?,
        repo,
        revision,
        commit: tip,
    };
    let read = view.read(move |objects| {
        let node = TreeNode::find(objects, &tip, &path)?;
        node.map(|node| source.entry(objects, &node)).transpose()
    });
    Ok(FileCommit {
        content: read.await?,
        commit,
    })
}

//! Changing refs, and committing to branches. All of it passes the checks of a push.

use std::collections::HashSet;
use std::sync::Arc;

use domain::{Action, Repository, Unit};
use frontend_core::new_commit::NewCommit;
use frontend_git_data::{GitData, RefChange};
use frontend_repositories::changes::{
    BranchMerge, commit_files, decode_base64, merge_branch, own_signature,
};
use frontend_repositories::limits::MAX_FILE_OPERATIONS;
use git_services::{FileAction, FileEdit, MergeStyle};
use git_store::{CommitWriteError, CommitWriter};
use github_core::NodeId;

use super::input::find_repository;
use super::payload;
use crate::context::Context;
use crate::engine::{Error, Input, Record, Result};
use crate::git;
use crate::nodes::not_found;

const BRANCHES: &str = "refs/heads/";

fn writer(cx: &Context, repository: &Repository) -> Result<CommitWriter> {
    cx.require(repository, Action::Write, Unit::Code)?;
    Ok(cx
        .committer
        .writer(&cx.state, repository.clone(), Unit::Code))
}

fn short_name(branch: &str) -> String {
    branch.strip_prefix(BRANCHES).unwrap_or(branch).to_owned()
}

/// Returns the repository and the full name in a ref's id.
async fn find_ref(cx: &Context, id: &str) -> Result<(Arc<Repository>, String)> {
    let Some(NodeId::Ref(key, name)) = NodeId::parse(id) else {
        return Err(not_found(id));
    };
    Ok((
        cx.repository(key).await?.ok_or_else(|| not_found(id))?,
        name,
    ))
}

/// Returns the repository and the short name of a `CommittableBranch`.
async fn find_branch(cx: &Context, input: Input<'_>) -> Result<(Arc<Repository>, String)> {
    match ["id", "repositoryNameWithOwner", "branchName"].map(|name| input.str(name)) {
        [Some(id), None, None] => match find_ref(cx, id).await? {
            (repository, name) if name.starts_with(BRANCHES) => Ok((repository, short_name(&name))),
            _ => Err(Error::unprocessable("The ref is not a branch.")),
        },
        [None, Some(full_name), Some(branch)] => {
            let missing =
                || Error::not_found(format!("a Repository with the name '{full_name:.200}'"));
            let (owner, name) = full_name.split_once('/').ok_or_else(missing)?;
            let found = cx
                .state
                .forge
                .repositories
                .find_as(&cx.viewer, owner, name)
                .await?;
            let visible = cx.repository(found.ok_or_else(missing)?.key).await?;
            Ok((visible.ok_or_else(missing)?, short_name(branch)))
        }
        _ => Err(Error::unprocessable(
            "Name the branch by `id`, or by `repositoryNameWithOwner` and `branchName`.",
        )),
    }
}

#[boxed::future]
pub(super) async fn create(cx: &Context, input: Input<'_>) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    let (writer, target) = (writer(cx, &repository)?, input.oid("oid")?);
    let update = GitData::new(&cx.state)
        .create_ref(&writer, input.text("name"), target)
        .await?;
    Ok(payload("ref", git::reference(&repository, update.name)))
}

#[boxed::future]
pub(super) async fn update(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, name) = find_ref(cx, input.text("refId")).await?;
    let (writer, target) = (writer(cx, &repository)?, input.oid("oid")?);
    let update = GitData::new(&cx.state)
        .update_ref(&writer, &name, target, input.flag("force"))
        .await?;
    Ok(payload("ref", git::reference(&repository, update.name)))
}

#[boxed::future]
pub(super) async fn update_all(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, mut changes) = (
        find_repository(cx, input.text("repositoryId")).await?,
        Vec::<RefChange>::new(),
    );
    for it in input.list("refUpdates").unwrap_or_default() {
        cx.budget.load(1)?;
        let name = it.text("name").to_owned();
        if changes.iter().any(|it| it.name == name) {
            return Err(Error::unprocessable("A ref is changed twice."));
        }
        changes.push(RefChange {
            name,
            before: it.optional_oid("beforeOid")?,
            after: it.oid("afterOid")?,
            force: it.flag("force"),
        });
    }
    GitData::new(&cx.state)
        .update_refs(&writer(cx, &repository)?, changes)
        .await?;
    Ok(Record::new())
}

#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, name) = find_ref(cx, input.text("refId")).await?;
    GitData::new(&cx.state)
        .delete_ref(&writer(cx, &repository)?, &name)
        .await?;
    Ok(Record::new())
}

#[boxed::future]
pub(super) async fn commit(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, branch) = find_branch(cx, input.get("branch")).await?;
    let (writer, expected) = (writer(cx, &repository)?, input.oid("expectedHeadOid")?);
    let message = input.get("message");
    if message.text("headline").trim().is_empty() {
        return Err(Error::unprocessable("The message needs a `headline`."));
    }
    let message = format!(
        "{}\n\n{}",
        message.text("headline").trim(),
        message.text("body")
    );
    let commit = NewCommit {
        branch: Some(branch),
        ..NewCommit::on_default_branch(own_signature(&cx.state, &cx.viewer)?, message.trim_end())
    };
    let edits = file_edits(input.get("fileChanges"))?;
    let update = match commit_files(&writer, commit, edits, Some(expected)).await {
        Err(CommitWriteError::Busy { .. }) => {
            return Err(Error::new(
                "STALE_DATA",
                format!("Expected branch to point to \"{expected}\" but it did not."),
            ));
        }
        result => result?,
    };
    let commit = update.new.map(|id| git::commit(&repository, id));
    Ok(payload("commit", commit).with("ref", git::reference(&repository, update.name)))
}

/// Returns the deletions first, so that a directory can take the place of a file.
fn file_edits(changes: Input<'_>) -> Result<Vec<FileEdit>> {
    let files = ["deletions", "additions"]
        .map(|name| changes.list(name).unwrap_or_default())
        .concat();
    if files.len() > MAX_FILE_OPERATIONS {
        return Err(Error::unprocessable(format!(
            "A commit changes at most {MAX_FILE_OPERATIONS} files."
        )));
    }
    let (mut paths, mut edits) = (HashSet::new(), Vec::new());
    for file in files {
        let path = file.text("path");
        if !paths.insert(path) {
            return Err(Error::unprocessable(format!(
                "The path '{path:.200}' is changed twice."
            )));
        }
        let action = match file.str("contents") {
            Some(contents) => FileAction::Write {
                content: decode_base64(contents)?,
            },
            None => FileAction::Delete,
        };
        edits.push(FileEdit {
            path: path.into(),
            action,
            expected: None,
        });
    }
    Ok(edits)
}

#[boxed::future]
pub(super) async fn merge(cx: &Context, input: Input<'_>) -> Result<Record> {
    let repository = find_repository(cx, input.text("repositoryId")).await?;
    let writer = writer(cx, &repository)?;
    input.check_author_email(cx)?;
    let merge = BranchMerge {
        base: short_name(input.text("base")),
        head: input.text("head").to_owned(),
        message: input.text("commitMessage").to_owned(),
        style: MergeStyle::Merge,
    };
    let merged = merge_branch(&cx.state, &writer, merge).await?;
    Ok(payload(
        "mergeCommit",
        merged.map(|id| git::commit(&repository, id)),
    ))
}

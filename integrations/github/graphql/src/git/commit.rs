//! Commits. One is read only when a field needs its content.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use domain::{Action, Unit};
use frontend_content::{parent_tree, read_decoded_commit, truncate_lossy};
use frontend_core::time::rfc3339_at;
use git_id::ObjectId;
use git_pack::{Commit, Kind};
use git_services::{BlameError, DiffOptions, IgnoredRevisions, LineOptions, Services};

use super::actor::GitActor;
use super::batch::{Repo, RepositoryObject, Weighed, read_each};
use super::{checks, history, object, pull, rollup};
use crate::engine::{Error, Field, Paging, Result, Value};
use crate::objects::address;

struct CommitNode {
    id: ObjectId,
    /// Whether it was reached through a pull request, whose readers see it without access to the code.
    is_of_pull: bool,
    content: Arc<OnceLock<Content>>,
}

struct Content {
    tree: ObjectId,
    parents: Vec<ObjectId>,
    message: String,
    /// The author, and then the co-authors.
    authors: Vec<Arc<GitActor>>,
    committer: Arc<GitActor>,
}

/// Returns a commit whose content needs read access to the code.
pub(crate) fn commit(repo: &Repo, id: ObjectId) -> Value {
    CommitNode {
        id,
        is_of_pull: false,
        content: Arc::default(),
    }
    .into_value(repo)
}

/// Returns a commit of a pull request that the viewer may read.
pub(crate) fn pull_commit(repo: &Repo, id: ObjectId) -> Value {
    CommitNode {
        id,
        is_of_pull: true,
        content: Arc::default(),
    }
    .into_value(repo)
}

/// Like [`commit`], for an id in hexadecimal.
pub(super) fn commit_from_hex(repo: &Repo, hex: &str) -> Value {
    hex.parse().ok().map(|id| commit(repo, id)).into()
}

/// Returns the requested page of a list of commits, as `node` represents them.
pub(super) fn page(paging: Paging, ids: &[ObjectId], node: &dyn Fn(ObjectId) -> Value) -> Value {
    let range = paging.range(ids.len() as u64);
    let shown = &ids[range.start as usize..range.end as usize];
    paging
        .page(shown.iter().copied().map(node).collect(), ids.len() as u64)
        .into()
}

fn blame(services: &dyn Services, repo: &Repo, id: &ObjectId, path: &str) -> (Value, usize) {
    use crate::engine::Record;
    let range = |it: &git_services::BlamedLines| {
        Record::new()
            .with("startingLine", it.lines.start + 1)
            .with("endingLine", it.lines.end)
            .with("commit", commit(repo, it.commit))
    };
    let ignored = IgnoredRevisions::read(services.objects(), id).map_err(BlameError::from);
    match ignored.and_then(|it| services.blame(id, path.as_bytes(), None, &it.commits)) {
        Ok(ranges) => (
            Record::new()
                .with("ranges", Value::list(ranges.iter().map(range)))
                .into(),
            ranges.len() * crate::limits::GIT_NODE_BYTES,
        ),
        Err(error) => (Error::unprocessable(error.to_string()).into(), 0),
    }
}

fn missing(id: &ObjectId) -> Value {
    Error::not_found(format!("a Commit with the oid '{id}'")).into()
}

#[async_trait]
impl RepositoryObject for CommitNode {
    fn type_name(&self) -> &'static str {
        "Commit"
    }

    fn authorize(&self, repo: &Repo, field: &Field<'_>) -> Result<()> {
        match field.name {
            "id" | "oid" | "abbreviatedOid" | "url" | "commitUrl" | "resourcePath"
            | "repository" => Ok(()),
            // Checks have a permission of their own.
            "status" | "statusCheckRollup" | "checkSuites" => Ok(()),
            name if self.is_of_pull && !matches!(name, "tree" | "file" | "history" | "blame") => {
                Ok(())
            }
            _ => field.cx.require(repo, Action::Read, Unit::Code),
        }
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let (urls, id) = (&field.cx.urls, self.id);
        Some(match field.name {
            "url" | "resourcePath" => address(field, &urls.commit_html(repo, id)),
            "treeUrl" => urls.tree_html(repo, id, "").into(),
            "tarballUrl" => urls.repo_api(repo, format_args!("/tarball/{id}")).into(),
            "zipballUrl" => urls.repo_api(repo, format_args!("/zipball/{id}")).into(),
            _ => object::common_field(repo, Kind::Commit, id, field)
                .or_else(|| self.content.get()?.field(repo, field))?,
        })
    }

    async fn load(items: &[&Self], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, name) = (field.cx, field.name);
        let ids: Vec<ObjectId> = items.iter().map(|it| it.id).collect();
        match name {
            "status" | "statusCheckRollup" => rollup::of_commits(&ids, repo, field).await,
            "signature" => super::signature::load(cx, repo, &ids).await,
            "checkSuites" => checks::suites_of(&ids, repo, field).await,
            "associatedPullRequests" => pull::associated(&ids, repo, field).await,
            "blame" => {
                let path = field.args.text("path").to_owned();
                read_each(cx, repo, ids, move |services, repo, id| {
                    Ok(blame(services, repo, id, &path))
                })
                .await
            }
            "submodules" => {
                let mut values = Vec::new();
                for id in ids {
                    values.push(
                        crate::objects::submodules(repo, Some(id), field)
                            .await
                            .into(),
                    );
                }
                Ok(values)
            }
            "history" => history::load(ids, repo, field).await,
            "file" => object::files(ids, repo, field).await,
            "additions" | "deletions" | "changedFiles" | "changedFilesIfAvailable" => {
                read_each(cx, repo, ids, move |services, _, id| {
                    count_changes(services, id, name)
                })
                .await
            }
            _ => load_content(items, repo, field).await,
        }
    }
}

async fn load_content(items: &[&CommitNode], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let cells = Vec::from_iter(items.iter().map(|it| (it.id, Arc::clone(&it.content))));
    let read = read_each(field.cx, repo, cells, |services, _, (id, cell)| {
        let commit = read_decoded_commit(services.objects(), id)?;
        let bytes = commit.map_or(0, |it| cell.get_or_init(|| Content::new(it)).weight());
        Ok((Value::Null, bytes))
    });
    read.await?;
    let values = items.iter().map(|item| match item.content.get() {
        Some(content) => content.field(repo, field).ok_or_else(|| field.unknown()),
        None => Ok(missing(&item.id)),
    });
    values.collect()
}

/// Counts the lines or files that differ from the first parent.
fn count_changes(services: &dyn Services, id: &ObjectId, field: &str) -> Weighed {
    let Some(commit) = services.objects().commit(id)? else {
        return Ok((missing(id), 0));
    };
    let before = parent_tree(services, &commit)?;
    let changes =
        services.diff_trees(before.as_ref(), Some(&commit.tree), &DiffOptions::default())?;
    if field.starts_with("changedFiles") {
        return Ok((changes.len().into(), 0));
    }
    let counts_only = LineOptions {
        most_bytes: 0,
        ..LineOptions::default()
    };
    let mut lines = 0_u64;
    for change in &changes {
        let diff = services.diff_file(change, &counts_only)?;
        lines += u64::from(if field == "additions" {
            diff.added
        } else {
            diff.removed
        });
    }
    Ok((lines.into(), 0))
}

impl Content {
    fn new(commit: Commit) -> Self {
        let message = truncate_lossy(commit.message.trim_ascii_end());
        Self {
            tree: commit.tree,
            authors: GitActor::new(&commit.author).with_co_authors(&message),
            committer: GitActor::new(&commit.committer),
            parents: commit.parents,
            message,
        }
    }

    fn weight(&self) -> usize {
        let people = self.authors.iter().chain([&self.committer]);
        people.map(|it| it.weight()).sum::<usize>()
            + self.message.len()
            + size_of_val(self.parents.as_slice())
    }

    fn field(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let (author, committer) = (&self.authors[0], &self.committer);
        let (headline, body) = self.message.split_once('\n').unwrap_or((&self.message, ""));
        Some(match field.name {
            "message" => self.message.as_str().into(),
            "messageHeadline" => headline.trim_end().into(),
            "messageBody" => body.trim_start_matches(['\r', '\n']).into(),
            "author" => Arc::clone(author).into(),
            "committer" => Arc::clone(committer).into(),
            "authors" => {
                let authors = self.authors.iter().cloned().map(Value::from);
                field.paging().map(|it| it.all(authors.collect())).into()
            }
            "authoredByCommitter" => {
                (author.name == committer.name && author.email == committer.email).into()
            }
            "authoredDate" => rfc3339_at(author.seconds, 0).into(),
            "committedDate" => rfc3339_at(committer.seconds, 0).into(),
            "parents" => field
                .paging()
                .map(|it| page(it, &self.parents, &|id| commit(repo, id)))
                .into(),
            "tree" => object::of_kind(repo, Kind::Tree, self.tree, ""),
            _ => return None,
        })
    }
}

//! The commits and branches of pull requests, and the pull requests of commits.

use std::collections::HashSet;
use std::sync::Arc;

use domain::{Action, Unit};
use git_id::{ObjectId, RefName};
use git_pack::not_reached;
use git_services::Services;
use github_core::NodeId;
use review_pulls::Pull;
use tracker_core::IssueId;

use super::batch::{Repo, read_each, scatter, view};
use super::commit::{page, pull_commit};
use super::reference::{first_of, reference};
use super::rollup;
use crate::context::Context;
use crate::engine::{Field, Result, Value};
use crate::limits::{GIT_NODE_BYTES, PAGE};
use crate::links::Link;
use crate::objects::{PullNode, by_repository};

/// Resolves a field that this module adds to pull requests.
pub(crate) async fn pull_field(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let mut values = vec![Value::Null; items.len()];
    let groups = by_repository(items.iter().map(|it| &it.repository));
    for (repo, indexes) in groups {
        field.cx.budget.load(1)?;
        let pulls: Vec<&Pull> = indexes.iter().map(|index| &items[*index].pull).collect();
        let loaded = load(&pulls, repo, field).await;
        scatter(&mut values, &indexes, &loaded);
    }
    Ok(values)
}

async fn load(pulls: &[&Pull], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let id: fn(&Pull) -> Option<ObjectId> = match field.name {
        "mergeCommit" => |pull| pull.merge.map(|it| it.commit),
        "potentialMergeCommit" => |pull| pull.analysis.test_merge().filter(|_| pull.is_open()),
        "commits" => return commits(pulls, repo, field).await,
        "baseRef" | "headRef" => return branches(pulls, repo, field).await,
        "statusCheckRollup" => {
            let heads: Vec<ObjectId> = pulls.iter().map(|pull| pull.head()).collect();
            return rollup::of_commits(&heads, repo, field).await;
        }
        _ => return Err(field.unknown()),
    };
    Ok(pulls
        .iter()
        .map(|pull| id(pull).map(|id| pull_commit(repo, id)).into())
        .collect())
}

async fn branches(pulls: &[&Pull], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, is_base) = (field.cx, field.name == "baseRef");
    let forks = pulls
        .iter()
        .filter(|it| !is_base && it.is_from_fork())
        .map(|it| it.head_repository);
    let forks = tracker_core::query::distinct(forks);
    let mut readable = cx
        .tracker()
        .visible_repositories(&cx.viewer, &forks)
        .await?;
    readable.retain(|_, fork| cx.require(fork, Action::Read, Unit::Code).is_ok());
    readable.insert(repo.key, Arc::clone(repo));
    let mut values = Vec::new();
    for pull in pulls {
        let (key, branch, exists) = match is_base {
            true => (repo.key, &pull.base_branch, pull.has_base_branch),
            false => (
                pull.head_repository,
                &pull.head_branch,
                pull.has_head_branch,
            ),
        };
        values.push(match (readable.get(&key), RefName::branch(branch)) {
            // Only an open pull request follows its branches.
            (Some(repo), Ok(name)) if !pull.is_open() => first_of(cx, repo, &[name.into()]).await?,
            (Some(repo), Ok(name)) if exists => reference(repo, name),
            _ => Value::Null,
        });
    }
    Ok(values)
}

fn commit_of(repo: &Repo, issue: IssueId, number: u64, id: ObjectId) -> Value {
    Value::object(PullCommit {
        repo: Arc::clone(repo),
        issue,
        number,
        id,
    })
}

struct PullCommit {
    repo: Repo,
    issue: IssueId,
    number: u64,
    id: ObjectId,
}

impl crate::engine::Object for PullCommit {
    fn type_name(&self) -> &'static str {
        "PullRequestCommit"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "id" => {
                NodeId::PullRequestCommit(self.repo.key, self.number, self.id.to_string()).into()
            }
            "commit" => pull_commit(&self.repo, self.id),
            "pullRequest" => Value::Link(Link::Issue, self.issue.0),
            "url" => field.cx.urls.commit_html(&self.repo, self.id).into(),
            _ => return None,
        })
    }
}

/// Returns the latest commits of a pull request with their times, oldest first.
#[boxed::future]
pub(crate) async fn dated_commits(
    cx: &Context,
    node: &PullNode,
) -> Result<Vec<(runtime::Timestamp, Value)>> {
    cx.budget.load(1)?;
    let (pull, analysis, view) = (
        &node.pull,
        node.pull.analysis.clone(),
        view(cx, &node.repository).await?,
    );
    let read = view.run(move |services| {
        let mut commits = Vec::new();
        for id in analysis
            .commit_ids(services)?
            .into_iter()
            .take(crate::limits::LONG_PAGE as usize)
            .rev()
        {
            commits.extend(
                services
                    .objects
                    .commit(&id)?
                    .map(|it| (it.committer.time, id)),
            );
        }
        Ok(commits)
    });
    let commits = read.await?;
    cx.budget.hold(commits.len(), 0)?;
    let time =
        |seconds: i64| runtime::Timestamp(seconds.max(0).cast_unsigned().saturating_mul(1000));
    Ok(commits
        .into_iter()
        .map(|(seconds, id)| {
            (
                time(seconds),
                commit_of(&node.repository, pull.issue.id, pull.number(), id),
            )
        })
        .collect())
}

async fn commits(pulls: &[&Pull], repo: &Repo, field: &Field<'_>) -> Result<Vec<Value>> {
    let paging = field.paging()?;
    // Most queries want the count or the last commit, which are stored.
    let stored = pulls.iter().map(|pull| {
        let total = pull.analysis.commits as u64;
        let (range, head) = (
            paging.range(total),
            commit_of(repo, pull.issue.id, pull.number(), pull.head()),
        );
        (range.is_empty() || range.start + 1 == total)
            .then(|| Value::from(paging.page(vec![head], total)))
    });
    if let Some(values) = stored.collect::<Option<Vec<Value>>>() {
        return Ok(values);
    }
    field.cx.budget.load(pulls.len())?;
    let inputs = Vec::from_iter(
        pulls
            .iter()
            .map(|it| (it.issue.id, it.number(), it.analysis.clone())),
    );
    let pages = read_each(
        field.cx,
        repo,
        inputs,
        move |services, repo, (issue, number, analysis)| {
            let mut ids = analysis.commit_ids(services)?;
            ids.reverse();
            let bytes = ids.len().min(paging.limit as usize) * GIT_NODE_BYTES;
            Ok((
                page(paging, &ids, &|id| commit_of(repo, *issue, *number, id)),
                bytes,
            ))
        },
    );
    pages.await
}

/// Resolves `Commit.associatedPullRequests`: the merged ones, and for a commit that is not on the default
/// branch also the open ones.
pub(super) async fn associated(
    ids: &[ObjectId],
    repo: &Repo,
    field: &Field<'_>,
) -> Result<Vec<Value>> {
    let (cx, paging, order) = (field.cx, field.paging()?, field.args.get("orderBy"));
    if !repo.has_unit(Unit::Pulls) {
        return Ok(vec![paging.all(Vec::new()).into(); ids.len()]);
    }
    let (is_by_update, mut values) = (order.text("field") == "UPDATED_AT", Vec::new());
    for ids in ids.chunks(PAGE as usize) {
        cx.budget.load(1)?;
        let found = cx.pulls().with_commits(&cx.viewer, repo, ids).await?;
        let mut proposed = ids.to_vec();
        proposed.retain(|id| {
            found
                .get(id)
                .is_some_and(|all| all.iter().any(|it| it.is_open()))
        });
        let unmerged = outside_default_branch(cx, repo, proposed).await?;
        for id in ids {
            let mut pulls = found.get(id).cloned().unwrap_or_default();
            pulls.retain(|it| !it.is_open() || unmerged.contains(id));
            pulls.sort_by_key(|it| {
                if is_by_update {
                    it.issue.updated
                } else {
                    it.issue.created
                }
            });
            if order.text("direction") == "DESC" {
                pulls.reverse();
            }
            let links = pulls
                .iter()
                .map(|it| Value::Link(Link::Issue, it.issue.id.0));
            values.push(paging.all(links.collect()).into());
        }
    }
    Ok(values)
}

async fn outside_default_branch(
    cx: &Context,
    repo: &Repo,
    ids: Vec<ObjectId>,
) -> Result<HashSet<ObjectId>> {
    if ids.is_empty() {
        return Ok(HashSet::new());
    }
    let view = view(cx, repo).await?;
    let tips = Vec::from_iter(view.refs().head_id());
    let outside =
        view.run(move |services| not_reached(services.objects, tips, &ids, 1, services.cancel));
    Ok(outside.await?.into_iter().collect())
}

/// Tries a rebase onto the base without storing it.
pub(crate) async fn can_be_rebased(cx: &Context, node: &PullNode) -> Result<Value> {
    if !node.pull.is_open() {
        return Ok(false.into());
    }
    let (view, analysis) = (
        view(cx, &node.repository).await?,
        node.pull.analysis.clone(),
    );
    let committer = frontend_repositories::changes::own_signature(&cx.state, &cx.viewer)?;
    let trial = view.run(move |services| {
        let commits = analysis.commit_ids(services)?;
        match git_services::replay_commits(
            &services.draft(),
            analysis.base,
            &commits,
            &committer,
            services.cancel,
        ) {
            Err(git_services::ChangeError::Read(error)) => Err(error),
            result => Ok(matches!(result, Ok(git_services::Integrated::Done(_)))),
        }
    });
    Ok(trial.await?.into())
}

//! Merge queues and their entries.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::{Action, Repository, Unit};
use git_store::View;
use github_core::NodeId;
use review_merge::{Overview, PendingMerge};
use review_protection::EffectiveRules;

use super::PullNode;
use super::pull::merge_method;
use crate::context::Context;
use crate::engine::{Field, Object, Record, Result, Value, reference};

struct Queue {
    repository: Repository,
    branch: String,
    configuration: Record,
}

#[boxed::future]
pub(super) async fn of_branch(
    cx: &Context,
    repository: &Repository,
    branch: &str,
) -> Result<Value> {
    let rules = cx
        .merger
        .protection
        .branch_rules(repository, branch)
        .await?;
    Ok(under_rules(repository, branch, &rules))
}

fn under_rules(repository: &Repository, branch: &str, rules: &EffectiveRules) -> Value {
    let queue = rules.queue().map(|rule| Queue {
        repository: repository.clone(),
        branch: branch.to_owned(),
        configuration: Record::new()
            .with("mergeMethod", rule.queue_method().map(merge_method))
            .with("checkResponseTimeout", rule.merge_queue_timeout_minutes)
            .with("maximumEntriesToBuild", rule.merge_queue_builds),
    });
    queue.map(Value::object).into()
}

/// Resolves the queues of pull requests, or their entries. It reads each queue once.
#[boxed::future]
pub(super) async fn of_pulls(items: &[&PullNode], field: &Field<'_>) -> Result<Vec<Value>> {
    let (cx, mut values) = (field.cx, vec![Value::Null; items.len()]);
    let groups = super::by_repository(items.iter().map(|it| &it.repository));
    for (repository, indexes) in groups {
        let pulls = Vec::from_iter(indexes.iter().map(|it| &items[*it].pull));
        let overview = Overview::load(&cx.merger, &cx.viewer, repository, &pulls).await?;
        let mut queues = HashMap::new();
        for (index, pull) in indexes.into_iter().zip(pulls) {
            cx.budget.load(1)?;
            let branch = pull.base_branch.as_str();
            let queue = under_rules(repository, branch, overview.rules(pull));
            if field.name == "mergeQueue" {
                values[index] = queue;
            } else if pull.is_open() && overview.is_queued(pull) {
                if !queues.contains_key(branch) {
                    let entries = cx.merger.queue(&cx.viewer, repository, branch).await?;
                    queues.insert(branch, entries);
                }
                let entry = queues[branch].iter().find(|it| it.number == pull.number());
                values[index] = entry.map(|it| describe(repository, it, queue)).into();
            }
        }
    }
    Ok(values)
}

#[async_trait]
impl Object for Queue {
    fn type_name(&self) -> &'static str {
        "MergeQueue"
    }

    fn get(&self, field: &Field<'_>) -> Option<Value> {
        Some(match field.name {
            "id" => NodeId::MergeQueue(self.repository.key, self.branch.clone()).into(),
            "url" => field
                .cx
                .urls
                .repo_html(
                    &self.repository,
                    format_args!("/queue/{}", github_core::encode_path(&self.branch)),
                )
                .into(),
            "configuration" => self.configuration.clone().into(),
            _ => return None,
        })
    }

    async fn load(items: &[&Self], field: &Field<'_>) -> Result<Vec<Value>> {
        let (cx, mut values) = (field.cx, Vec::new());
        for Self {
            repository, branch, ..
        } in items
        {
            cx.budget.load(2)?;
            let (queue, entries) = (
                of_branch(cx, repository, branch).await?,
                cx.merger.queue(&cx.viewer, repository, branch).await?,
            );
            values.push(
                field
                    .paging()?
                    .all(super::each(&entries, |it| {
                        describe(repository, it, queue.clone())
                    }))
                    .into(),
            );
        }
        Ok(values)
    }
}

fn describe(repository: &Repository, entry: &review_merge::QueueEntry, queue: Value) -> Record {
    let commit = |id: git_id::ObjectId| reference(NodeId::Commit(repository.key, id.to_string()));
    Record::new()
        .with("position", entry.position)
        .with(
            "state",
            entry.group.as_ref().map_or("QUEUED", |_| "AWAITING_CHECKS"),
        )
        .with("enqueuedAt", entry.queued)
        .with("mergeQueue", queue)
        .with(
            "enqueuer",
            Value::Link(crate::links::Link::Actor, entry.actor.0),
        )
        .with(
            "pullRequest",
            reference(NodeId::PullRequest(repository.key, entry.number)),
        )
        .with(
            "baseCommit",
            entry.group.as_ref().map(|it| commit(it.parent)),
        )
        .with(
            "headCommit",
            entry.group.as_ref().map(|it| commit(it.commit)),
        )
}

#[boxed::future]
pub(super) async fn of_repository(repository: &Repository, field: &Field<'_>) -> Result<Value> {
    if !repository.has_unit(Unit::Pulls) {
        return Ok(Value::Null);
    }
    field.cx.require(repository, Action::Read, Unit::Pulls)?;
    let view = View::open(&field.cx.state.git, repository).await?;
    let default = view.refs().head_target().and_then(|it| it.as_branch());
    of_branch(
        field.cx,
        repository,
        field.args.str("branch").or(default).unwrap_or_default(),
    )
    .await
}

/// Returns a pull request's entry, if it is queued.
#[boxed::future]
pub(crate) async fn entry(cx: &Context, node: &PullNode) -> Result<Option<Record>> {
    let Some(PendingMerge::Queued(entry)) = cx.merger.pending(&node.repository, &node.pull).await?
    else {
        return Ok(None);
    };
    let queue = of_branch(cx, &node.repository, &node.pull.base_branch).await?;
    Ok(Some(describe(&node.repository, &entry, queue)))
}

//! Merge queues and their entries.

use async_trait::async_trait;
use domain::{Action, Repository, Unit};
use git_store::View;
use github_core::NodeId;
use review_merge::PendingMerge;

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
    let queue = rules.queue().map(|rule| Queue {
        repository: repository.clone(),
        branch: branch.to_owned(),
        configuration: Record::new()
            .with("mergeMethod", rule.queue_method().map(merge_method))
            .with("checkResponseTimeout", rule.merge_queue_timeout_minutes)
            .with("maximumEntriesToBuild", rule.merge_queue_builds),
    });
    Ok(queue.map(Value::object).into())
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

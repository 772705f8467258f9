//! Merge queues and their entries.

use domain::{Action, Repository, Unit};
use git_store::View;
use github_core::NodeId;
use review_merge::PendingMerge;

use super::PullNode;
use super::pull::merge_method;
use crate::context::Context;
use crate::engine::{Field, Record, Result, Value};

async fn of_branch(cx: &Context, repository: &Repository, branch: &str) -> Result<Value> {
    let rules = cx
        .merger
        .protection
        .branch_rules(repository, branch)
        .await?;
    Ok(rules
        .queue()
        .map(|rule| {
            Record::new()
                .with("id", NodeId::MergeQueue(repository.key, branch.to_owned()))
                .with(
                    "url",
                    cx.urls.repo_html(
                        repository,
                        format_args!("/queue/{}", github_core::encode_path(branch)),
                    ),
                )
                .with(
                    "configuration",
                    Record::new().with("mergeMethod", rule.queue_method().map(merge_method)),
                )
        })
        .into())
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
    Ok(Some(
        Record::new()
            .with("position", entry.position)
            .with(
                "state",
                if entry.group.is_some() {
                    "AWAITING_CHECKS"
                } else {
                    "QUEUED"
                },
            )
            .with("enqueuedAt", entry.queued)
            .with("mergeQueue", queue),
    ))
}

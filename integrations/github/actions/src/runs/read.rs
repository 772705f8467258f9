//! Lists and shows runs.

use ci_engine::RunId;
use ci_runs::{RunFilter, Within};
use github_ci_models::WorkflowRun;
use github_core::models::account_name;
use github_core::search::{self, Range};
use github_core::{Error, Paging, Query, Result, Time, ok};
use serde::Deserialize;

use crate::request::ReadActions;

/// GitHub's conclusions that no run has here.
const UNUSED_CONCLUSIONS: [&str; 4] = ["neutral", "stale", "startup_failure", "timed_out"];

#[derive(Deserialize)]
pub(super) struct Filter {
    actor: Option<String>,
    branch: Option<String>,
    event: Option<String>,
    status: Option<String>,
    created: Option<String>,
    check_suite_id: Option<i64>,
    head_sha: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Detail {
    #[serde(default)]
    exclude_pull_requests: bool,
}

/// Parses a range of times in the syntax of searches. A space stands for an unescaped `+`.
fn time_range(text: &str) -> Result<Range> {
    match search::parse(&format!("created:{}", text.trim().replace(' ', "+")))?.as_slice() {
        [term] => term.times(),
        _ => Err(Error::invalid(
            "WorkflowRun",
            "created",
            "it must be a time or a range",
        )),
    }
}

impl Filter {
    fn translate(self) -> Result<RunFilter> {
        let created = self.created.as_deref().map(time_range).transpose()?;
        let (min, max) = created.map_or((None, None), |range| (range.min, range.max));
        Ok(RunFilter {
            event: self.event,
            branch: self.branch,
            status: self.status.map(|name| vec![name]),
            actor: self.actor.map(|login| account_name(&login).to_owned()),
            head_sha: self.head_sha,
            id: self.check_suite_id.map(RunId),
            since: min.map(|seconds| Time(seconds).timestamp()),
            before: max.map(|seconds| Time(seconds.saturating_add(1)).timestamp()),
        })
    }
}

pub(super) async fn list(
    ReadActions(request): ReadActions,
    Query(filter): Query<Filter>,
    Query(detail): Query<Detail>,
    paging: Paging,
) -> Result {
    let (repo, mut models, mut total) = (&request.repo, Vec::new(), 0);
    let workflow = match request.parameter("workflow_id") {
        "" => None,
        name => Some(request.triggers.workflow(repo, name).await?.id),
    };
    if !UNUSED_CONCLUSIONS.contains(&filter.status.as_deref().unwrap_or_default()) {
        let (within, filter) = (Within::Repository(repo.key), filter.translate()?);
        let page = request
            .lists()
            .runs(within, workflow, &filter, paging.slice())
            .await?;
        let with_pulls = !detail.exclude_pull_requests;
        models = WorkflowRun::load(&request.cx, repo, &page.items, with_pulls).await?;
        total = page.total;
    }
    Ok(paging.respond_counted("workflow_runs", &models, total))
}

pub(super) async fn show(
    ReadActions(request): ReadActions,
    Query(detail): Query<Detail>,
) -> Result {
    let (run, with_pulls) = (request.run().await?, !detail.exclude_pull_requests);
    let models = WorkflowRun::load(&request.cx, &request.repo, &[run], with_pulls).await?;
    Ok(ok(&models[0]))
}

pub(super) async fn attempt(
    ReadActions(request): ReadActions,
    Query(detail): Query<Detail>,
) -> Result {
    let (run, with_pulls) = (request.attempt().await?.run, !detail.exclude_pull_requests);
    let mut models = WorkflowRun::load(&request.cx, &request.repo, &[run], with_pulls).await?;
    models[0].link_to_attempt();
    Ok(ok(&models[0]))
}

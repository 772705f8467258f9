//! Jobs with their steps.

use ci_engine::Run;
use ci_runs::JobSet;
use github_ci_models::WorkflowJob;
use github_core::{Paging, Query, Result, ok};
use serde::Deserialize;

use crate::request::{ReadActions, Request};

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Attempts {
    Latest,
    All,
}

#[derive(Deserialize)]
pub(super) struct Filter {
    filter: Option<Attempts>,
}

async fn list(request: &Request, run: &Run, jobs: JobSet, paging: Paging) -> Result {
    let page = request
        .lists()
        .jobs(jobs, None, false, paging.slice())
        .await?;
    let model = |job| WorkflowJob::new(&request.cx.urls, &request.repo, run, job);
    let models = Vec::from_iter(page.items.iter().map(model));
    Ok(paging.respond_counted("jobs", &models, page.total))
}

pub(super) async fn of_run(
    ReadActions(request): ReadActions,
    Query(query): Query<Filter>,
    paging: Paging,
) -> Result {
    let run = request.run().await?;
    let jobs = match query.filter {
        None | Some(Attempts::Latest) => JobSet::Attempt(run.id, run.attempt),
        Some(Attempts::All) => JobSet::Run(run.id),
    };
    list(&request, &run, jobs, paging).await
}

pub(super) async fn of_attempt(ReadActions(request): ReadActions, paging: Paging) -> Result {
    let run = request.attempt().await?.run;
    list(&request, &run, JobSet::Attempt(run.id, run.attempt), paging).await
}

pub(super) async fn show(ReadActions(request): ReadActions) -> Result {
    let (job, run) = request.job().await?;
    let model = WorkflowJob::new(&request.cx.urls, &request.repo, &run, &job);
    Ok(ok(&model))
}

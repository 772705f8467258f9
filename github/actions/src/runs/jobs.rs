//! Jobs with their steps.

use ci_engine::Run;
use ci_runs::{JobSet, Section, State, sections};
use github_core::{NodeId, Paging, Query, Result, Time, ok};
use serde::{Deserialize, Serialize};

use crate::request::{ReadActions, Request};

#[derive(Serialize)]
struct Job<'a> {
    id: i64,
    node_id: NodeId,
    run_id: i64,
    run_attempt: u32,
    name: &'a str,
    workflow_name: &'a str,
    head_branch: Option<&'a str>,
    head_sha: &'a str,
    status: &'static str,
    conclusion: Option<&'static str>,
    steps: Vec<Step<'a>>,
    labels: &'a [String],
    runner_id: Option<i64>,
    runner_name: Option<&'a str>,
    /// A job stores only the name of the group that it asked for.
    runner_group_id: Option<i64>,
    runner_group_name: Option<&'a str>,
    created_at: Time,
    started_at: Time,
    completed_at: Option<Time>,
    url: String,
    html_url: String,
    run_url: String,
    check_run_url: String,
}

#[derive(Serialize)]
struct Step<'a> {
    name: &'a str,
    number: u32,
    status: &'static str,
    conclusion: Option<&'static str>,
    started_at: Option<Time>,
    completed_at: Option<Time>,
}

impl<'a> Step<'a> {
    fn new((number, section): (u32, Section<'a>)) -> Self {
        Self {
            name: section.name,
            number,
            status: match section.state {
                State::Done(_) | State::RUNNING => section.state.status(),
                State::Active(_) => "queued",
            },
            conclusion: section.state.conclusion(),
            started_at: section.started.map(Time::from),
            completed_at: section.completed.map(Time::from),
        }
    }
}

impl<'a> Job<'a> {
    fn new(request: &Request, run: &'a Run, job: &'a ci_engine::Job) -> Self {
        let (id, state) = (job.id.0, State::of_job(job));
        let given = |text: &'a str| (!text.is_empty()).then_some(text);
        Self {
            id,
            node_id: NodeId::CheckRun(job.repository_id, id),
            run_id: run.id.0,
            run_attempt: job.attempt,
            name: &job.name,
            workflow_name: &run.name,
            head_branch: given(&run.head_branch),
            head_sha: &run.head_sha,
            status: state.status(),
            conclusion: state.conclusion(),
            steps: (1..).zip(sections(job)).map(Step::new).collect(),
            labels: &job.labels,
            runner_id: job.runner_id,
            runner_name: given(&job.runner_name),
            runner_group_id: None,
            runner_group_name: given(&job.runner_group),
            created_at: job.created.into(),
            started_at: job.started.unwrap_or(job.since).into(),
            completed_at: job.completed.map(Time::from),
            url: request.url(format!("/actions/jobs/{id}")),
            html_url: request.page(&job.page_path()),
            run_url: request.url(format!("/actions/runs/{}", run.id)),
            check_run_url: request.url(format!("/check-runs/{id}")),
        }
    }
}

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
    let models = Vec::from_iter(page.items.iter().map(|job| Job::new(request, run, job)));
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
    Ok(ok(&Job::new(&request, &run, &job)))
}

//! The model of a job.

use ci_engine::{Job, Run};
use ci_runs::{Section, State, sections};
use domain::Repository;
use github_core::{NodeId, Time, Urls};
use serde::Serialize;

/// A job of a run, with its steps.
#[derive(Debug, Serialize)]
pub struct WorkflowJob<'a> {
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

#[derive(Debug, Serialize)]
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

impl<'a> WorkflowJob<'a> {
    /// Describes a job.
    pub fn new(urls: &Urls, repo: &Repository, run: &'a Run, job: &'a Job) -> Self {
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
            url: urls.repo_api(repo, format!("/actions/jobs/{id}")),
            html_url: urls.repo_html(repo, format!("/{}", job.page_path())),
            run_url: urls.repo_api(repo, format!("/actions/runs/{}", run.id)),
            check_run_url: urls.repo_api(repo, format!("/check-runs/{id}")),
        }
    }
}

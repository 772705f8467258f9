//! The engine with a pretended runner.

mod allowed_actions;
mod calls;
mod concurrency;
mod failures;
mod gates;
mod scheduling;
mod service_accounts;
mod tokens;

use ci_engine::{Conclusion, Progress, Run};
use ci_protocol::runner::Task;
use ci_testkit::Harness;

async fn start() -> Harness {
    Box::pin(Harness::start(|_| {}, |_| Vec::new())).await
}

/// Returns a workflow. In its jobs, `RUNS` stands for a runner's label and one step.
fn workflow(head: &str, jobs: &[&str]) -> String {
    let jobs = jobs
        .join("\n  ")
        .replace("RUNS", "runs-on: Linux, steps: [{run: make}]");
    format!("name: CI\non: push\n{head}\njobs:\n  {jobs}\n")
}

/// Returns each job's name with its conclusion or status, and then the run's.
async fn states(h: &Harness, run: &Run) -> String {
    let jobs = h.jobs(run).await.into_iter().map(|job| {
        let state = job
            .conclusion
            .filter(|_| job.is_completed())
            .map(Conclusion::as_str);
        let stopping = if job.stopped.is_some() && state.is_none() {
            "!"
        } else {
            ""
        };
        format!(
            "{}={}{stopping} ",
            job.name,
            state.unwrap_or(job.status.as_str())
        )
    });
    let run = h.reload(run).await;
    format!(
        "{}run={}",
        String::from_iter(jobs),
        run.conclusion
            .map_or(run.status.as_str(), Conclusion::as_str)
    )
}

async fn succeed_with(h: &Harness, task: &Task, name: &str, value: &str) {
    let outputs = [(name.to_owned(), value.to_owned())].into();
    h.report(
        task,
        Progress {
            outputs,
            conclusion: Some(Conclusion::Success),
            ..Progress::default()
        },
    )
    .await;
}

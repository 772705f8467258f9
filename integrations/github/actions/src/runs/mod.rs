//! Runs, with their jobs, logs and reviews.

mod control;
mod jobs;
mod logs;
mod read;
mod reviews;

use github_core::Routes;

pub(crate) fn routes() -> Routes {
    let path = |rest: &str| ["/repos/{owner}/{repo}/actions", rest].concat();
    Routes::new()
        .get(&path("/runs"), read::list)
        .get(&path("/workflows/{workflow_id}/runs"), read::list)
        .get(&path("/runs/{run_id}"), read::show)
        .get(
            &path("/runs/{run_id}/attempts/{attempt_number}"),
            read::attempt,
        )
        .delete(&path("/runs/{run_id}"), control::delete)
        .post(&path("/runs/{run_id}/approve"), control::approve)
        .post(&path("/runs/{run_id}/cancel"), control::cancel)
        .post(&path("/runs/{run_id}/force-cancel"), control::force_cancel)
        .post(&path("/runs/{run_id}/rerun"), control::rerun_all)
        .post(
            &path("/runs/{run_id}/rerun-failed-jobs"),
            control::rerun_failed,
        )
        .post(&path("/jobs/{job_id}/rerun"), control::rerun_job)
        .get(&path("/runs/{run_id}/jobs"), jobs::of_run)
        .get(
            &path("/runs/{run_id}/attempts/{attempt_number}/jobs"),
            jobs::of_attempt,
        )
        .get(&path("/jobs/{job_id}"), jobs::show)
        .get(&path("/jobs/{job_id}/logs"), logs::of_job)
        .get(&path("/runs/{run_id}/logs"), logs::of_attempt)
        .get(
            &path("/runs/{run_id}/attempts/{attempt_number}/logs"),
            logs::of_attempt,
        )
        .delete(&path("/runs/{run_id}/logs"), logs::delete)
        .get(
            &path("/runs/{run_id}/pending_deployments"),
            reviews::pending,
        )
        .post(&path("/runs/{run_id}/pending_deployments"), reviews::review)
        .get(&path("/runs/{run_id}/approvals"), reviews::history)
}

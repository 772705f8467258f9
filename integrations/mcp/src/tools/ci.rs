//! Workflow runs, their jobs and logs.

use super::Kind::{Choice, Text};
use super::{ANY_NUMBER, Output, Tool, optional, required};

const STATUSES: &[&str] = &[
    "waiting",
    "queued",
    "in_progress",
    "completed",
    "success",
    "failure",
    "cancelled",
];

pub(super) const TOOLS: &[Tool] = &[
    Tool {
        name: "list_workflow_runs",
        description: "Lists the CI runs of a repository, the latest first.",
        route: "GET /repos/{owner}/{repo}/actions/runs",
        parameters: &[
            optional(
                "branch",
                Text,
                "A branch or tag; for a pull request, its head branch",
            ),
            optional("head_sha", Text, "The full id of a commit"),
            optional("status", Choice(STATUSES), "A status or a conclusion"),
        ],
        output: Output::Page(
            "id name display_title event head_branch head_sha status conclusion created_at",
        ),
    },
    Tool {
        name: "list_workflow_jobs",
        description: "Lists the jobs of a CI run with their steps.",
        route: "GET /repos/{owner}/{repo}/actions/runs/{run_id}/jobs",
        parameters: &[required(
            "run_id",
            ANY_NUMBER,
            "The id from list_workflow_runs",
        )],
        output: Output::Page("id name status conclusion message steps.name+conclusion html_url"),
    },
    Tool {
        name: "get_job_log",
        description: "Reads lines of a CI job's log. Without start_line it returns the last ones.",
        route: "GET /repos/{owner}/{repo}/actions/jobs/{job_id}/logs",
        parameters: &[required(
            "job_id",
            ANY_NUMBER,
            "The id from list_workflow_jobs",
        )],
        output: Output::Log,
    },
    Tool {
        name: "rerun_job",
        description: "Runs a CI job of a completed run again, with the jobs that need it.",
        route: "POST /repos/{owner}/{repo}/actions/jobs/{job_id}/rerun",
        parameters: &[required(
            "job_id",
            ANY_NUMBER,
            "The id from list_workflow_jobs",
        )],
        output: Output::Done,
    },
    Tool {
        name: "get_commit_status",
        description: "Gets the combined state of a commit's checks, and each of them.",
        route: "GET /repos/{owner}/{repo}/commits/{sha}/status",
        parameters: &[required(
            "sha",
            Text,
            "A commit id, such as a pull request's head",
        )],
        output: Output::Object("state total_count statuses.context+status+description+target_url"),
    },
];

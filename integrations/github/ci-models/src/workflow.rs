//! The model of a workflow.

use ci_engine::WorkflowRow;
use domain::Repository;
use github_core::{NodeId, Time, Urls, encode_segment};
use serde::Serialize;

/// A workflow.
#[derive(Clone, Debug, Serialize)]
pub struct Workflow {
    id: i64,
    node_id: NodeId,
    name: String,
    path: String,
    state: &'static str,
    created_at: Time,
    updated_at: Time,
    url: String,
    html_url: String,
    badge_url: String,
}

impl Workflow {
    /// Describes a workflow.
    pub fn new(urls: &Urls, repo: &Repository, row: &WorkflowRow) -> Self {
        let id = row.id.0;
        let file = encode_segment(row.path.rsplit('/').next().unwrap_or_default());
        Self {
            id,
            node_id: NodeId::Workflow(repo.key, id),
            name: row.name.clone(),
            path: row.path.clone(),
            state: match (row.is_disabled, row.is_on_default_branch) {
                (true, _) => "disabled_manually",
                (false, true) => "active",
                (false, false) => "deleted",
            },
            created_at: row.created.into(),
            updated_at: row.updated.into(),
            url: urls.repo_api(repo, format!("/actions/workflows/{id}")),
            html_url: urls.repo_html(repo, format!("/actions?workflow={id}")),
            badge_url: urls.repo_html(repo, format!("/actions/workflows/{file}/badge.svg")),
        }
    }
}

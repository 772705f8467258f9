//! Labels and milestones.

use domain::Repository;
use github_core::models::non_empty;
use github_core::{NodeId, Time, Urls, encode_segment};
use serde::Serialize;
use tracker_core::LABEL_SETS;

/// A label.
#[derive(Clone, Debug, Serialize)]
pub struct Label {
    id: i64,
    node_id: NodeId,
    url: String,
    name: String,
    description: String,
    color: String,
    default: bool,
}

impl Label {
    /// Builds the model of a label that a repository can use.
    pub fn new(label: &tracker_core::Label, repository: &Repository, urls: &Urls) -> Self {
        let mut built_in = LABEL_SETS.iter().flat_map(|set| set.labels);
        Self {
            id: label.id.0,
            node_id: NodeId::Label(repository.key, label.id.0),
            url: urls.repo_api(
                repository,
                format!("/labels/{}", encode_segment(&label.name)),
            ),
            name: label.name.clone(),
            description: label.description.clone(),
            color: label.color.clone(),
            default: built_in.any(|it| it.0 == label.name),
        }
    }
}

/// A milestone.
#[derive(Clone, Debug, Serialize)]
pub struct Milestone {
    id: i64,
    node_id: NodeId,
    number: u64,
    url: String,
    html_url: String,
    labels_url: String,
    state: &'static str,
    title: String,
    description: Option<String>,
    /// Null, because it is not recorded.
    creator: (),
    open_issues: u64,
    closed_issues: u64,
    created_at: Time,
    updated_at: Time,
    closed_at: Option<Time>,
    due_on: Option<Time>,
}

impl Milestone {
    /// Builds the model.
    pub fn new(milestone: &tracker_core::Milestone, repository: &Repository, urls: &Urls) -> Self {
        let url = urls.repo_api(repository, format!("/milestones/{}", milestone.number));
        Self {
            id: milestone.id.0,
            node_id: NodeId::Milestone(repository.key, milestone.id.0),
            number: milestone.number,
            html_url: urls.repo_html(repository, format!("/milestone/{}", milestone.id)),
            labels_url: format!("{url}/labels"),
            url,
            state: milestone.state().as_str(),
            title: milestone.title.clone(),
            description: non_empty(&milestone.description),
            creator: (),
            open_issues: milestone.open_count,
            closed_issues: milestone.closed_count,
            created_at: milestone.created.into(),
            updated_at: milestone.updated.into(),
            closed_at: milestone.closed.map(Time::from),
            due_on: milestone.due.map(Time::from),
        }
    }
}

//! The events `deployment` and `deployment_status`.

use ci_deployments::{DeploymentChanged, Deployments, State};
use domain::Viewer;
use github_ci_models::{Deployment, DeploymentStatus};
use serde_json::json;

use super::{DONE, JobResult};
use crate::Triggers;
use crate::source::{Query, Source};

pub(super) async fn on_change(triggers: Triggers, change: DeploymentChanged) -> JobResult {
    let store = Deployments::new(&triggers.engine);
    let repository = triggers.repository(change.repository, change.actor).await?;
    let (Some(repository), Some(deployment)) = (repository, store.find(change.deployment).await?)
    else {
        return DONE;
    };
    let (event, status) = match change.status {
        None => ("deployment", None),
        Some(id) => match store.find_status(&deployment, id).await? {
            Some(status) if status.state != State::Inactive => ("deployment_status", Some(status)),
            _ => return DONE,
        },
    };
    let (Some(git_ref), Ok(commit)) = (&deployment.git_ref, deployment.sha.parse()) else {
        return DONE;
    };
    let view = triggers.view(&repository).await?;
    let Some(source) = Source::read(&view, git_ref, commit).await? else {
        return DONE;
    };
    let query = Query {
        event,
        action: "created",
        ..Query::default()
    };
    let files = source.select(&query).await?;
    if files.is_empty() {
        return DONE;
    }
    let cx = github_core::Context::new(&triggers.state, Viewer::Anonymous);
    let models = Deployment::load(&cx, &repository, vec![deployment]).await;
    let models = models.map_err(|error| error.to_string())?;
    let mut fields = json!({ "action": "created", "deployment": models[0] });
    if let Some(status) = status {
        let models = DeploymentStatus::load(&cx, &repository, vec![status]).await;
        fields[event] = json!(models.map_err(|error| error.to_string())?[0]);
    }
    let payload = triggers.payload(&repository, change.actor, fields).await?;
    let occurrence = change.status.unwrap_or(change.deployment).to_string();
    let run = triggers.new_run(event, occurrence, change.actor);
    triggers
        .start(&repository, &source, &files, payload, run)
        .await?;
    DONE
}

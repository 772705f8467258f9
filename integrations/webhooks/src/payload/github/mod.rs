//! The payloads in GitHub's shapes, for webhooks and for `github.event`.

mod git;
mod issue;
mod state;

use ci_engine::{Run, RunChanged, Status, WorkflowRow, select_workflows};
use frontend_releases::{ReleaseAction, ReleaseChanged};
use github_ci_models::{Workflow, WorkflowRun};
use github_core::Urls;
use github_core::models::Repository;
use github_models::release::Release;
use platform_db::sql;
use serde_json::{Value, json};

use super::{Context, EventType, HookError, Payload};
pub(super) use git::convert_commits;
pub use git::is_forced;
pub use issue::{Activities, Activity, github_actions};

/// Returns the action of a run's change, if it has an event. A new attempt is not `requested`.
pub fn run_action(event: &RunChanged) -> Option<&'static str> {
    match event.status {
        Status::Completed => Some("completed"),
        Status::InProgress => Some("in_progress"),
        _ => (event.attempt == 1).then_some("requested"),
    }
}

/// Returns GitHub's actions for a release's change and its payload, the main one first.
pub fn release_actions(event: &ReleaseChanged, payload: &Value) -> &'static [&'static str] {
    match event.action {
        ReleaseAction::Published if payload["release"]["prerelease"] == true => {
            &["published", "created", "prereleased"]
        }
        ReleaseAction::Published => &["published", "created", "released"],
        ReleaseAction::Updated => &["edited"],
        ReleaseAction::Deleted => &["deleted"],
    }
}

impl Context {
    /// Returns the context of the REST models.
    pub(crate) fn models(&self) -> github_core::Context {
        github_core::Context {
            state: self.state.clone(),
            viewer: self.viewer.clone(),
            urls: Urls::new(self.base.clone()),
        }
    }

    pub(super) async fn github_repository(&self) -> Result<Value, HookError> {
        let model = Repository::load(&self.models(), &self.repository).await?;
        let mut model = json!(model.without_permissions());
        model["owner"]["name"] = model["owner"]["login"].clone();
        Ok(model)
    }

    pub(super) async fn github_release(
        &self,
        event: &ReleaseChanged,
    ) -> Result<Payload, HookError> {
        let rows = vec![event.release(&self.state).await?];
        let release = Release::load(&self.models(), &self.repository, rows)
            .await?
            .pop();
        let mut body = json!({ "release": release });
        // A payload must have this field, but the time of an edit is not recorded.
        body["release"]["updated_at"] = Value::Null;
        body["action"] = json!(release_actions(event, &body).first());
        if event.action == ReleaseAction::Updated {
            // The previous values are not recorded.
            body["changes"] = json!({});
        }
        Ok(self.envelope.wrap(EventType::Release, body))
    }

    /// Builds GitHub's event of a run, in the state that it had at the change.
    #[boxed::future]
    pub async fn workflow_run(&self, run: &Run, event: &RunChanged) -> Result<Payload, HookError> {
        let (models, repository, mut run) = (self.models(), &self.repository, run.clone());
        (run.attempt, run.status, run.conclusion) = (event.attempt, event.status, event.conclusion);
        let query = select_workflows(sql!("WHERE id = $1", run.workflow_id));
        let workflow: Option<WorkflowRow> = self.state.forge.db.fetch_optional(query).await?;
        let run = WorkflowRun::for_event(&models, repository, &run).await?;
        let workflow = workflow.map(|row| Workflow::new(&models.urls, repository, &row));
        let body =
            json!({ "action": run_action(event), "workflow": workflow, "workflow_run": run });
        Ok(self.envelope.wrap(EventType::WorkflowRun, body))
    }
}

//! The events `workflow_dispatch` and `repository_dispatch`, which a request starts directly.

use ci_engine::{JobId, NewRun, Run, WorkflowRow};
use ci_workflow::{Contexts, Trigger};
use domain::ObjectChanged;
use domain::permissions::Means;
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{Repository, Viewer};
use git_id::RefName;
use serde_json::{Map, Value, json};

use crate::Triggers;
use crate::error::{Error, Result};
use crate::limits::{CLIENT_PAYLOAD_BYTES, CLIENT_PAYLOAD_DEPTH, DISPATCH_DEPTH, EVENT_TYPE_CHARS};
use crate::source::{File, Query, Source};

/// Returns a workflow's file in a source, with its `workflow_dispatch`.
pub(crate) fn dispatchable<'a>(
    source: &'a Source,
    workflow: &WorkflowRow,
) -> Result<(&'a File, &'a Trigger)> {
    let invalid = |problem: &str| {
        Error::invalid(format!(
            "{} on {} {problem}",
            workflow.path,
            source.short_ref()
        ))
    };
    let file = source
        .file(&workflow.path)
        .ok_or_else(|| invalid("does not exist"))?;
    if let Err(errors) = &file.triggers {
        return Err(invalid(&format!("is faulty: {errors}")));
    }
    let trigger = file.trigger("workflow_dispatch");
    Ok((
        file,
        trigger.ok_or_else(|| invalid("has no `workflow_dispatch` trigger"))?,
    ))
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

impl Triggers {
    /// Reads the workflows of a branch or tag, by its full or short name. A branch goes before a tag.
    pub(crate) async fn named_source(&self, repository: &Repository, name: &str) -> Result<Source> {
        let view = self.view(repository).await?;
        let full = RefName::new(name)
            .ok()
            .filter(|it| it.as_branch().or(it.as_tag()).is_some());
        let names = [full, RefName::branch(name).ok(), RefName::tag(name).ok()];
        let name = names
            .iter()
            .flatten()
            .find(|name| view.refs().get(name).is_some());
        Ok(Source::at(&view, name)
            .await?
            .ok_or(ci_engine::Error::NotFound("branch or tag"))?)
    }

    /// Describes a dispatch by a viewer. A job's token continues the chain of that job's run.
    async fn dispatched(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        event: &str,
    ) -> Result<NewRun> {
        if !self.is_active(repository) {
            return Err(Error::forbidden(
                "workflows are turned off for this repository or this server",
            ));
        }
        let mut run = self.new_run(event, self.db.new_id().to_string(), viewer.account());
        if let (Some(ACTIONS_ACCOUNT), Some(Means::Token(token))) =
            (viewer.account(), viewer.means())
        {
            let job = self.engine.job(repository.key, JobId(token.0)).await?;
            run.depth = self.engine.run(repository.key, job.run_id).await?.depth + 1;
            run.cause = Some(job.run_id);
        }
        if run.depth > DISPATCH_DEPTH {
            return Err(Error::forbidden(format!(
                "at most {DISPATCH_DEPTH} runs in a row may be dispatched by jobs"
            )));
        }
        Ok(run)
    }

    /// Starts a workflow on a branch or tag, for a viewer who may change the repository's runs.
    #[boxed::future]
    pub async fn dispatch(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        workflow: &WorkflowRow,
        git_ref: &str,
        inputs: Map<String, Value>,
    ) -> Result<Run> {
        let source = self.named_source(repository, git_ref).await?;
        Box::pin(self.dispatch_workflow(viewer, repository, workflow, &source, inputs)).await
    }

    /// Starts a workflow of the default branch as a source has it.
    pub(crate) async fn dispatch_workflow(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        workflow: &WorkflowRow,
        source: &Source,
        inputs: Map<String, Value>,
    ) -> Result<Run> {
        let mut run = self
            .dispatched(viewer, repository, "workflow_dispatch")
            .await?;
        if !workflow.is_on_default_branch {
            return Err(Error::invalid(
                "only a workflow that the default branch has can be dispatched",
            ));
        }
        let (file, trigger) = dispatchable(source, workflow)?;
        let inputs = trigger.resolve_inputs(&Value::Object(inputs).into(), &Contexts::default());
        run.inputs = inputs.map_err(Error::invalid)?;
        // Unlike the `inputs` context, the event has only strings.
        let texts = Map::from_iter(
            run.inputs
                .entries()
                .map(|(name, value)| (name.clone(), json!(value.to_text()))),
        );
        let fields = json!({ "inputs": texts, "ref": source.git_ref, "workflow": workflow.path });
        run.change =
            Some(ObjectChanged::new("workflow_dispatch", "", fields.clone()).of(repository));
        let payload = self.payload(repository, run.actor_id, fields).await?;
        let run = self
            .start(repository, source, &[file], payload, run)
            .await?
            .pop();
        run.ok_or_else(|| Error::forbidden("the workflow is disabled"))
    }

    /// Starts the workflows of the default branch that accept an event of this type.
    #[boxed::future]
    pub async fn dispatch_event(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        action: &str,
        data: Value,
    ) -> Result<()> {
        const EVENT: &str = "repository_dispatch";
        let run = NewRun {
            title: action.to_owned(),
            ..self.dispatched(viewer, repository, EVENT).await?
        };
        if action.is_empty() || action.chars().count() > EVENT_TYPE_CHARS || action.contains('\0') {
            return Err(Error::invalid(format!(
                "`event_type` must have 1 to {EVENT_TYPE_CHARS} characters, without NUL"
            )));
        }
        if data.to_string().len() > CLIENT_PAYLOAD_BYTES || depth(&data) > CLIENT_PAYLOAD_DEPTH {
            return Err(Error::invalid(format!(
                "`client_payload` may have at most {CLIENT_PAYLOAD_BYTES} bytes and {CLIENT_PAYLOAD_DEPTH} levels"
            )));
        }
        ObjectChanged::new(EVENT, action, json!({ "client_payload": data }))
            .of(repository)
            .record(&self.engine.db)
            .await?;
        if let Some(source) = self.default_source(repository, EVENT).await? {
            let files = source
                .select(&Query {
                    event: EVENT,
                    action,
                    ..Query::default()
                })
                .await?;
            let fields =
                json!({ "action": action, "branch": source.short_ref(), "client_payload": data });
            let payload = self.payload(repository, run.actor_id, fields).await?;
            self.start(repository, &source, &files, payload, run)
                .await?;
        }
        Ok(())
    }
}

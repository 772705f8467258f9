//! Puts the details of a task where Gitea's runner reads them.

use ci_engine::Job;
use ci_protocol::extension::{DETAILS_KEY, ID_TOKEN_PATH, TaskDetails};
use ci_protocol::runner::{self as wire, Kind, Struct, Task};
use ci_workflow::Value;

use crate::runners::Runner;

fn field(kind: Kind) -> wire::Value {
    wire::Value { kind: Some(kind) }
}

fn text(context: &Struct, name: &str) -> String {
    match context
        .fields
        .get(name)
        .and_then(|value| value.kind.as_ref())
    {
        Some(Kind::StringValue(text)) => text.clone(),
        _ => String::new(),
    }
}

pub(crate) fn adapt(task: &mut Task, job: &Job, runner: &Runner, server_url: &str) {
    let context = task.context.get_or_insert_default();
    let details: TaskDetails =
        serde_json::from_str(&text(context, DETAILS_KEY)).unwrap_or_default();
    let Ok(mut workflow) = serde_json::from_slice::<Value>(&task.workflow_payload) else {
        return;
    };
    if details.has_id_token {
        let (url, token) = (
            format!("{server_url}{ID_TOKEN_PATH}"),
            text(context, "gitea_runtime_token"),
        );
        for (name, value) in [
            ("actions_id_token_request_url", url),
            ("actions_id_token_request_token", token),
        ] {
            context
                .fields
                .insert(name.to_owned(), field(Kind::StringValue(value)));
        }
    }
    add_inputs(details.contexts.get("inputs"), context, &mut workflow);
    // The runner chooses the executor by `runs-on`, which may name only a group.
    if let Some(label) = runner.labels.first().filter(|_| job.labels.is_empty()) {
        let mut source = workflow.get("jobs").get(&job.job_key).clone();
        source.set("runs-on", label.as_str());
        workflow.set("jobs", Value::object([(&job.job_key, source)]));
    }
    if let Ok(payload) = serde_json::to_vec(&workflow) {
        task.workflow_payload = payload;
    }
}

/// The runner takes the names and types of inputs from `on`, and their values from the event, but only
/// for `workflow_dispatch` and `workflow_call`.
fn add_inputs(inputs: &Value, context: &mut Struct, workflow: &mut Value) {
    if inputs.entries().next().is_none() {
        return;
    }
    let is_dispatch = text(context, "event_name") == "workflow_dispatch";
    let name = if is_dispatch {
        "workflow_dispatch"
    } else {
        "workflow_call"
    };
    let types = inputs.entries().map(|(name, value)| {
        let kind = if matches!(value, Value::Bool(_)) {
            "boolean"
        } else {
            "string"
        };
        (name, Value::object([("type", kind)]))
    });
    workflow.set(
        "on",
        Value::object([(name, Value::object([("inputs", Value::object(types))]))]),
    );
    let values = inputs
        .entries()
        .map(|(name, value)| (name.clone(), field(Kind::StringValue(value.to_text()))));
    let mut event = match context.fields.remove("event").and_then(|event| event.kind) {
        Some(Kind::StructValue(event)) => event,
        _ => Struct::default(),
    };
    event.fields.insert(
        "inputs".to_owned(),
        field(Kind::StructValue(Struct {
            fields: values.collect(),
        })),
    );
    context
        .fields
        .insert("event".to_owned(), field(Kind::StructValue(event)));
    context.fields.insert(
        "event_name".to_owned(),
        field(Kind::StringValue(name.to_owned())),
    );
}

//! The fuzz targets. Each returns whether its parser accepted the input, and must never panic.

use std::collections::BTreeMap;

use ci_workflow::action::Action;
use ci_workflow::expression::{Expression, interpolate};
use ci_workflow::matrix::{Strategy, describe};
use ci_workflow::{Contexts, Job, JobBody, Trigger, Value, Workflow};
use integrations_convert::{Source, convert};

type Target = fn(&[u8]) -> bool;

pub(crate) const ALL: [(&str, Target); 3] = [
    ("expressions", expressions),
    ("workflows", workflows),
    ("pipelines", pipelines),
];

fn contexts() -> Contexts {
    let commits = ["é", "b"].map(|message| Value::object([("message", message)]));
    let mut github = Value::object([("ref", "refs/heads/main"), ("event_name", "push")]);
    github.set("event", Value::object([("commits", Value::array(commits))]));
    Contexts::default()
        .with("github", github)
        .with("matrix", Value::object([("os", "linux")]))
        .with("inputs", Value::object([("level", "3")]))
}

/// Evaluates the input as an expression, and as text that contains expressions.
fn expressions(input: &[u8]) -> bool {
    let (text, contexts) = (String::from_utf8_lossy(input), contexts());
    let interpolated = interpolate(&text, &contexts).map(|value| value.to_text());
    let Ok(expression) = Expression::parse(&text) else {
        return text.contains("${{") && interpolated.is_ok();
    };
    drop((expression.contexts(), expression.functions()));
    let value = expression.evaluate(&contexts);
    value.map(|it| (it.to_text(), it.to_number())).is_ok()
}

/// Parses the input as an action and as a workflow, and plans the latter.
fn workflows(input: &[u8]) -> bool {
    let is_action = Action::parse(input).map_err(|it| it.to_string()).is_ok();
    let Ok(workflow) = Workflow::parse(input).map_err(|it| it.to_string()) else {
        return is_action;
    };
    let contexts = contexts();
    for node in [&workflow.run_name, &workflow.env, &workflow.concurrency] {
        drop(node.evaluate(&contexts));
    }
    for trigger in &workflow.triggers {
        match_event(trigger, &contexts);
    }
    for job in &workflow.jobs {
        plan(&workflow, job, &contexts);
    }
    true
}

fn match_event(trigger: &Trigger, contexts: &Contexts) {
    let filters = [&trigger.branches, &trigger.tags, &trigger.paths];
    for filter in filters.into_iter().flatten() {
        std::hint::black_box(filter.accepts("release/v1.2/é.md"));
    }
    for cron in &trigger.schedules {
        std::hint::black_box(cron.next_after(Default::default()));
    }
    drop(trigger.resolve_inputs(contexts.values.get("inputs"), contexts));
}

fn plan(workflow: &Workflow, job: &Job, contexts: &Contexts) {
    drop(job.condition.evaluate(contexts));
    drop(job.source.evaluate(contexts));
    if let Ok(strategy) = Strategy::evaluate(&job.strategy, contexts) {
        drop(Vec::from_iter(strategy.combinations.iter().map(describe)));
    }
    match &job.body {
        JobBody::Call(call) => drop(workflow.check_call(call)),
        JobBody::Steps(job) => {
            drop(job.timeout_minutes.number(contexts));
            for step in &job.steps {
                drop((step.default_name(), step.condition.evaluate(contexts)));
                drop(step.env.strings(contexts));
            }
        }
    }
}

/// Converts the input from each other CI system. Every converted workflow must be valid.
fn pipelines(input: &[u8]) -> bool {
    let conversions = Source::ALL.map(|source| {
        let files = BTreeMap::from([(source.file_name().to_owned(), input.to_vec())]);
        convert(source, &files)
    });
    let workflows = conversions.iter().flatten().flat_map(|it| &it.workflows);
    let workflows = Vec::from_iter(workflows);
    for file in &workflows {
        if let Err(errors) = Workflow::parse(file.content.as_bytes()) {
            panic!("{errors}\n{}", file.content);
        }
    }
    !workflows.is_empty()
}

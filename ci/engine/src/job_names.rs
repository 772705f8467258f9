//! The names of jobs, and what is known of them without a run.

use ci_workflow::expression::{Expression, Segment, segments};
use ci_workflow::matrix::Strategy;
use ci_workflow::{Contexts, Job, JobBody, MAX_CALL_DEPTH, Node, NodeKind, Uses, Workflow};

use crate::limits::{RUN_JOBS, one_line};

/// Stands for any text in a [predicted name](predict_job_names).
pub const UNKNOWN_TEXT: char = '\u{fffc}';

/// Returns a job's name from its evaluated `name` and the description of its matrix values.
pub(crate) fn expanded_name(source: &Job, mut name: String, values: &str) -> String {
    if name.trim().is_empty() {
        name.clone_from(&source.id);
    }
    match values.is_empty() || has_expression(&source.name) {
        true => name,
        false => format!("{name} ({values})"),
    }
}

/// Prefixes a job's name with that of the job that called its workflow.
pub(crate) fn qualified_name(caller: Option<&str>, name: &str) -> String {
    one_line(&caller.map_or_else(|| name.to_owned(), |call| format!("{call} / {name}")))
}

fn has_expression(node: &Node) -> bool {
    match &node.kind {
        NodeKind::Text(text) => text.contains("${{"),
        NodeKind::Sequence(items) => items.iter().any(has_expression),
        NodeKind::Mapping(pairs) => pairs
            .iter()
            .any(|(key, value)| has_expression(key) || has_expression(value)),
        _ => false,
    }
}

/// Returns the names that the jobs of a run would have, with [`UNKNOWN_TEXT`] for what only the run decides.
/// `local` has the workflows of the same commit by their paths. Calls of other repositories are not followed.
pub fn predict_job_names(workflow: &Workflow, local: &[(&str, Workflow)]) -> Vec<String> {
    let mut names = Vec::new();
    add_names(workflow, local, None, 1, &mut names);
    match names.len() > RUN_JOBS {
        true => vec![UNKNOWN_TEXT.to_string()],
        false => names,
    }
}

fn add_names(
    workflow: &Workflow,
    local: &[(&str, Workflow)],
    caller: Option<&str>,
    depth: usize,
    names: &mut Vec<String>,
) {
    for job in &workflow.jobs {
        for name in combination_names(job) {
            if names.len() > RUN_JOBS {
                return;
            }
            let name = qualified_name(caller, &name);
            if let JobBody::Call(call) = &job.body {
                let called = match &call.uses {
                    Uses::Local(path) if depth < MAX_CALL_DEPTH => {
                        local.iter().find(|it| it.0 == path.as_str())
                    }
                    _ => None,
                };
                match called {
                    Some((_, called)) => add_names(called, local, Some(&name), depth + 1, names),
                    None => names.push(qualified_name(Some(&name), &UNKNOWN_TEXT.to_string())),
                }
            }
            names.push(name);
        }
    }
}

/// Returns the name of each combination of a job, or one name for all if an expression gives its matrix.
fn combination_names(job: &Job) -> Vec<String> {
    let is_fixed = !has_expression(job.strategy.get("matrix"))
        && !matches!(job.strategy.kind, NodeKind::Text(_));
    let none = Contexts::default();
    let strategy = is_fixed.then(|| Strategy::evaluate(&job.strategy, &none));
    let Some(Ok(strategy)) = strategy else {
        return vec![expanded_name(
            job,
            own_name(job, None),
            &UNKNOWN_TEXT.to_string(),
        )];
    };
    let combinations = strategy.combinations.into_iter().zip(strategy.descriptions);
    let names = combinations.map(|(matrix, values)| {
        let contexts = none.with("matrix", matrix);
        expanded_name(job, own_name(job, Some(&contexts)), &values)
    });
    names.collect()
}

/// Evaluates those expressions of a job's `name` that read only the matrix.
fn own_name(job: &Job, contexts: Option<&Contexts>) -> String {
    let NodeKind::Text(text) = &job.name.kind else {
        return job.name.to_value().to_text();
    };
    let evaluate = |source: &str| {
        let expression = Expression::parse(source).ok()?;
        let contexts =
            contexts.filter(|_| expression.contexts().iter().all(|it| it == "matrix"))?;
        Some(expression.evaluate(contexts).ok()?.to_text())
    };
    let parts = segments(text).unwrap_or_default().into_iter();
    String::from_iter(parts.map(|part| match part {
        Segment::Text(text) => text.to_owned(),
        Segment::Expression(source) => evaluate(source).unwrap_or_else(|| UNKNOWN_TEXT.to_string()),
    }))
}

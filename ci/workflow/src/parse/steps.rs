//! Reads the steps of a job or of a composite action.

use std::collections::HashMap;

use super::{Faults, quote};
use crate::{Condition, Node, NodeKind, Step, StepBody, Uses};

/// The longest id of a job or a step.
const MAX_ID_BYTES: usize = 99;

pub(super) fn check_id(id: &str) -> Result<(), String> {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    let rule = if !id.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_') {
        "must start with a letter or `_`".to_owned()
    } else if !id.chars().all(is_legal) {
        "may contain only letters, digits, `_` and `-`".to_owned()
    } else if id.starts_with("__") {
        "cannot start with `__`, which is reserved".to_owned()
    } else if id.len() > MAX_ID_BYTES {
        format!("may have at most {MAX_ID_BYTES} characters")
    } else {
        return Ok(());
    };
    Err(format!("the id {} {rule}", quote(id)))
}

pub(super) fn read(steps: &Node, faults: &mut Faults) -> Vec<Step> {
    let ids = HashMap::new();
    Reader { ids, faults }.steps(steps)
}

struct Reader<'a> {
    /// The ids of earlier steps, by their lower case.
    ids: HashMap<String, String>,
    faults: &'a mut Faults,
}

impl Reader<'_> {
    fn steps(&mut self, steps: &Node) -> Vec<Step> {
        steps
            .items()
            .iter()
            .filter_map(|node| self.step(node))
            .collect()
    }

    fn step(&mut self, node: &Node) -> Option<Step> {
        let body = self.body(node);
        let id = node.get("id").optional_text();
        if let Some(id) = &id {
            let result = match self.ids.insert(id.to_lowercase(), id.clone()) {
                Some(_) => Err(format!("another step already has the id {}", quote(id))),
                None => check_id(id),
            };
            self.faults.keep(node.get("id"), result);
        }
        Some(Step {
            position: node.position,
            id,
            name: node.get("name").clone(),
            condition: Condition(node.get("if").clone()),
            env: node.get("env").clone(),
            continue_on_error: node.get("continue-on-error").clone(),
            timeout_minutes: node.get("timeout-minutes").clone(),
            is_background: node.get("background").is_true(),
            body: body?,
        })
    }

    fn body(&mut self, node: &Node) -> Option<StepBody> {
        for (key, value) in node.entries() {
            let body = match (key.as_str(), &value.kind) {
                ("run", _) => Ok(StepBody::Run {
                    script: value.clone(),
                    shell: node.get("shell").clone(),
                    working_directory: node.get("working-directory").clone(),
                }),
                ("uses", _) => action(value.as_str(), node.get("with")),
                ("wait" | "parallel", NodeKind::Sequence(items)) if items.is_empty() => {
                    Err(format!("`{}` needs at least one step", key.as_str()))
                }
                ("wait", _) => {
                    let ids = value.items().iter().map(|id| self.earlier(id));
                    ids.collect::<Result<_, _>>().map(StepBody::Wait)
                }
                ("wait-all", NodeKind::Bool(false)) => {
                    Err("`wait-all` must be `true` or empty".into())
                }
                ("wait-all", _) => Ok(StepBody::Wait(Vec::new())),
                ("cancel", _) => self.earlier(value).map(StepBody::Cancel),
                ("parallel", _) => Ok(StepBody::Parallel(self.steps(value))),
                _ => continue,
            };
            return self.faults.keep(value, body);
        }
        None
    }

    /// Returns the id of an earlier step as that step spells it.
    fn earlier(&self, id: &Node) -> Result<String, String> {
        let known = self.ids.get(&id.as_str().to_lowercase()).cloned();
        known.ok_or_else(|| format!("no earlier step has the id {}", quote(id.as_str())))
    }
}

fn action(text: &str, with: &Node) -> Result<StepBody, String> {
    let uses = Uses::parse(text).ok_or_else(|| {
        let forms = "OWNER/NAME[/PATH]@REF, ./PATH without `..`, or docker://IMAGE";
        format!("{} names no action; write {forms}", quote(text))
    })?;
    let with = with.clone();
    Ok(StepBody::Action { uses, with })
}

//! Reads `on`.

use super::{Faults, grammar};
use crate::filter::Filter;
use crate::{Cron, Input, InputType, Node, NodeKind, Trigger};

/// The most inputs of `workflow_dispatch`.
const MAX_DISPATCH_INPUTS: usize = 25;
/// The most inputs, secrets and outputs of `workflow_call`, each.
const MAX_CALL_PARAMETERS: usize = 250;
/// The most entries of `schedule`.
const MAX_SCHEDULES: usize = 100;

pub(super) fn read(on: &Node, faults: &mut Faults) -> Vec<Trigger> {
    let no_settings = Node::default();
    let events: Vec<(&Node, &Node)> = match &on.kind {
        NodeKind::Mapping(entries) => entries.iter().map(|(k, v)| (k, v)).collect(),
        _ => on.items().iter().map(|name| (name, &no_settings)).collect(),
    };
    if events.is_empty() {
        faults.add(on.position, "`on` needs at least one event, such as `push`");
    }
    let mut triggers: Vec<Trigger> = Vec::new();
    for (name, settings) in events {
        let event = name.as_str();
        let is_known = faults.keep(name, grammar::event(event)).is_some();
        if is_known && triggers.iter().all(|trigger| trigger.event != event) {
            triggers.push(trigger(event, settings, faults));
        }
    }
    triggers
}

fn trigger(event: &str, settings: &Node, faults: &mut Faults) -> Trigger {
    let mut trigger = Trigger {
        event: event.to_owned(),
        ..Trigger::default()
    };
    let entries = |key| settings.get(key).entries().iter();
    let mut limit = |key, most| {
        if let Some((name, _)) = entries(key).nth(most) {
            faults.add(
                name.position,
                format!("`{event}` may have at most {most} {key}"),
            );
        }
    };
    match event {
        "schedule" => trigger.schedules = schedules(settings, faults),
        "workflow_dispatch" => {
            trigger.inputs = entries("inputs").map(input).collect();
            limit("inputs", MAX_DISPATCH_INPUTS);
        }
        "workflow_call" => {
            for key in ["inputs", "secrets", "outputs"] {
                limit(key, MAX_CALL_PARAMETERS);
            }
            trigger.inputs = entries("inputs").map(input).collect();
            trigger.secrets = entries("secrets")
                .map(|(name, secret)| (name.as_str().to_owned(), secret.get("required").is_true()))
                .collect();
            trigger.outputs = entries("outputs")
                .map(|(name, output)| (name.as_str().to_owned(), output.get("value").clone()))
                .collect();
        }
        "push" => {}
        _ => trigger.types = settings.get("types").item_texts(),
    }
    let has_paths = matches!(event, "push" | "pull_request" | "pull_request_target");
    if has_paths || matches!(event, "merge_group" | "workflow_run") {
        trigger.branches = filter(settings, "branches", faults);
    }
    if has_paths {
        trigger.paths = filter(settings, "paths", faults);
    }
    match event {
        "push" => trigger.tags = filter(settings, "tags", faults),
        "workflow_run" => trigger.workflows = settings.get("workflows").item_texts(),
        _ => {}
    }
    trigger
}

/// Reads a key such as `paths` together with its `-ignore` form, which applies last.
fn filter(settings: &Node, key: &str, faults: &mut Faults) -> Option<Filter> {
    let (included, ignored) = (settings.get(key), settings.get(&format!("{key}-ignore")));
    if included.is_null() && ignored.is_null() {
        return None;
    }
    if included.is_null() {
        return faults.keep(ignored, Filter::new(&ignored.item_texts(), true));
    }
    let mut patterns = included.item_texts();
    patterns.extend(
        ignored
            .items()
            .iter()
            .map(|item| format!("!{}", item.as_str())),
    );
    faults.keep(included, Filter::new(&patterns, false))
}

fn schedules(list: &Node, faults: &mut Faults) -> Vec<Cron> {
    if let Some(entry) = list.items().get(MAX_SCHEDULES) {
        let message = format!("`schedule` may have at most {MAX_SCHEDULES} entries");
        faults.add(entry.position, message);
        return Vec::new();
    }
    let schedule = |entry: &Node| {
        let cron = Cron {
            expression: entry.get("cron").as_str().to_owned(),
            timezone: entry.get("timezone").optional_text(),
        };
        faults.keep(entry.get("cron"), cron.pattern());
        faults.keep(entry.get("timezone"), cron.zone());
        cron
    };
    list.items().iter().map(schedule).collect()
}

fn input((name, input): &(Node, Node)) -> Input {
    Input {
        name: name.as_str().to_owned(),
        description: input.get("description").as_str().to_owned(),
        kind: match input.get("type").as_str() {
            "boolean" => InputType::Boolean,
            "number" => InputType::Number,
            "choice" => InputType::Choice,
            "environment" => InputType::Environment,
            _ => InputType::String,
        },
        is_required: input.get("required").is_true(),
        default: input.get("default").clone(),
        options: input.get("options").item_texts(),
    }
}

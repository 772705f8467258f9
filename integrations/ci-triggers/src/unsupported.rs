//! Warnings about triggers that GitHub has and that never happen here.

use ci_engine::limits::one_line;
use ci_workflow::Trigger;

use crate::limits::TRIGGER_WARNINGS;
use crate::source::File;

const SHARED_TYPES: &str = "opened edited closed reopened assigned unassigned labeled unlabeled \
    milestoned demilestoned locked unlocked";

const PULL_TYPES: &str = "synchronize converted_to_draft ready_for_review review_requested \
    review_request_removed enqueued dequeued auto_merge_enabled auto_merge_disabled";

/// Returns a trigger's event if that never happens, or else its types that never do.
fn unsupported(trigger: &Trigger) -> Vec<String> {
    let event = trigger.event.as_str();
    let known: &[&str] = match event {
        "issues" => &[SHARED_TYPES, "deleted pinned unpinned"],
        "pull_request" | "pull_request_target" => &[SHARED_TYPES, PULL_TYPES],
        "pull_request_review" => &["submitted edited dismissed"],
        "issue_comment" | "pull_request_review_comment" => &["created edited deleted"],
        "release" => &["published created released prereleased edited deleted"],
        "merge_group" => &["checks_requested"],
        "registry_package" => &["published"],
        "workflow_run" => &["requested in_progress completed"],
        "push"
        | "create"
        | "delete"
        | "deployment"
        | "deployment_status"
        | "schedule"
        | "repository_dispatch"
        | "workflow_call"
        | "workflow_dispatch" => return Vec::new(),
        _ => return vec![event.to_owned()],
    };
    let is_known = |name: &str| {
        known
            .iter()
            .flat_map(|it| it.split(' '))
            .any(|it| it == name)
    };
    let unknown = trigger.types.iter().filter(|name| !is_known(name));
    unknown.map(|name| format!("{event} ({name})")).collect()
}

/// Returns one sentence for each workflow that has such triggers.
pub(crate) fn warnings(files: &[File]) -> Vec<String> {
    let warning = |file: &File| {
        let names = Vec::from_iter(file.triggers.iter().flatten().flat_map(unsupported));
        let (path, list) = (&file.path, one_line(&names.join(", ")));
        (!names.is_empty())
            .then(|| format!("{path} has triggers that never fire on this server: {list}."))
    };
    files
        .iter()
        .filter_map(warning)
        .take(TRIGGER_WARNINGS)
        .collect()
}

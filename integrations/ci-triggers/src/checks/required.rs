//! Finds the runs of required workflows. Neither a status nor another workflow can stand in for one.

use std::collections::HashMap;

use ci_engine::Run;
use domain::Repository;
use review_merge::{CheckSubject, MergeError, RequiredRun, RunState};
use review_protection::RequiredWorkflow;

use super::{has_passed, is_run_of, latest_runs};
use crate::Triggers;
use crate::required::{GROUP_EVENTS, PULL_EVENTS, run_path};

fn state_of(run: &Run) -> RunState {
    match run.conclusion {
        None if run.needs_approval => RunState::NeedsApproval,
        None => RunState::Running,
        Some(_) if has_passed(run) => RunState::Passed,
        Some(_) => RunState::Failed,
    }
}

/// Returns the state of each subject's workflows.
pub(super) async fn load(
    triggers: &Triggers,
    repository: &Repository,
    subjects: &[CheckSubject<'_>],
    workflows: &[Vec<RequiredWorkflow>],
) -> Result<Vec<Vec<RequiredRun>>, MergeError> {
    let runs = latest_runs(triggers, repository, subjects).await?;
    let (mut without_run, mut all) = (HashMap::new(), Vec::new());
    for (subject, workflows) in subjects.iter().zip(workflows) {
        let events = if subject.group.is_some() {
            GROUP_EVENTS
        } else {
            PULL_EVENTS
        };
        let mut found = Vec::new();
        for workflow in workflows {
            let path = run_path(workflow);
            let latest = (runs.iter())
                .filter(|run| run.path == path && events.contains(&run.event.as_str()))
                .filter(|run| is_run_of(run, *subject))
                .max_by_key(|run| run.number);
            let key = (path, subject.group.is_some());
            let state = match latest
                .map(state_of)
                .or_else(|| without_run.get(&key).cloned())
            {
                Some(state) => state,
                None => {
                    let file = triggers.read_required(repository, workflow, events).await?;
                    let state = file.err().map_or(RunState::Missing, RunState::Unavailable);
                    without_run.insert(key, state.clone());
                    state
                }
            };
            found.push(RequiredRun {
                workflow: workflow.clone(),
                state,
            });
        }
        all.push(found);
    }
    Ok(all)
}

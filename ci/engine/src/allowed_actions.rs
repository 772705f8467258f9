//! Applies the rules for actions to a job of a workflow file.

use ci_protocol::action_policy::ActionPolicy;
use ci_workflow::{Error, JobBody, Position, Step, StepBody, Uses};

use crate::Job;
use crate::contexts::Graph;
use crate::definition::File;

fn uses_of_steps(steps: &[Step]) -> Vec<(Position, &Uses)> {
    let all = steps.iter().flat_map(|step| match &step.body {
        StepBody::Action { uses, .. } => vec![(step.position, uses)],
        StepBody::Parallel(steps) => uses_of_steps(steps),
        _ => Vec::new(),
    });
    all.collect()
}

fn uses_of_job<'a>(graph: &'a Graph<'_>, job: &Job) -> Vec<(Position, &'a Uses)> {
    match graph.source(job).map(|source| &source.body) {
        Some(JobBody::Steps(body)) => uses_of_steps(&body.steps),
        Some(JobBody::Call(call)) => vec![(call.position, &call.uses)],
        None => Vec::new(),
    }
}

/// Checks a job and the calls that led to it. The error has one line for each refused `uses`.
pub(crate) fn check_job(
    policy: &ActionPolicy,
    graph: &Graph<'_>,
    files: &[File],
    job: &Job,
) -> Result<(), String> {
    if policy.is_empty() {
        return Ok(());
    }
    let mut lines = Vec::new();
    for job in std::iter::successors(Some(job), |job| graph.caller(&job.scope)) {
        let path = files.get(graph.file(&job.scope)).map_or("", |it| &it.path);
        // A tag may lead to a blocked commit.
        let called = (files.get(job.plan.callee))
            .filter(|file| job.is_call && file.repository != files[0].repository)
            .map(|file| format!("{}/{}@{}", file.repository, file.path, file.sha));
        let commit = called.map_or(Ok(()), |it| policy.check_not_blocked(&it));
        for (position, uses) in uses_of_job(graph, job) {
            if let Err(cause) = policy.check(uses).and(commit.clone()) {
                lines.push(format!("{path}: {}", Error::new(position, cause)));
            }
        }
    }
    match lines.is_empty() {
        true => Ok(()),
        false => Err(lines.join("\n")),
    }
}

/// Refuses a job for a runner that does not apply the policy, if its actions can use further ones.
pub(crate) fn check_unchecked_runner(
    policy: &ActionPolicy,
    graph: &Graph<'_>,
    job: &Job,
    runner: &str,
) -> Result<(), String> {
    let can_nest = (uses_of_job(graph, job).iter()).any(|it| !matches!(it.1, Uses::Docker(_)));
    match policy.level_requiring_capability().filter(|_| can_nest) {
        Some(level) => Err(format!(
            "The runner “{runner}” cannot apply the {level}'s rules to actions inside other actions. \
             Use `devflow runner`, or allow unchecked runners in those rules."
        )),
        None => Ok(()),
    }
}

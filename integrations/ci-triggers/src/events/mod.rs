//! The subscribers that turn the forge's events into GitHub's.

mod deployment;
mod issue;
mod merge_group;
mod publication;
mod pull;
mod push;
mod required;
mod workflow_run;

use integrations_webhooks::payload::github_actions;
use platform_jobs::{JobError, Progress, RefsPushed, Registry, RepositoryChanged};

use crate::Triggers;

type JobResult = Result<Progress, JobError>;

const DONE: JobResult = Ok(Progress::Done);

pub(crate) fn register(triggers: &Triggers, registry: &mut Registry) {
    const NAME: &str = "ci_triggers";
    registry
        .subscribe(NAME, triggers.clone(), push::on_push)
        .when(RefsPushed::has_branch_or_tag);
    registry
        .subscribe(NAME, triggers.clone(), push::on_repository_change)
        .when(RepositoryChanged::moves_head);
    registry
        .subscribe(NAME, triggers.clone(), issue::on_change)
        .when(|it| !github_actions(it).is_empty())
        .only_if(issue::may_start_runs);
    registry.subscribe(NAME, triggers.clone(), merge_group::on_change);
    registry.subscribe(NAME, triggers.clone(), publication::on_release);
    registry.subscribe(NAME, triggers.clone(), publication::on_package);
    registry.subscribe(NAME, triggers.clone(), workflow_run::on_change);
    registry.subscribe(NAME, triggers.clone(), deployment::on_change);
    registry.register(triggers.clone(), pull::on_retry);
    registry.register(triggers.clone(), required::run);
}

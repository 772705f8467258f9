//! Reads the workflows that rules require from their central repositories.

use ci_engine::{CentralFile, read_file, required_path};
use ci_workflow::Trigger;
use domain::permissions::Flow;
use domain::{DbError, Repository};
use git_id::{ObjectId, RefName};
use git_store::View;
use review_merge::MergeError;
use review_protection::RequiredWorkflow;

use crate::Triggers;
use crate::source::{File, peel};

/// The events on which a required workflow tests a pull request. It runs on the first that it has.
pub(crate) const PULL_EVENTS: &[&str] = &["pull_request", "pull_request_target"];

/// The same for a merge group.
pub(crate) const GROUP_EVENTS: &[&str] = &["merge_group"];

/// Returns the path that the runs of a required workflow have.
pub(crate) fn run_path(workflow: &RequiredWorkflow) -> String {
    required_path(workflow.repository, &workflow.revision, &workflow.path)
}

impl Triggers {
    /// Returns the files that the rules of a branch require, and that can run on one of `events`.
    pub(crate) async fn required_files(
        &self,
        repository: &Repository,
        branch: &str,
        events: &[&str],
    ) -> Result<Vec<File>, MergeError> {
        let Some(protection) = &self.protection else {
            return Ok(Vec::new());
        };
        let rules = protection.branch_rules(repository, branch).await?;
        let mut files = Vec::new();
        for workflow in rules.required_workflows() {
            files.extend(
                self.read_required(repository, &workflow, events)
                    .await?
                    .ok(),
            );
        }
        Ok(files)
    }

    /// Reads a required workflow, with only the trigger that it runs on and without filters. A faulty file is returned
    /// too, and gives a failed run. The inner error tells readers of `target` why it cannot run.
    pub(crate) async fn read_required(
        &self,
        target: &Repository,
        workflow: &RequiredWorkflow,
        events: &[&str],
    ) -> Result<Result<File, String>, MergeError> {
        let refuse = |reason: &str| Ok(Err(reason.to_owned()));
        if !self.is_active(target) {
            return refuse("Actions are turned off in this repository");
        }
        let Some(central) = self.central_repository(target, workflow).await? else {
            return refuse("its repository does not exist, or is not shared with this one");
        };
        let view = View::open(&self.state.git, &central).await?;
        let (reference, id) = locate(&view, &workflow.revision);
        let commit = match id {
            Some(id) => view.read(move |objects| peel(objects, id)).await?,
            None => None,
        };
        let Some((commit, _)) = commit else {
            return refuse("its repository has no such branch, tag or commit");
        };
        let Some(content) = read_file(&view, commit, &workflow.path).await? else {
            return refuse("the file does not exist");
        };
        let mut file = File::parse(run_path(workflow), content);
        if file.triggers.is_ok() {
            let Some(event) = events.iter().find(|it| file.trigger(it).is_some()) else {
                return refuse(&format!("it lacks the event {}", events.join(" or ")));
            };
            file.triggers = Ok(vec![Trigger {
                event: (*event).to_owned(),
                ..Trigger::default()
            }]);
        }
        file.central = Some(CentralFile {
            repository: central.full_name(),
            path: workflow.path.clone(),
            reference,
            sha: commit.to_string(),
        });
        Ok(Ok(file))
    }

    /// Loads the repository of a required workflow, if its files may run in `target`, whose readers see their runs.
    async fn central_repository(
        &self,
        target: &Repository,
        workflow: &RequiredWorkflow,
    ) -> Result<Option<Repository>, DbError> {
        let repositories = &self.state.forge.repositories;
        let Some(central) = repositories.by_key(workflow.repository).await? else {
            return Ok(None);
        };
        // After a transfer, another owner would choose what runs with the organisation's secrets.
        let is_allowed = (workflow.is_of_site || central.owner.id == target.owner.id)
            && self.engine.may_use(target, &central).await?
            && repositories
                .check_flow(&central, target, Flow::Requested)
                .await?
                .is_none();
        Ok(is_allowed.then_some(central))
    }
}

/// Returns the name and the object of a revision. Unlike with `uses`, no tag can stand in for a branch.
fn locate(view: &View, revision: &str) -> (String, Option<ObjectId>) {
    if let Ok(id) = revision.parse::<ObjectId>() {
        return (revision.to_owned(), Some(id));
    }
    let name = match revision {
        RequiredWorkflow::DEFAULT_BRANCH => view.refs().head_target().cloned(),
        _ => RefName::new(revision).ok(),
    };
    let tip = name.and_then(|name| view.refs().get(&name));
    tip.map_or((String::new(), None), |tip| {
        (tip.name.as_str().to_owned(), Some(tip.id))
    })
}

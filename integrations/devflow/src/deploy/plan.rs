//! The job that compares a repository with its deployment file, and starts what is due.

use ci_engine::Verdict;
use domain::statuses::Status;
use domain::{DbError, Repository, RepositoryKey};
use git_store::View;
use platform_db::{Batch, sql};
use platform_jobs::Job;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::file::{PATH, Target};
use super::report::CONTEXT_PREFIX;
use super::store::{Cause, Deployment, NewDeployment, State, select};
use crate::client::Service;
use crate::error::{DONE, Error, JobResult, Result};
use crate::limits::{MESSAGE_CHARS, SETTLE_TIME, WAIT_TIME, WAITING_DEPLOYMENTS};
use crate::outbox::NewDelivery;
use crate::{Platform, shorten};

#[derive(Serialize, Deserialize)]
pub(crate) struct Plan {
    pub(crate) repository: RepositoryKey,
}

impl Job for Plan {
    const NAME: &'static str = "devflow.plan_deployments";

    fn dedup_key(&self) -> Option<String> {
        Some(self.repository.to_string())
    }
}

/// A fork has its parent's file, and must not deploy to its parent's apps.
pub(crate) fn can_deploy(repository: &Repository) -> bool {
    repository.fork_of.is_none() && repository.archived.is_none()
}

/// Describes the deployment of a ref's commit to a target.
pub(crate) fn describe<'a>(
    id: i64,
    target: &'a Target,
    (git_ref, commit): (&'a str, &'a str),
    cause: Cause,
) -> NewDeployment<'a> {
    NewDeployment {
        id,
        target: &target.name,
        app: &target.runtime_app,
        environment: &target.environment,
        git_ref,
        commit,
        cause,
        job: None,
    }
}

pub(super) async fn plan(platform: Platform, job: Plan) -> JobResult {
    let repository = platform.repository(job.repository).await?;
    let Some(repository) = repository.filter(can_deploy) else {
        return DONE;
    };
    let view = Box::pin(View::open(&platform.state.git, &repository)).await?;
    // While the file is faulty, nothing starts and nothing is cancelled.
    let Ok(targets) = super::read(&view).await? else {
        return DONE;
    };
    platform.announce(&repository, &targets).await?;
    for target in targets.iter().filter(|target| target.auto_deploy) {
        Box::pin(platform.follow_branch(&repository, &view, target)).await?;
    }
    let waiting =
        "repository_id = $1 AND state = 'waiting' AND job_id IS NULL ORDER BY number DESC LIMIT $2";
    let waiting = select(sql!(waiting, repository.key, WAITING_DEPLOYMENTS));
    let waiting: Vec<Deployment> = platform.db.fetch_all(waiting).await?;
    for row in waiting.iter().rev() {
        let (state, reason) = Box::pin(platform.decide(&repository, &view, &targets, row)).await?;
        if state == State::Queued {
            platform.start_deployment(&repository, row).await?;
        } else if (state, &reason) != (row.state, &row.description) {
            let batch = platform.change_state(row, state, &reason, "")?;
            platform.try_execute(batch).await?;
        }
    }
    DONE
}

/// Returns what a commit's checks lack, or `None` if they have passed.
fn missing_check(statuses: &[Status], required: &[String]) -> Option<String> {
    let is_check = |status: &&Status| !status.context.starts_with(CONTEXT_PREFIX);
    let checks = Vec::from_iter(statuses.iter().filter(is_check));
    if let Some(failed) = checks.iter().find(|it| it.state.has_failed()) {
        return Some(format!("The check {} failed", failed.context));
    }
    let pending = checks.iter().find(|it| !it.state.has_passed());
    let is_absent = |name: &&String| checks.iter().all(|it| !it.has_context(name));
    match pending
        .map(|it| &it.context)
        .or(required.iter().find(is_absent))
    {
        Some(name) => Some(format!("Waiting for the check {name}")),
        None => checks
            .is_empty()
            .then(|| "Waiting for a first check".to_owned()),
    }
}

impl Platform {
    /// Sends the targets to Runtime if they have changed, so that it can supply their values.
    async fn announce(&self, repository: &Repository, targets: &[Target]) -> Result<(), DbError> {
        let text = json!(targets).to_string();
        let known = sql!(
            "SELECT targets FROM devflow_repositories WHERE id = $1",
            repository.key
        );
        let known: Option<String> = self.db.fetch_optional(known).await?;
        if known.as_deref().unwrap_or("[]") == text {
            return Ok(());
        }
        let store = "INSERT INTO devflow_repositories (id, repository_id, targets) VALUES ($1, $1, $2) \
                     ON CONFLICT (id) DO UPDATE SET targets = $2";
        let mut batch = Batch::from(sql!(store, repository.key, text));
        let (key, body) = (
            format!("targets-{}", self.db.new_id()),
            json!({ "targets": targets }),
        );
        let new = NewDelivery::new(Service::Runtime, "targets", key, body);
        self.enqueue(&mut batch, repository, new)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Creates a deployment of a target's branch, unless its last one has the branch's commit.
    async fn follow_branch(
        &self,
        repository: &Repository,
        view: &View,
        target: &Target,
    ) -> Result<()> {
        let Some(git_ref) = target.branch_ref() else {
            return Ok(());
        };
        let Some(commit) = super::resolve(view, &git_ref).await? else {
            return Ok(());
        };
        let last =
            "repository_id = $1 AND target = $2 AND git_ref = $3 ORDER BY number DESC LIMIT 1";
        let last = select(sql!(last, repository.key, target.name, git_ref));
        let (last, commit) = (
            self.db.fetch_optional::<Deployment>(last).await?,
            commit.to_string(),
        );
        if !last.is_some_and(|last| last.commit_id == commit && is_of(&last, target)) {
            let new = describe(self.db.new_id(), target, (&git_ref, &commit), Cause::Push);
            self.create_deployment(repository.key, &new, Batch::new())
                .await?;
        }
        Ok(())
    }

    /// Creates a deployment of a target's branch at a user's request.
    pub(crate) async fn request_deployment(
        &self,
        repository: &Repository,
        name: &str,
    ) -> Result<Deployment> {
        self.services.require(Service::Runtime)?;
        if !can_deploy(repository) {
            return Err(Error::Conflict("a fork cannot deploy".to_owned()));
        }
        let view = Box::pin(View::open(&self.state.git, repository)).await?;
        let targets = super::read(&view).await?;
        let targets = targets.map_err(|faults| Error::Invalid(format!("{PATH}: {}", faults[0])))?;
        let target = targets.iter().find(|it| it.name.eq_ignore_ascii_case(name));
        let Some((target, git_ref)) = target.and_then(|it| Some((it, it.branch_ref()?))) else {
            return Err(Error::Invalid(format!(
                "{PATH} has no target `{name:.100}` with a branch"
            )));
        };
        let commit = super::resolve(&view, &git_ref).await?;
        let commit = commit
            .ok_or_else(|| Error::Invalid(format!("{git_ref} does not exist")))?
            .to_string();
        let event = domain::audit::Event::for_repository("devflow.deploy", repository);
        let mut batch = Batch::from(event.detail("target", &target.name).statement(&self.db));
        let plan = Plan {
            repository: repository.key,
        };
        plan.enqueue(&self.db, &mut batch)?;
        let new = describe(
            self.db.new_id(),
            target,
            (&git_ref, &commit),
            Cause::Request,
        );
        self.create_deployment(repository.key, &new, batch).await
    }

    /// Returns the next state of a waiting deployment, and the reason for it.
    async fn decide(
        &self,
        repository: &Repository,
        view: &View,
        targets: &[Target],
        row: &Deployment,
    ) -> Result<(State, String)> {
        let target = targets.iter().find(|target| is_of(row, target));
        let Some(target) = target.filter(|it| it.auto_deploy || row.cause == Cause::Request) else {
            return Ok((
                State::Cancelled,
                "Its target was changed or removed".to_owned(),
            ));
        };
        let commit = super::resolve(view, &row.git_ref).await?;
        let Some(commit) = commit.filter(|commit| commit.to_string() == row.commit_id) else {
            return Ok((State::Cancelled, "Its branch or tag has moved".to_owned()));
        };
        if self.db.now().since(row.created) > WAIT_TIME {
            return Ok((
                State::Cancelled,
                "Its checks did not pass in seven days".to_owned(),
            ));
        }
        if target.require_checks {
            let statuses = self
                .state
                .forge
                .statuses
                .latest(row.repository_id, &commit)
                .await?;
            // A run has no status during its first moments.
            let running = "SELECT name FROM ci_runs WHERE repository_id = $1 AND head_sha = $2 \
                           AND event IN ('push', 'release') AND status <> 'completed' LIMIT 1";
            let running = sql!(running, row.repository_id, row.commit_id);
            let running: Option<String> = self.db.fetch_optional(running).await?;
            let running = running.map(|name| format!("Waiting for the workflow {name}"));
            if let Some(reason) = missing_check(&statuses, &target.checks).or(running) {
                return Ok((State::Waiting, shorten(&reason, MESSAGE_CHARS)));
            }
        }
        let environment = self
            .engine
            .environment(row.repository_id, &row.environment)
            .await?;
        let is_admitted = match (
            &environment,
            self.engine
                .state
                .forge
                .repositories
                .by_key(row.repository_id)
                .await?,
        ) {
            (Some(it), Some(repository)) => {
                self.engine
                    .may_deploy(&repository, &it.rules, &row.git_ref)
                    .await?
            }
            _ => false,
        };
        let reason = match environment.as_ref().map(|it| &it.rules) {
            Some(_) if !is_admitted => "the environment does not admit this branch or tag",
            Some(rules) if rules.has_reviewers() || rules.wait_minutes > 0 => {
                "the environment has reviewers or a wait timer, so deploy from a job with devflow/runtime-deploy"
            }
            rules => {
                let severity = rules.and_then(|it| it.block_on_findings.as_deref());
                return self.pass_gate(repository, row, severity).await;
            }
        };
        Ok((State::Failure, reason.to_owned()))
    }

    /// Applies the security gate of a deployment's environment, if it has one.
    async fn pass_gate(
        &self,
        repository: &Repository,
        row: &Deployment,
        severity: Option<&str>,
    ) -> Result<(State, String)> {
        let Some(severity) = severity else {
            return Ok((State::Queued, String::new()));
        };
        let verdict = self
            .engine
            .check_deployment(repository, &row.commit_id, severity)
            .await;
        match verdict.map_err(|error| Error::Unavailable(error.to_string()))? {
            Verdict::Clear => Ok((State::Queued, String::new())),
            Verdict::Refused(reason) => Ok((State::Failure, reason)),
            Verdict::Pending => {
                let (repository, mut batch) = (repository.key, Batch::new());
                Plan { repository }.enqueue_after(&self.db, &mut batch, SETTLE_TIME)?;
                self.db.execute(batch).await?;
                Ok((State::Waiting, "Waiting for the security scan".to_owned()))
            }
        }
    }
}

/// Returns whether a target, as it is now, would make this deployment.
fn is_of(row: &Deployment, target: &Target) -> bool {
    (&row.target, &row.app, &row.environment)
        == (&target.name, &target.runtime_app, &target.environment)
        && target.accepts(&row.git_ref)
}

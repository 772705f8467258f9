//! The events of checks and deployments.

use ci_checks::{CheckConclusion, CheckStatus, CheckSuite, Checks, Scope};
use ci_deployments::{DeploymentChanged, Deployments};
use ci_engine::{Engine, JobsChanged, RunChanged, Status};
use domain::{AccountId, ObjectChanged, RepositoryKey};
use github_ci_models::{CheckModels, Deployment, DeploymentStatus, WorkflowRun};
use github_core::{Error, Result, Time};
use platform_jobs::{JobError, RefsPushed};
use serde_json::{Value, json};

use super::objects::decode;
use super::{Place, Recipients, finish};
use crate::WebhooksModule;
use crate::hook::{Hook, ScopeKind};
use crate::payload::EventType;
use crate::subscribers::by_key;

/// The most branches of one push for which apps are asked to run their checks.
const REQUESTED_SUITES: usize = 100;

impl WebhooksModule {
    fn engine(&self) -> Result<&Engine> {
        self.engine.as_ref().ok_or_else(Error::not_found)
    }

    /// Asks apps to check the pushed branches.
    #[boxed::future]
    pub(crate) async fn request_suites(
        &self,
        hooks: &[Hook],
        repository: RepositoryKey,
        push: &RefsPushed,
    ) -> Result<(), JobError> {
        let apps = Vec::from_iter(
            hooks
                .iter()
                .filter(|it| it.scope == ScopeKind::App)
                .cloned(),
        );
        let send = async {
            for it in self
                .recipients(
                    &apps,
                    EventType::CheckSuite,
                    Place::Repository(repository),
                    Some(AccountId(push.actor.cast_signed())),
                )
                .await?
            {
                for update in push.updates.iter().take(REQUESTED_SUITES) {
                    let (Some(branch), Some(commit), None) = (
                        update.name.strip_prefix("refs/heads/"),
                        update.new.as_ref().and_then(|it| it.parse().ok()),
                        it.repository()?.archived,
                    ) else {
                        continue;
                    };
                    let suite = Checks::new(self.engine()?)
                        .ensure_suite(&it.cx.viewer, it.repository()?, &commit)
                        .await?
                        .0;
                    let suite = it
                        .suite(CheckSuite {
                            head_branch: Some(branch.to_owned()),
                            ..suite
                        })
                        .await?;
                    it.send(
                        format!("{repository} {commit}"),
                        json!({ "action": "requested", "check_suite": suite }),
                    )
                    .await?;
                }
            }
            Ok(())
        };
        finish(send.await).map(drop)
    }

    #[boxed::future]
    pub(crate) async fn complete_suite(
        &self,
        hooks: &[Hook],
        event: &RunChanged,
    ) -> Result<(), JobError> {
        let hooks = if event.status == Status::Completed {
            hooks
        } else {
            &[]
        };
        let send = async {
            for it in self
                .recipients(
                    hooks,
                    EventType::CheckSuite,
                    Place::Repository(event.repository),
                    None,
                )
                .await?
            {
                let mut suite = it.suite_by_id(event.run.0).await?;
                (suite["status"], suite["conclusion"]) =
                    (json!(event.status), json!(event.conclusion));
                it.send(
                    format!("{} {}", event.run, event.attempt),
                    json!({ "action": "completed", "check_suite": suite }),
                )
                .await?;
            }
            Ok(())
        };
        finish(send.await).map(drop)
    }

    #[boxed::future]
    pub(crate) async fn report_jobs(
        &self,
        hooks: &[Hook],
        event: &JobsChanged,
    ) -> Result<(), JobError> {
        let send = async {
            for it in self
                .recipients(
                    hooks,
                    EventType::CheckRun,
                    Place::Repository(event.repository),
                    None,
                )
                .await?
            {
                for &(id, status) in &event.jobs {
                    let (action, status) = match status {
                        Status::Completed => ("completed", CheckStatus::Completed),
                        Status::InProgress => continue,
                        _ => ("created", CheckStatus::Queued),
                    };
                    let mut body = it.check_run(id.0, status, None).await?;
                    body["action"] = action.into();
                    it.send(id, body).await?;
                }
            }
            Ok(())
        };
        finish(send.await).map(drop)
    }

    pub(super) async fn report_deployment(&self, change: DeploymentChanged) -> Result<()> {
        let hooks = self.active_hooks(by_key(change.repository)).await?;
        let event = change
            .status
            .map_or(EventType::Deployment, |_| EventType::DeploymentStatus);
        for it in self
            .recipients(
                &hooks,
                event,
                Place::Repository(change.repository),
                change.actor,
            )
            .await?
        {
            let store = Deployments::new(self.engine()?);
            let deployment = store
                .find(change.deployment)
                .await?
                .ok_or_else(Error::not_found)?;
            let mut body = json!({ "action": "created", "workflow": null, "workflow_run": null });
            if let Some(id) = change.status {
                let status = store
                    .find_status(&deployment, id)
                    .await?
                    .ok_or_else(Error::not_found)?;
                body["deployment_status"] = json!(
                    DeploymentStatus::load(&it.cx, it.repository()?, vec![status])
                        .await?
                        .pop()
                );
            }
            body["deployment"] = json!(
                Deployment::load(&it.cx, it.repository()?, vec![deployment])
                    .await?
                    .pop()
            );
            it.send(change.status.unwrap_or(change.deployment), body)
                .await?;
        }
        Ok(())
    }
}

impl Recipients<'_> {
    fn models<'a>(&'a self, checks: &'a Checks) -> Result<CheckModels<'a>> {
        let repo = self.repository()?;
        Ok(CheckModels {
            cx: &self.cx,
            repo,
            checks,
            scope: Scope::of(&self.cx.viewer, repo).ok_or_else(Error::not_found)?,
        })
    }

    async fn suite(&self, suite: CheckSuite) -> Result<Value> {
        let checks = Checks::new(self.webhooks.engine()?);
        Ok(json!(
            self.models(&checks)?.suite_models(vec![suite]).await?.pop()
        ))
    }

    async fn suite_by_id(&self, id: i64) -> Result<Value> {
        let checks = Checks::new(self.webhooks.engine()?);
        self.suite(
            checks
                .suite(self.models(&checks)?.scope, id)
                .await?
                .ok_or_else(Error::not_found)?,
        )
        .await
    }

    /// Describes a check run in the state that it had at its event.
    #[boxed::future]
    pub(super) async fn check_run(
        &self,
        id: i64,
        status: CheckStatus,
        conclusion: Option<CheckConclusion>,
    ) -> Result<Value> {
        let checks = Checks::new(self.webhooks.engine()?);
        let models = self.models(&checks)?;
        let mut run = checks
            .run(models.scope, id)
            .await?
            .ok_or_else(Error::not_found)?;
        (run.status, run.conclusion) = (status, conclusion.or(run.conclusion));
        if status != CheckStatus::Completed {
            (run.conclusion, run.completed) = (None, None);
        }
        let suite = self.suite_by_id(run.suite_id).await?;
        let mut model = json!(models.run_models(vec![run]).await?.pop());
        model["check_suite"] = suite;
        Ok(json!({ "check_run": model }))
    }

    pub(super) async fn deployment_review(&self, change: &ObjectChanged) -> Result<Value> {
        let run = self
            .webhooks
            .engine()?
            .run(self.repository()?.key, decode(&change.details["run"])?)
            .await?;
        let run = WorkflowRun::for_event(&self.cx, self.repository()?, &run).await?;
        Ok(
            json!({ "workflow_run": run, "approver": self.envelope.0.get("sender"), "comment": change.details["comment"], "since": Time::from(change.time) }),
        )
    }
}

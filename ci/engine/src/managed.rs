//! Services for the steps and runs that the server writes itself.

use std::collections::BTreeMap;

use async_trait::async_trait;
use ci_workflow::Value;
use domain::permissions::Means;
use domain::tokens::ACTIONS_ACCOUNT;
use domain::{DbError, Repository};
use frontend_core::api::ApiError;
use frontend_core::auth::authenticate;
use frontend_core::request::Peer;
use http::request::Parts;

use crate::definition::Definition;
use crate::{Engine, JobId, Result, Run, Scope, Step};

/// The start of the name of a step that stands in for an action.
pub(crate) const STAND_IN: &str = "Built-in scanner instead of ";

/// The start of each script that the server writes. It defines `retry request FILE CURL_ARGUMENT...`, which outlasts a
/// restart of the server.
pub const RETRY_SCRIPT: &str = include_str!("retry.sh");

/// The source of scripts that run instead of some actions.
#[async_trait]
pub trait StandIns: std::fmt::Debug + Send + Sync {
    /// Returns the keys that replace a step's `uses` and `with`. The action's name is in lower case, without a version.
    async fn replace(
        &self,
        repository: &Repository,
        action: &str,
        inputs: &Value,
    ) -> Result<Option<Value>, DbError>;
}

impl Engine {
    /// Sets the source of stand-ins. Only the first call has an effect.
    pub fn set_stand_ins(&self, source: impl StandIns + 'static) {
        self.stand_ins.get_or_init(|| Box::new(source));
    }

    /// Rewrites the steps of a task's workflow that have a stand-in.
    pub(crate) async fn apply_stand_ins(
        &self,
        repository: &Repository,
        workflow: &mut Value,
        steps: &mut [Step],
    ) -> Result<()> {
        let Some((source, (id, job))) = self
            .stand_ins
            .get()
            .zip(workflow.get("jobs").entries().next())
        else {
            return Ok(());
        };
        let (id, mut job, mut written) =
            (id.clone(), job.clone(), job.get("steps").items().to_vec());
        for (old, step) in written.iter_mut().zip(steps) {
            let uses = old.get("uses").to_text().to_lowercase();
            let action = uses
                .trim_start_matches("https://github.com/")
                .split('@')
                .next()
                .unwrap_or_default();
            if let Some(mut new) = source.replace(repository, action, old.get("with")).await? {
                for (key, value) in old
                    .entries()
                    .filter(|it| !["uses", "with", "env"].contains(&it.0.as_str()))
                {
                    new.set(key, value.clone());
                }
                step.name = format!("{STAND_IN}{action}");
                new.set("name", step.name.as_str());
                *old = new;
            }
        }
        job.set("steps", Value::array(written));
        workflow.set("jobs", Value::object([(id, job)]));
        Ok(())
    }

    /// Returns the run whose job's token a request has.
    #[boxed::future]
    pub async fn run_of_token(&self, request: &Parts) -> Result<(Repository, Run), ApiError> {
        let viewer =
            authenticate(&self.state, &request.headers, Peer::of(&request.extensions)).await?;
        if let (Some(ACTIONS_ACCOUNT), Some(Means::Token(token))) =
            (viewer.account(), viewer.means())
            && let Some(job) = self
                .find_job(JobId(token.0))
                .await?
                .filter(|it| !it.is_completed())
            && let Some(run) = self
                .find_run(job.run_id)
                .await?
                .filter(|it| it.cancellations == 0)
            && let Some(repository) = self
                .state
                .forge
                .repositories
                .by_key(run.repository_id)
                .await?
        {
            return Ok((repository, run));
        }
        Err(ApiError::new(
            http::StatusCode::UNAUTHORIZED,
            "this route needs the token of a running job",
        ))
    }

    pub(crate) async fn named_secrets(
        &self,
        repository: &Repository,
        definition: &Definition,
    ) -> Result<BTreeMap<String, String>> {
        if definition.named_secrets.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut secrets = self
            .secrets(&[
                Scope::Owner(repository.owner.id),
                Scope::Repository(repository.key),
            ])
            .await?;
        secrets.retain(|name, _| definition.named_secrets.contains(name));
        Ok(secrets)
    }

    /// Returns a run's event and its named secrets.
    #[boxed::future]
    pub async fn event_and_secrets(
        &self,
        repository: &Repository,
        run: &Run,
    ) -> Result<(Value, BTreeMap<String, String>)> {
        let definition = self.definition(run.id).await?.unwrap_or_default();
        Ok((
            definition.github.get("event").clone(),
            self.named_secrets(repository, &definition).await?,
        ))
    }
}

//! Starts a run that may propose patches.

use ci_engine::{NewRun, RETRY_SCRIPT, Run};
use domain::{AccountId, Repository, Unit};
use frontend_core::api::ApiError;
use frontend_core::new_commit::branch_name;
use git_store::View;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Proposals, Result};

/// The event of these runs, as on GitHub. No workflow of a repository can have it.
pub(crate) const EVENT: &str = "dynamic";

/// The limits and the input of one run.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Order {
    /// The name of its branch or, if it ends with a slash, the start of their names.
    pub(crate) branch: String,
    /// The most pull requests of these branches that may be open.
    pub(crate) limit: usize,
    pub(crate) labels: Vec<String>,
    /// The first line of a description.
    pub(crate) reference: String,
    /// An agent's task, or Renovate's configuration. It stays out of the workflow, where text could become an expression.
    pub(crate) input: Value,
}

/// A run to start.
pub(crate) struct Start<'a> {
    /// The name of its workflow.
    pub(crate) name: &'a str,
    pub(crate) title: String,
    pub(crate) occurrence: String,
    pub(crate) actor: Option<AccountId>,
    /// The branch that it starts from; `None` for the default one.
    pub(crate) base: Option<&'a str>,
    /// The job, without the step that checks out the code.
    pub(crate) job: Value,
    pub(crate) secrets: Vec<String>,
    pub(crate) order: Order,
}

/// Returns a step that runs a script with the job's token and the address of the routes for it.
pub(crate) fn step(name: &str, script: &str) -> Value {
    let env = json!({ "TOKEN": "${{ github.token }}", "PROPOSALS": "${{ github.server_url }}/api/actions/devflow/proposals" });
    json!({ "name": name, "shell": "sh", "env": env, "run": format!("{RETRY_SCRIPT}{script}") })
}

/// Gives a step the secrets `PREFIX_NAME` as the variables `NAME`, and returns their full names.
pub(crate) fn pass_secrets(
    step: &mut Value,
    prefix: &str,
    names: &[String],
) -> Result<Vec<String>> {
    let pass = |name: &String| {
        if name.is_empty()
            || !name
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || it == '_')
        {
            return Err(ApiError::invalid(format!(
                "{name:?} is not the name of a secret"
            )));
        }
        let secret = format!("{prefix}{}", name.to_ascii_uppercase());
        step["env"][name] = format!("${{{{ secrets.{secret} }}}}").into();
        Ok(secret)
    };
    names.iter().map(pass).collect()
}

impl Proposals {
    pub(crate) fn is_active(&self, repository: &Repository) -> bool {
        self.engine.config.enabled
            && repository.has_unit(Unit::Actions)
            && repository.has_unit(Unit::Pulls)
            && repository.archived.is_none()
            && repository.mirror.is_none()
            && !repository.owner.is_disabled()
    }

    pub(crate) async fn start(
        &self,
        repository: &Repository,
        view: &View,
        mut start: Start<'_>,
    ) -> Result<Run> {
        let name = start.base.map(branch_name).transpose()?;
        let tip = name
            .as_ref()
            .or(view.refs().head_target())
            .and_then(|it| view.refs().get(it));
        let tip =
            tip.ok_or_else(|| ApiError::invalid("the branch to start from does not exist"))?;
        if let Some(steps) = start.job["steps"].as_array_mut() {
            steps.insert(0, step("Check out", include_str!("../scripts/checkout.sh")));
        }
        let permissions = json!({ "contents": "read", "packages": "read" });
        let workflow = json!({ "name": start.name, "on": "workflow_dispatch", "permissions": permissions, "jobs": { "propose": start.job } });
        let new = NewRun {
            occurrence: start.occurrence,
            time: self.engine.db.now(),
            path: format!("{EVENT}/{}", start.name.to_lowercase().replace(' ', "-")),
            content: workflow.to_string().into_bytes(),
            event: EVENT.to_owned(),
            payload: json!({ "order": json!(start.order).to_string() }).into(),
            api: self.engine.job_api(repository.key).await?,
            title: start.title,
            git_ref: tip.name.as_str().to_owned(),
            sha: tip.id.to_string(),
            head_sha: tip.id.to_string(),
            head_branch: tip.name.as_branch().unwrap_or_default().to_owned(),
            actor_id: start.actor,
            is_fork: true,
            named_secrets: start.secrets,
            ..NewRun::default()
        };
        self.engine
            .start_run(repository, new)
            .await?
            .ok_or_else(|| ApiError::invalid(format!("the workflow {} is disabled", start.name)))
    }
}

//! Creates a deployment for a client.

use ci_engine::{EnvironmentRules, Error, Json, Result};
use domain::{Repository, Viewer};
use frontend_content::{Expected, Revision};
use frontend_core::api::ApiError;
use git_id::ObjectId;
use git_services::Services;
use git_store::View;
use platform_db::{Batch, Statement, sql};
use platform_jobs::Event;
use serde_json::Value;

use crate::limits::{PAYLOAD_BYTES, PAYLOAD_DEPTH, check_description, check_name};
use crate::{Deployment, DeploymentChanged, Deployments};

/// A request to deploy.
#[derive(Debug)]
pub struct NewDeployment {
    /// A branch, tag or commit.
    pub ref_name: String,
    /// The kind of work.
    pub task: String,
    /// An object or a string.
    pub payload: Value,
    /// The environment, which need not exist.
    pub environment: String,
    /// The description; may be empty.
    pub description: String,
    /// Whether the environment exists only for it.
    pub is_transient: bool,
    /// Whether the environment serves end users.
    pub is_production: bool,
    /// Whether a branch must contain the default branch.
    pub must_be_current: bool,
    /// The commit statuses that must have passed; `None` for all that the commit has.
    pub required_contexts: Option<Vec<String>>,
}

impl NewDeployment {
    fn check(&self) -> Result<()> {
        check_name("ref", &self.ref_name)?;
        check_name("task", &self.task)?;
        check_name("environment", &self.environment)?;
        let payload = &self.payload;
        let fits = payload.to_string().len() <= PAYLOAD_BYTES && depth(payload) <= PAYLOAD_DEPTH;
        if !(fits && (payload.is_object() || payload.is_string())) {
            return Err(Error::Invalid(format!(
                "`payload` is an object or a string of at most {PAYLOAD_BYTES} bytes and {PAYLOAD_DEPTH} levels"
            )));
        }
        check_description(&self.description)
    }
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Returns whether `commit` is `tip` or one of its ancestors.
async fn contains(view: &View, tip: ObjectId, commit: ObjectId) -> Result<bool> {
    let bases = view.run(move |services| services.merge_bases(&tip, &commit));
    Ok(bases.await?.contains(&commit))
}

/// Returns [`Deployment::git_ref`]. The repository also has the commits of pull requests from forks,
/// whose workflows must not run with its secrets because a tool deployed a preview.
async fn workflow_ref(view: &View, revision: &Revision) -> Result<Option<String>> {
    if let Some(name) = &revision.reference
        && name.as_branch().or(name.as_tag()).is_some()
    {
        return Ok(Some(name.as_str().to_owned()));
    }
    let branches = view.refs().beginning_with("refs/heads/");
    let is_tip = branches.iter().any(|branch| branch.id == revision.tip);
    let is_trusted = match view.refs().head_id() {
        Some(head) if !is_tip => contains(view, head, revision.tip).await?,
        _ => is_tip,
    };
    Ok(is_trusted.then(String::new))
}

impl Deployments {
    /// Creates a deployment.
    #[boxed::future]
    pub async fn create(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        new: NewDeployment,
    ) -> Result<Deployment, ApiError> {
        new.check()?;
        let (view, name) = (
            View::open(&self.engine.state.git, repository).await?,
            &new.ref_name,
        );
        let revision = Revision::resolve_branch_first(&view, name, Expected::Commit).await;
        let revision = revision.map_err(|error| match ApiError::from(error) {
            error if error.status().is_client_error() => {
                ApiError::invalid(format!("No ref found for: {name}"))
            }
            error => error,
        })?;
        if new.must_be_current
            && revision
                .reference
                .as_ref()
                .is_some_and(|it| it.as_branch().is_some())
            && let Some(head) = view.refs().head_id()
            && !contains(&view, revision.tip, head).await?
        {
            return Err(ApiError::invalid(format!(
                "{name} is behind the default branch; merge that into it, or set `auto_merge` to false"
            )));
        }
        let skipped = self.check_statuses(repository, revision.tip, &new).await?;
        let (git_ref, now) = (workflow_ref(&view, &revision).await?, self.db.now());
        let deployment = Deployment {
            id: self.db.new_id(),
            repository_id: repository.key,
            run_id: None,
            sha: revision.tip.to_string(),
            ref_name: new.ref_name,
            git_ref,
            task: new.task,
            payload: Json(new.payload),
            original_environment: new.environment.clone(),
            environment: new.environment,
            description: new.description,
            creator_id: viewer.account(),
            is_transient: new.is_transient,
            is_production: new.is_production,
            state: None,
            status_count: 0,
            created: now,
            updated: now,
        };
        let mut batch = Batch::from(deployment.insert());
        batch.extend(
            self.override_event(repository, &deployment, &skipped)
                .await?,
        );
        DeploymentChanged {
            repository: repository.key,
            deployment: deployment.id,
            status: None,
            actor: viewer.account(),
        }
        .publish(&self.db, &mut batch)?;
        self.db.execute(batch).await?;
        Ok(deployment)
    }

    /// Returns the audit event of a deployment that skips statuses, or rules of its environment, which hold only jobs.
    async fn override_event(
        &self,
        repository: &Repository,
        deployment: &Deployment,
        skipped: &[String],
    ) -> Result<Option<Statement>> {
        let environment = self
            .engine
            .environment(repository.key, &deployment.environment)
            .await?;
        let mut rules = environment.map(|it| it.rules.0).unwrap_or_default();
        if rules != EnvironmentRules::default() && self.has_admitted_job(deployment).await? {
            rules = EnvironmentRules::default();
        }
        let conditions = [
            ("statuses", !skipped.is_empty()),
            ("reviewers", rules.has_reviewers()),
            ("wait_timer", rules.wait_minutes > 0),
            (
                "branch_policy",
                !self
                    .engine
                    .may_deploy(
                        repository,
                        &rules,
                        deployment.git_ref.as_deref().unwrap_or_default(),
                    )
                    .await?,
            ),
            ("findings", rules.block_on_findings.is_some()),
        ];
        let unmet = Vec::from_iter(conditions.iter().filter(|it| it.1).map(|it| it.0));
        let event = domain::audit::Event::for_repository("ci.deployment.override", repository)
            .detail("environment", &deployment.environment)
            .detail("commit", &deployment.sha)
            .detail("unmet", unmet.join(", "))
            .detail("statuses", skipped.join(", "));
        Ok((!unmet.is_empty()).then(|| event.statement(&self.db)))
    }

    /// Returns whether a running job has passed the environment's rules for the deployed commit.
    async fn has_admitted_job(&self, deployment: &Deployment) -> Result<bool> {
        let query = "SELECT DISTINCT j.environment FROM ci_runs r JOIN ci_jobs j ON j.run_id = r.id \
                     WHERE r.repository_id = $1 AND r.head_sha = $2 AND j.status || '' = 'in_progress'";
        let names: Vec<String> = self
            .db
            .fetch_all(sql!(query, deployment.repository_id, deployment.sha))
            .await?;
        let wanted = deployment.environment.to_lowercase();
        Ok(names.iter().any(|name| name.to_lowercase() == wanted))
    }

    /// Returns the contexts that have failed, if the request requires none of them.
    async fn check_statuses(
        &self,
        repository: &Repository,
        commit: ObjectId,
        new: &NewDeployment,
    ) -> Result<Vec<String>> {
        let statuses = &self.engine.state.forge.statuses;
        let statuses = statuses.latest(repository.key, &commit).await?;
        let (passed, others): (Vec<_>, Vec<_>) =
            statuses.iter().partition(|it| it.state.has_passed());
        let missing = match &new.required_contexts {
            Some(required) => required
                .iter()
                .find(|name| passed.iter().all(|it| !it.has_context(name))),
            None => others.first().map(|it| &it.context),
        };
        let skipped = others
            .iter()
            .filter(|it| it.state.has_failed())
            .map(|it| it.context.clone())
            .collect();
        missing.map_or(Ok(skipped), |context| {
            Err(Error::Conflict(format!(
                "Commit status checks failed for {}: “{context:.255}” has not passed",
                new.ref_name
            )))
        })
    }
}

//! Adds statuses to deployments.

use ci_engine::{Error, Result};
use domain::repositories::is_website;
use domain::{AccountId, DbError, Viewer};
use platform_db::{Batch, Guard, sql};
use platform_jobs::Event;

use crate::limits::{ATTEMPTS, REPLACED, STATUSES, check_description, check_name};
use crate::query::select;
use crate::{Deployment, DeploymentChanged, DeploymentStatus, Deployments, State};

/// A report on a deployment. Its texts may be empty.
#[derive(Clone, Debug)]
pub struct NewStatus {
    /// The state.
    pub state: State,
    /// The description.
    pub description: String,
    /// Another environment for the deployment.
    pub environment: String,
    /// The address of what was deployed.
    pub environment_url: String,
    /// The address of the deployment's output.
    pub log_url: String,
    /// Whether a success makes the environment's earlier deployments inactive, except those that are
    /// transient or for production.
    pub replaces_earlier: bool,
}

impl NewStatus {
    pub(crate) fn of(state: State) -> Self {
        Self {
            state,
            description: String::new(),
            environment: String::new(),
            environment_url: String::new(),
            log_url: String::new(),
            replaces_earlier: true,
        }
    }

    fn check(&self) -> Result<()> {
        if !self.environment.is_empty() {
            check_name("environment", &self.environment)?;
        }
        if !is_website(&self.environment_url) || !is_website(&self.log_url) {
            let problem = "`environment_url` and `log_url` must be http or https addresses";
            return Err(Error::Invalid(problem.to_owned()));
        }
        check_description(&self.description)
    }
}

impl Deployments {
    /// Adds a client's status.
    #[boxed::future]
    pub async fn add_status(
        &self,
        viewer: &Viewer,
        mut deployment: Deployment,
        new: &NewStatus,
    ) -> Result<DeploymentStatus> {
        new.check()?;
        // A full deployment can still be made inactive, and so be deleted.
        let limit = STATUSES + u32::from(new.state == State::Inactive);
        for _ in 0..ATTEMPTS {
            if deployment.status_count >= limit {
                return Err(Error::Invalid(format!(
                    "a deployment has at most {STATUSES} statuses"
                )));
            }
            let (mut batch, actor) = (Batch::new(), viewer.account());
            let status = self.append(&mut deployment, new, actor, &mut batch);
            if new.replaces_earlier {
                self.replace_earlier(&deployment, actor, &mut batch).await?;
            }
            DeploymentChanged {
                repository: deployment.repository_id,
                deployment: deployment.id,
                status: Some(status.id),
                actor,
            }
            .publish(&self.db, &mut batch)?;
            if self.try_execute(batch).await? {
                return Ok(status);
            }
            deployment = self
                .find(deployment.id)
                .await?
                .ok_or(Error::NotFound("deployment"))?;
        }
        Err(Error::Conflict(
            "the deployment was changed meanwhile; try again".to_owned(),
        ))
    }

    /// Commits a batch. Returns `false` if a guard failed.
    pub(crate) async fn try_execute(&self, batch: Batch) -> Result<bool, DbError> {
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Ok(false),
            result => result.map(|_| true),
        }
    }

    /// Adds the statements of a status. A guard fails if the deployment has changed since it was read.
    pub(crate) fn append(
        &self,
        deployment: &mut Deployment,
        new: &NewStatus,
        creator_id: Option<AccountId>,
        batch: &mut Batch,
    ) -> DeploymentStatus {
        let NewStatus {
            state,
            description,
            environment_url,
            log_url,
            ..
        } = new.clone();
        if !new.environment.is_empty() {
            deployment.environment.clone_from(&new.environment);
        }
        let (id, created, number) = (self.db.new_id(), self.db.now(), deployment.status_count);
        let (deployment_id, environment) = (deployment.id, deployment.environment.clone());
        (deployment.state, deployment.status_count) = (Some(state), number + 1);
        let update = "UPDATE ci_deployments SET status_count = status_count + 1, state = $3, environment = $4, \
            environment_key = $5, updated = $6 WHERE id = $1 AND status_count = $2 AND is_deleted = 0";
        let update = sql!(
            update,
            deployment_id,
            number,
            state,
            environment,
            environment.to_lowercase(),
            created
        );
        batch.push(update.guarded(Guard::Rows(1)));
        let insert = "INSERT INTO ci_deployment_statuses (id, deployment_id, number, state, description, environment, \
            environment_url, log_url, creator_id, created) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
        batch.push(sql!(
            insert,
            id,
            deployment_id,
            number,
            state,
            description,
            environment,
            environment_url,
            log_url,
            creator_id,
            created
        ));
        DeploymentStatus {
            id,
            deployment_id,
            state,
            description,
            environment,
            environment_url,
            log_url,
            creator_id,
            created,
        }
    }

    /// Adds the statements for [`NewStatus::replaces_earlier`], if the deployment has succeeded.
    pub(crate) async fn replace_earlier(
        &self,
        deployment: &Deployment,
        actor: Option<AccountId>,
        batch: &mut Batch,
    ) -> Result<(), DbError> {
        if deployment.state != Some(State::Success) {
            return Ok(());
        }
        let earlier = "repository_id = $1 AND environment_key = $2 AND created < $3 AND state = 'success' \
            AND is_transient = 0 AND is_production = 0 ORDER BY created DESC LIMIT $4";
        let earlier = sql!(
            earlier,
            deployment.repository_id,
            deployment.environment.to_lowercase(),
            deployment.created,
            REPLACED
        );
        let earlier: Vec<Deployment> = self.db.fetch_all(select(earlier).build()).await?;
        for mut replaced in earlier {
            self.append(&mut replaced, &NewStatus::of(State::Inactive), actor, batch);
        }
        Ok(())
    }
}

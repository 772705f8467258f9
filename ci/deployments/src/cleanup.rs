//! Deletes deployments: for a client, with their run, or with their repository.

use async_trait::async_trait;
use ci_engine::{Error, Result, RunDeleted};
use domain::Repository;
use domain::audit::Event;
use domain::repositories::PurgeStep;
use platform_db::{Db, DbError, Guard, SqlBuilder, Statement, sql};
use platform_jobs::{JobError, Progress};

use crate::limits::PER_STEP;
use crate::{Deployment, Deployments};

impl Deployments {
    /// Deletes a deployment that is not active, or that is the repository's only one.
    #[boxed::future]
    pub async fn delete(&self, repository: &Repository, deployment: &Deployment) -> Result<()> {
        let id = deployment.id;
        let mark = "UPDATE ci_deployments SET is_deleted = 1 WHERE id = $1 AND (coalesce(state, '') <> 'success' \
            OR NOT EXISTS (SELECT 1 FROM ci_deployments d WHERE d.repository_id = $2 AND d.id <> $1 AND d.is_deleted = 0))";
        let event = Event::for_repository("ci.deployment.delete", repository)
            .detail("environment", &deployment.environment)
            .detail("commit", &deployment.sha);
        let batch = vec![
            sql!(mark, id, repository.key).guarded(Guard::Rows(1)),
            sql!(
                "DELETE FROM ci_deployment_statuses WHERE deployment_id = $1",
                id
            ),
            // The row of a job's deployment stays, so that it is not created again.
            sql!(
                "DELETE FROM ci_deployments WHERE id = $1 AND run_id IS NULL",
                id
            ),
            event.statement(&self.db),
        ];
        let problem = "an active deployment cannot be deleted; give it the status `inactive` first";
        match self.try_execute(batch.into()).await? {
            true => Ok(()),
            false => Err(Error::Invalid(problem.to_owned())),
        }
    }
}

/// Deletes some of the deployments that meet a condition.
async fn remove(db: &Db, condition: Statement) -> Result<Progress, DbError> {
    let mut query = SqlBuilder::new(sql!("SELECT id FROM ci_deployments WHERE"));
    query.push(condition).push(sql!("LIMIT $1", PER_STEP));
    let ids: Vec<i64> = db.fetch_all(query.build()).await?;
    if !ids.is_empty() {
        let deletes = [
            "DELETE FROM ci_deployment_statuses WHERE deployment_id",
            "DELETE FROM ci_deployments WHERE id",
        ];
        let deletes = deletes.map(|delete| SqlBuilder::new(sql!(delete)).push_in("", &ids).build());
        db.execute(Vec::from(deletes)).await?;
    }
    Ok(Progress::more_if(ids.len() == PER_STEP))
}

pub(crate) async fn remove_of_run(db: Db, event: RunDeleted) -> Result<Progress, JobError> {
    Ok(remove(&db, sql!("run_id = $1", event.run)).await?)
}

#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Db);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        Ok(remove(&self.0, sql!("repository_id = $1", repository.key)).await?)
    }
}

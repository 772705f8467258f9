//! Reads deployments and statuses.

use ci_engine::{Error, Result};
use domain::permissions::{JobPermission, authorize_with_job_permission};
use domain::{Access, Action, DbError, Page, Repository, Slice, Unit, Viewer};
use platform_db::{SqlBuilder, Statement, sql};
use serde::Deserialize;

use crate::model::COLUMNS;
use crate::{Deployment, DeploymentStatus, Deployments};

const SELECT_STATUSES: &str = "SELECT id, deployment_id, state, description, environment, environment_url, \
    log_url, creator_id, created FROM ci_deployment_statuses s";

/// The deployments to list. The default is all.
#[derive(Debug, Default, Deserialize)]
pub struct Filter {
    /// The full id of their commit.
    pub sha: Option<String>,
    /// Their ref, as their creator wrote it.
    pub r#ref: Option<String>,
    /// Their task.
    pub task: Option<String>,
    /// Their environment, in any letter case.
    pub environment: Option<String>,
}

pub(crate) fn select(condition: Statement) -> SqlBuilder {
    let select = format!(
        "SELECT {COLUMNS}, state, status_count FROM ci_deployments WHERE is_deleted = 0 AND"
    );
    let mut query = SqlBuilder::new(sql!(select));
    query.push(condition);
    query
}

/// Selects a repository's deployments. Those of jobs are only for viewers who may read runs.
fn visible(viewer: &Viewer, repository: &Repository) -> SqlBuilder {
    let mut query = select(sql!("repository_id = $1", repository.key));
    let permission = JobPermission::Deployments;
    let access =
        authorize_with_job_permission(viewer, Action::Read, Unit::Actions, permission, repository);
    if access != Access::Granted {
        query.push(sql!("AND run_id + 0 IS NULL"));
    }
    query
}

impl Deployments {
    /// Lists a repository's deployments, the newest first.
    #[boxed::future]
    pub async fn list(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        filter: Filter,
        slice: Slice,
    ) -> Result<Page<Deployment>, DbError> {
        let mut query = visible(viewer, repository);
        for (column, value) in [
            ("sha", filter.sha.map(|it| it.to_lowercase())),
            ("ref_name", filter.r#ref),
            ("task", filter.task),
            (
                "environment_key",
                filter.environment.map(|it| it.to_lowercase()),
            ),
        ] {
            // No stored name has a control character, and the databases refuse NUL.
            if let Some(value) = value {
                query.push(sql!(
                    format!("AND {column} = $1"),
                    value.replace('\0', "\n")
                ));
            }
        }
        query.push(sql!("ORDER BY created DESC, id DESC"));
        self.db.fetch_page(query.build(), slice).await
    }

    /// Returns a deployment of a repository.
    #[boxed::future]
    pub async fn get(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id: i64,
    ) -> Result<Deployment> {
        let query = visible(viewer, repository)
            .push(sql!("AND id = $1", id))
            .build();
        self.db
            .fetch_optional(query)
            .await?
            .ok_or(Error::NotFound("deployment"))
    }

    /// Finds a deployment of any repository.
    #[boxed::future]
    pub async fn find(&self, id: i64) -> Result<Option<Deployment>, DbError> {
        self.db
            .fetch_optional(select(sql!("id = $1", id)).build())
            .await
    }

    /// Lists the statuses of a deployment, the newest first.
    #[boxed::future]
    pub async fn statuses(
        &self,
        deployment: &Deployment,
        slice: Slice,
    ) -> Result<Page<DeploymentStatus>, DbError> {
        let query = format!("{SELECT_STATUSES} WHERE deployment_id = $1 ORDER BY number DESC");
        self.db.fetch_page(sql!(query, deployment.id), slice).await
    }

    /// Returns the newest status of each deployment of a page that has one.
    #[boxed::future]
    pub async fn latest_statuses(
        &self,
        deployments: &[Deployment],
    ) -> Result<Vec<DeploymentStatus>, DbError> {
        let select = format!(
            "{SELECT_STATUSES} WHERE number = \
             (SELECT max(l.number) FROM ci_deployment_statuses l WHERE l.deployment_id = s.deployment_id)"
        );
        let select = SqlBuilder::new(sql!(select))
            .push_in("AND deployment_id", deployments.iter().map(|it| it.id))
            .build();
        self.db.fetch_all(select).await
    }

    /// Finds a status of a deployment.
    #[boxed::future]
    pub async fn find_status(
        &self,
        deployment: &Deployment,
        id: i64,
    ) -> Result<Option<DeploymentStatus>, DbError> {
        let query = format!("{SELECT_STATUSES} WHERE deployment_id = $1 AND id = $2");
        self.db.fetch_optional(sql!(query, deployment.id, id)).await
    }
}

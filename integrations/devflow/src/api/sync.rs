//! `devflow/sync` and `devflow/status`.

use axum::{Extension, Json};
use domain::audit::Event;
use domain::permissions::{AccessLevel, Reason};
use domain::{Repository, Unit, Viewer};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::permission::{Administer, Read, Repo};
use frontend_core::time::rfc3339;
use git_id::RefName;
use git_store::View;
use http::StatusCode;
use platform_db::{Batch, sql};
use platform_jobs::Job;
use runtime::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Platform;
use crate::analytics::SendDay;
use crate::client::Service;
use crate::deploy::file::Target;
use crate::deploy::plan::Plan;
use crate::error::{Error, Result};
use crate::hub::knowledge::SendFindings;
use crate::hub::tasks::SendTasks;
use crate::outbox::QueueStatus;

/// The extent of a sync.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DevFlowSyncOption {
    /// The services; by default all that are on.
    #[serde(default)]
    services: Vec<Service>,
}

/// A fault in `.devflow/deploy.yml`.
#[derive(Serialize, ToSchema)]
pub(super) struct DeploymentFileError {
    /// From 1; 0 for the whole file.
    line: u32,
    column: u32,
    message: String,
}

/// The state of a repository's integration with the DevFlow platform.
#[derive(Serialize, ToSchema)]
pub(super) struct DevFlowStatus {
    hub: QueueStatus,
    runtime: QueueStatus,
    analytics: QueueStatus,
    /// When a sync was last requested.
    last_sync_at: Option<String>,
    /// The targets in the default branch's `.devflow/deploy.yml`.
    targets: Vec<Target>,
    /// The faults of that file. While there is one, nothing is deployed.
    errors: Vec<DeploymentFileError>,
    /// The branches of targets that do not exist, as after a typing error.
    missing_branches: Vec<String>,
    /// The environments for which Runtime has stored values.
    environments: Vec<String>,
}

/// Send a repository's present state to Hub, Runtime and Analytics
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/devflow/sync",
    operation_id = "repoSyncDevFlow",
    tag = "repository",
    request_body = DevFlowSyncOption,
    responses((status = 202, body = DevFlowStatus), (status = 409, description = "The service is off")),
)]
pub(super) async fn sync(
    Extension(platform): Extension<Platform>,
    repo: Repo<Administer>,
    Body(option): Body<DevFlowSyncOption>,
) -> Result<(StatusCode, Json<DevFlowStatus>), ApiError> {
    platform.sync(&repo, option.services).await?;
    Ok((StatusCode::ACCEPTED, Json(platform.status(&repo).await?)))
}

/// Get the state of a repository's deliveries and its deployment file
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/devflow/status",
    operation_id = "repoGetDevFlowStatus",
    tag = "repository",
    responses((status = 200, body = DevFlowStatus)),
)]
pub(super) async fn status(
    Extension(platform): Extension<Platform>,
    Extension(viewer): Extension<Viewer>,
    repo: Repo<Read>,
) -> Result<Json<DevFlowStatus>, ApiError> {
    // The services' messages are not for every reader. `Repo<Write>` would refuse a token that only reads.
    let level = domain::permissions::privileged_user(&viewer)
        .map(|user| repo.rights_of(user).level_on(Unit::Code));
    if level < Some(AccessLevel::Write) {
        return Err(ApiError::forbidden(Reason::NotPermitted));
    }
    Ok(Json(platform.status(&repo).await?))
}

impl Platform {
    async fn sync(&self, repo: &Repository, mut services: Vec<Service>) -> Result<()> {
        let (db, repository) = (&self.db, repo.key);
        if services.is_empty() {
            services = self.services.enabled();
        }
        if services.is_empty() {
            return Err(Error::Conflict(
                "Hub, Runtime and Analytics are off: the server's [platform] settings have no url"
                    .to_owned(),
            ));
        }
        let mut batch = Batch::from(sql!(
            "INSERT INTO devflow_repositories (id, repository_id, synced) VALUES ($1, $1, $2) \
             ON CONFLICT (id) DO UPDATE SET synced = $2",
            repository,
            db.now()
        ));
        batch.push(Event::for_repository("devflow.sync", repo).statement(db));
        for service in Service::ALL.into_iter().filter(|it| services.contains(it)) {
            self.services.require(service)?;
            self.retry_queue(&mut batch, repository, service)?;
            match service {
                Service::Hub => {
                    batch.push(sql!(
                        "DELETE FROM devflow_findings WHERE repository_id = $1",
                        repository
                    ));
                    SendFindings { repository }.enqueue(db, &mut batch)?;
                    SendTasks {
                        repository,
                        after: 0,
                    }
                    .enqueue(db, &mut batch)?;
                }
                Service::Runtime => {
                    batch.push(sql!(
                        "UPDATE devflow_repositories SET targets = '' WHERE id = $1",
                        repository
                    ));
                    Plan { repository }.enqueue(db, &mut batch)?;
                }
                Service::Analytics => {
                    SendDay::today(repository, db.now()).enqueue(db, &mut batch)?
                }
            }
        }
        db.execute(batch).await?;
        Ok(())
    }

    async fn status(&self, repo: &Repository) -> Result<DevFlowStatus> {
        let view = Box::pin(View::open(&self.state.git, repo)).await?;
        let (targets, faults) = match crate::deploy::read(&view).await? {
            Ok(targets) => (targets, Vec::new()),
            Err(faults) => (Vec::new(), faults),
        };
        let exists = |branch: &String| {
            RefName::branch(branch).is_ok_and(|name| view.refs().get(&name).is_some())
        };
        let branches = targets.iter().filter_map(|it| it.branch.clone());
        let missing_branches = Vec::from_iter(branches.filter(|it| !exists(it)));
        let describe = |fault: ci_workflow::Error| DeploymentFileError {
            line: fault.position.line,
            column: fault.position.column,
            message: fault.message,
        };
        let synced = "SELECT synced FROM devflow_repositories WHERE id = $1 AND synced IS NOT NULL";
        let synced: Option<Timestamp> = self.db.fetch_optional(sql!(synced, repo.key)).await?;
        let environments = "SELECT name FROM devflow_environments \
                            WHERE repository_id = $1 AND owner_id = $2 ORDER BY name";
        Ok(DevFlowStatus {
            hub: self.queue_status(repo.key, Service::Hub).await?,
            runtime: self.queue_status(repo.key, Service::Runtime).await?,
            analytics: self.queue_status(repo.key, Service::Analytics).await?,
            last_sync_at: synced.map(rfc3339),
            targets,
            missing_branches,
            errors: faults.into_iter().map(describe).collect(),
            environments: self
                .db
                .fetch_all(sql!(environments, repo.key, repo.owner.id))
                .await?,
        })
    }
}

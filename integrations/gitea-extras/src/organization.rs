//! Deleting all repositories of an organisation.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use domain::audit::Actor;
use domain::repositories::{DeleteRepositoryError, Filter};
use domain::tokens::{Level, TokenPermission};
use domain::{AccountId, RepositoryKey, Slice, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::lookup::permitted;
use frontend_core::permission::{Org, Owners};
use http::StatusCode;
use platform_db::Batch;
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};

use crate::limits::REPOSITORIES_PER_JOB;

/// Deletes those of some repositories that the organisation still owns. The other fields are the
/// actor of the audit events.
#[derive(Serialize, Deserialize)]
pub(crate) struct DeleteRepositories {
    organization: AccountId,
    repositories: Vec<RepositoryKey>,
    account: Option<AccountId>,
    name: String,
    sudo_by: String,
    address: Option<IpAddr>,
}

impl Job for DeleteRepositories {
    const NAME: &'static str = "organization.delete_repositories";
}

pub(crate) async fn delete_some(
    state: Arc<AppState>,
    job: DeleteRepositories,
) -> Result<Progress, JobError> {
    let actor = Actor {
        account: job.account,
        name: job.name,
        sudo_by: job.sudo_by,
        address: job.address,
    };
    let (repositories, window) = (&state.forge.repositories, state.config.undelete_window());
    for key in job.repositories {
        let found = repositories.by_key(key).await?;
        let Some(repository) = found.filter(|it| it.owner.id == job.organization) else {
            continue;
        };
        match actor
            .clone()
            .scope(repositories.remove_by_policy(&repository, window))
            .await
        {
            Ok(_) | Err(DeleteRepositoryError::NotFound) => {}
            Err(DeleteRepositoryError::Refused(reason)) => {
                let repository = repository.full_name();
                tracing::warn!(%repository, %reason, "the deletion policy keeps a repository");
            }
            Err(DeleteRepositoryError::Db(error)) => return Err(error.into()),
        }
    }
    Ok(Progress::Done)
}

/// Lists an owner's repositories, and fails unless the viewer may delete each.
async fn deletable(
    state: &AppState,
    viewer: &Viewer,
    owner: AccountId,
) -> Result<Vec<RepositoryKey>, ApiError> {
    let filter = Filter {
        owner: Some(owner),
        ..Filter::default()
    };
    let mut keys = Vec::new();
    loop {
        let (limit, offset) = (REPOSITORIES_PER_JOB, keys.len() as u64);
        let repositories = &state.forge.repositories;
        let page = repositories
            .list(viewer, &filter, Slice { limit, offset })
            .await?;
        for repository in &page.items {
            ApiError::require(repository.authorize_deletion(viewer))?;
            keys.push(repository.key);
        }
        if page.items.len() < limit as usize {
            return Ok(keys);
        }
    }
}

/// Deletes all repositories of an organization, in the background.
///
/// Each can be restored until the undelete window ends. Those that a policy protects are kept.
#[utoipa::path(
    delete,
    path = "/orgs/{org}/repos",
    tag = "organization",
    operation_id = "orgDeleteRepos",
    responses((status = 202), (status = 204, description = "There is none")),
)]
pub(crate) async fn delete_repositories(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    org: Org<Owners>,
) -> Result<StatusCode, ApiError> {
    permitted(&viewer, Level::Write, TokenPermission::Deletion)?;
    let keys = deletable(&state, &viewer, org.owner.id).await?;
    for repositories in keys.chunks(REPOSITORIES_PER_JOB as usize) {
        let (actor, mut batch) = (Actor::current(), Batch::new());
        let job = DeleteRepositories {
            organization: org.owner.id,
            repositories: repositories.to_vec(),
            account: actor.account,
            name: actor.name,
            sudo_by: actor.sudo_by,
            address: actor.address,
        };
        job.enqueue(&state.forge.db, &mut batch)?;
        state.forge.db.execute(batch).await?;
    }
    Ok(match keys.is_empty() {
        true => StatusCode::NO_CONTENT,
        false => StatusCode::ACCEPTED,
    })
}

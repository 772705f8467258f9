//! The models of a deployment and its statuses.

use ci_deployments::State;
use domain::Repository;
use github_core::models::SimpleUser;
use github_core::{Context, NodeId, Result, Time};
use serde::Serialize;
use serde_json::Value;

use crate::Users;

/// A deployment.
#[derive(Clone, Debug, Serialize)]
pub struct Deployment {
    id: i64,
    node_id: NodeId,
    sha: String,
    r#ref: String,
    task: String,
    payload: Value,
    original_environment: String,
    environment: String,
    description: Option<String>,
    creator: SimpleUser,
    transient_environment: bool,
    production_environment: bool,
    created_at: Time,
    updated_at: Time,
    url: String,
    statuses_url: String,
    repository_url: String,
}

/// A status of a deployment.
#[derive(Clone, Debug, Serialize)]
pub struct DeploymentStatus {
    id: i64,
    node_id: NodeId,
    state: State,
    creator: SimpleUser,
    description: String,
    environment: String,
    environment_url: String,
    target_url: String,
    log_url: String,
    created_at: Time,
    updated_at: Time,
    url: String,
    deployment_url: String,
    repository_url: String,
}

impl Deployment {
    /// Returns one model for each row.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        rows: Vec<ci_deployments::Deployment>,
    ) -> Result<Vec<Self>> {
        let creators = Vec::from_iter(rows.iter().filter_map(|it| it.creator_id));
        let (users, api) = (Users::load(cx, creators).await?, cx.urls.repo_api(repo, ""));
        let models = rows.into_iter().map(|it| Self {
            id: it.id,
            node_id: NodeId::Deployment(repo.key, it.id),
            sha: it.sha,
            r#ref: it.ref_name,
            task: it.task,
            payload: it.payload.0,
            original_environment: it.original_environment,
            environment: it.environment,
            description: Some(it.description).filter(|text| !text.is_empty()),
            creator: users.get(it.creator_id),
            transient_environment: it.is_transient,
            production_environment: it.is_production,
            created_at: it.created.into(),
            updated_at: it.updated.into(),
            url: format!("{api}/deployments/{}", it.id),
            statuses_url: format!("{api}/deployments/{}/statuses", it.id),
            repository_url: api.clone(),
        });
        Ok(models.collect())
    }
}

impl DeploymentStatus {
    /// Returns one model for each row.
    #[boxed::future]
    pub async fn load(
        cx: &Context,
        repo: &Repository,
        rows: Vec<ci_deployments::DeploymentStatus>,
    ) -> Result<Vec<Self>> {
        let creators = Vec::from_iter(rows.iter().filter_map(|it| it.creator_id));
        let (users, api) = (Users::load(cx, creators).await?, cx.urls.repo_api(repo, ""));
        let models = rows.into_iter().map(|it| Self {
            id: it.id,
            node_id: NodeId::DeploymentStatus(repo.key, it.id),
            state: it.state,
            creator: users.get(it.creator_id),
            description: it.description,
            environment: it.environment,
            environment_url: it.environment_url,
            target_url: it.log_url.clone(),
            log_url: it.log_url,
            created_at: it.created.into(),
            updated_at: it.created.into(),
            url: format!("{api}/deployments/{}/statuses/{}", it.deployment_id, it.id),
            deployment_url: format!("{api}/deployments/{}", it.deployment_id),
            repository_url: api.clone(),
        });
        Ok(models.collect())
    }
}

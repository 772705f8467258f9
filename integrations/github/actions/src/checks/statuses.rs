//! Commit statuses, without those that mirror check runs and CI.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use domain::permissions::{JobPermission, authorize_with_job_permission};
use domain::statuses::{HistoryFilter, NewStatus, Status, StatusState};
use domain::{Repository, Unit};
use frontend_core::AppState;
use frontend_core::permission::{AnyUnit, Read, Repo, path_parameters};
use git_id::ObjectId;
use github_core::models::{self, SimpleUser, avatar_url, non_empty};
use github_core::{Body, Context, Error, NodeId, Paging, Result, Time, created};
use http::StatusCode;
use http::request::Parts;
use serde::{Deserialize, Serialize};

use super::context::{action_of, find_commit};

#[derive(Deserialize)]
pub(super) struct StatusInput {
    state: StatusState,
    #[serde(default)]
    context: String,
    #[serde(default)]
    description: String,
    #[serde(default)]
    target_url: String,
}

#[derive(Serialize)]
struct StatusModel {
    url: String,
    avatar_url: Option<String>,
    id: i64,
    node_id: NodeId,
    state: StatusState,
    description: Option<String>,
    target_url: Option<String>,
    context: String,
    created_at: Time,
    updated_at: Time,
    creator: Option<SimpleUser>,
}

#[derive(Serialize)]
struct CombinedStatus {
    state: StatusState,
    statuses: Vec<StatusModel>,
    sha: String,
    total_count: u64,
    repository: models::Repository,
    commit_url: String,
    url: String,
}

/// The commit in a path, whose statuses the viewer may read, and set unless the method only reads.
pub(super) struct Target {
    cx: Context,
    repo: Repository,
    commit: ObjectId,
}

impl FromRequestParts<Arc<AppState>> for Target {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, state: &Arc<AppState>) -> Result<Self> {
        let Ok(cx) = Context::from_request_parts(parts, state).await;
        let repo = Repo::<Read, AnyUnit>::from_request_parts(parts, state)
            .await?
            .into_inner();
        let (action, permission) = (action_of(parts), JobPermission::Statuses);
        Error::require(authorize_with_job_permission(
            &cx.viewer,
            action,
            Unit::Code,
            permission,
            &repo,
        ))?;
        let (_, _, revision): (String, String, String) = path_parameters(parts).await?;
        let commit = find_commit(&cx, &repo, &revision).await;
        let commit = commit.map_err(|error| match error.status() {
            StatusCode::UNPROCESSABLE_ENTITY if parts.method.is_safe() => Error::not_found(),
            _ => error,
        })?;
        Ok(Self { cx, repo, commit })
    }
}

/// Returns the nearest state that GitHub has.
fn github_state(state: StatusState) -> StatusState {
    if state.has_passed() {
        StatusState::Success
    } else {
        state
    }
}

impl Target {
    async fn models(&self, statuses: Vec<Status>) -> Result<Vec<StatusModel>> {
        let (urls, ids) = (
            &self.cx.urls,
            Vec::from_iter(statuses.iter().filter_map(|it| it.creator_id)),
        );
        let creators = ci_runs::load_accounts(&self.cx.state.forge.db, ids).await?;
        let models = statuses.into_iter().map(|status| {
            let creator = status.creator_id.and_then(|id| creators.get(&id));
            StatusModel {
                url: urls.repo_api(&self.repo, format_args!("/statuses/{}", self.commit)),
                avatar_url: creator.map(|it| avatar_url(it, urls)),
                id: status.id.0,
                node_id: NodeId::Status(self.repo.key, status.id.0),
                state: github_state(status.state),
                description: non_empty(&status.description),
                target_url: non_empty(&status.target_url),
                context: status.context,
                created_at: status.created.into(),
                updated_at: status.created.into(),
                creator: creator.map(|it| SimpleUser::new(it, urls)),
            }
        });
        Ok(models.collect())
    }
}

pub(super) async fn create(target: Target, Body(input): Body<StatusInput>) -> Result {
    if github_state(input.state) != input.state {
        let message = "state must be error, failure, pending or success";
        return Err(Error::invalid("Status", "state", message));
    }
    let new = NewStatus {
        context: &input.context,
        state: input.state,
        description: &input.description,
        target_url: &input.target_url,
        creator: target.cx.viewer.account(),
    };
    let statuses = &target.cx.state.forge.statuses;
    let status = statuses.set(target.repo.key, &target.commit, new).await?;
    Ok(created(&target.models(vec![status]).await?.first()))
}

pub(super) async fn list(target: Target, paging: Paging) -> Result {
    let filter = HistoryFilter {
        excludes_checks: true,
        ..HistoryFilter::default()
    };
    let statuses = &target.cx.state.forge.statuses;
    let page = statuses
        .history(target.repo.key, &target.commit, filter, paging.slice())
        .await?;
    Ok(paging.respond(&target.models(page.items).await?, page.total))
}

pub(super) async fn combined(target: Target, paging: Paging) -> Result {
    let Target { cx, repo, commit } = &target;
    let mut latest = cx.state.forge.statuses.latest(repo.key, commit).await?;
    latest.retain(|status| !status.is_check());
    let state = StatusState::combine(latest.iter().map(|status| status.state));
    let (shown, total_count) = paging.cut(latest);
    let commit_url = cx.urls.repo_api(repo, format!("/commits/{commit}"));
    let combined = CombinedStatus {
        state: state.unwrap_or(StatusState::Pending),
        statuses: target.models(shown).await?,
        sha: commit.to_string(),
        total_count,
        repository: models::Repository::load(cx, repo).await?,
        url: format!("{commit_url}/status"),
        commit_url,
    };
    Ok(paging.respond(&combined, total_count))
}

//! REST routes of the policies.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routes;
use frontend_core::routing::ApiRouter;
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

use super::Holder;
use super::policy::{Policy, StoredPolicy};

type Reply = Result<Json<RepositoryPolicyStatus>, ApiError>;

pub(super) fn routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(user_get, user_put))
        .routes(routes!(org_get, org_put))
}

/// A policy and its effects in the next 30 days.
#[derive(Serialize, ToSchema)]
struct RepositoryPolicyStatus {
    policy: Policy,
    upcoming: Vec<RepositoryPolicyChange>,
    /// Whether `upcoming` may lack repositories.
    truncated: bool,
}

/// A change that happens unless there is activity first.
#[derive(Serialize, ToSchema)]
struct RepositoryPolicyChange {
    repository: String,
    /// `archive` or `delete`.
    action: &'static str,
    due_at: String,
}

async fn respond(state: &AppState, Holder(holder): Holder) -> Reply {
    let (db, owner) = (&state.forge.db, holder.owner.id);
    let stored = StoredPolicy::read(db, owner).await?;
    let (changes, truncated) = stored.preview(&state.forge, owner).await?;
    let upcoming = changes.into_iter().map(|it| RepositoryPolicyChange {
        repository: it.name,
        action: if it.is_deletion { "delete" } else { "archive" },
        due_at: rfc3339(it.due),
    });
    Ok(Json(RepositoryPolicyStatus {
        policy: stored.policy,
        upcoming: upcoming.collect(),
        truncated,
    }))
}

async fn replace(state: &AppState, holder: Holder, policy: Policy) -> Reply {
    if let Some((field, problem)) = policy.fault() {
        return Err(ApiError::invalid(format!(
            "invalid field `{field}`: {problem}"
        )));
    }
    policy.save(&state.forge.db, &holder.0.owner).await?;
    respond(state, holder).await
}

/// Gets the authenticated user's policy for archiving and deleting repositories.
#[utoipa::path(get, path = "/user/repository-policy", tag = "user", operation_id = "userGetRepositoryPolicy",
    responses((status = 200, body = RepositoryPolicyStatus)))]
async fn user_get(State(state): State<Arc<AppState>>, holder: Holder) -> Reply {
    respond(&state, holder).await
}

/// Replaces the authenticated user's policy for archiving and deleting repositories.
#[utoipa::path(put, path = "/user/repository-policy", tag = "user", operation_id = "userSetRepositoryPolicy",
    request_body = Policy, responses((status = 200, body = RepositoryPolicyStatus)))]
async fn user_put(
    State(state): State<Arc<AppState>>,
    holder: Holder,
    Body(policy): Body<Policy>,
) -> Reply {
    replace(&state, holder, policy).await
}

/// Gets an organisation's policy for archiving and deleting repositories.
#[utoipa::path(get, path = "/orgs/{org}/repository-policy", tag = "organization", operation_id = "orgGetRepositoryPolicy",
    responses((status = 200, body = RepositoryPolicyStatus)))]
async fn org_get(State(state): State<Arc<AppState>>, holder: Holder) -> Reply {
    respond(&state, holder).await
}

/// Replaces an organisation's policy for archiving and deleting repositories.
#[utoipa::path(put, path = "/orgs/{org}/repository-policy", tag = "organization", operation_id = "orgSetRepositoryPolicy",
    request_body = Policy, responses((status = 200, body = RepositoryPolicyStatus)))]
async fn org_put(
    State(state): State<Arc<AppState>>,
    holder: Holder,
    Body(policy): Body<Policy>,
) -> Reply {
    replace(&state, holder, policy).await
}

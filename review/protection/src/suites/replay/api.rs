//! The REST routes of replays. Neither Gitea nor GitHub has them.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use domain::permissions::authorize_unit;
use domain::{Action, Unit};
use frontend_core::api::ApiError;
use frontend_core::api::json::Body;
use frontend_core::routing::ApiRouter;
use frontend_core::{AppState, routes};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::Replay;
use crate::edit::Editor;
use crate::{Enforcement, RuleId};

pub(crate) fn api_routes() -> ApiRouter {
    ApiRouter::new()
        .routes(routes!(of_repository))
        .routes(routes!(of_organization))
        .routes(routes!(of_site))
}

/// A ruleset in the form of GitHub's API.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
struct ReplayRulesetOption {
    /// A saved ruleset, from which the absent fields are taken.
    id: Option<i64>,
    name: Option<String>,
    /// `branch`, `tag` or `push`.
    target: Option<String>,
    #[schema(value_type = Option<Vec<Object>>)]
    bypass_actors: Option<Value>,
    #[schema(value_type = Option<Object>)]
    conditions: Option<Value>,
    #[schema(value_type = Option<Vec<Object>>)]
    rules: Option<Value>,
}

#[boxed::future]
async fn replay(
    state: &AppState,
    editor: &Editor,
    mut options: ReplayRulesetOption,
) -> Result<Json<Replay>, ApiError> {
    if let Some(repository) = editor.scope.repository() {
        ApiError::require(authorize_unit(
            &editor.viewer,
            Action::Read,
            Some(Unit::Code),
            Some(repository),
        ))?;
    }
    if options.id.is_none() && options.name.is_none() {
        options.name = Some("Draft".to_owned());
    }
    let mut document = json!(options);
    document["enforcement"] = json!(Enforcement::Active);
    let draft = editor
        .draft_ruleset(options.id.map(RuleId), &document)
        .await?;
    Ok(Json(editor.replay(state, draft).await?))
}

/// Tries a ruleset on the last pushes to a repository, without saving it.
#[utoipa::path(
    post,
    path = "/repos/{owner}/{repo}/rulesets/replay",
    tag = "repository",
    operation_id = "repoReplayRuleset",
    request_body = ReplayRulesetOption,
    responses((status = 200, body = Replay)),
)]
async fn of_repository(
    State(state): State<Arc<AppState>>,
    editor: Editor,
    Body(options): Body<ReplayRulesetOption>,
) -> Result<Json<Replay>, ApiError> {
    replay(&state, &editor, options).await
}

/// Tries a ruleset on the last pushes to the organisation's repositories that it selects, without saving it.
#[utoipa::path(
    post,
    path = "/orgs/{org}/rulesets/replay",
    tag = "organization",
    operation_id = "orgReplayRuleset",
    request_body = ReplayRulesetOption,
    responses((status = 200, body = Replay)),
)]
async fn of_organization(
    State(state): State<Arc<AppState>>,
    editor: Editor,
    Body(options): Body<ReplayRulesetOption>,
) -> Result<Json<Replay>, ApiError> {
    replay(&state, &editor, options).await
}

/// Tries a ruleset on the last pushes to the site's repositories that it selects, without saving it.
#[utoipa::path(
    post,
    path = "/admin/rulesets/replay",
    tag = "admin",
    operation_id = "adminReplayRuleset",
    request_body = ReplayRulesetOption,
    responses((status = 200, body = Replay)),
)]
async fn of_site(
    State(state): State<Arc<AppState>>,
    editor: Editor,
    Body(options): Body<ReplayRulesetOption>,
) -> Result<Json<Replay>, ApiError> {
    replay(&state, &editor, options).await
}

//! The REST routes, mounted once for each scope.

use axum::extract::Path;
use axum::response::Response;
use axum::{Extension, Json};
use domain::automations::{Automation, Filter, Pause};
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query};
use frontend_core::request::BaseUrl;
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use frontend_core::time::rfc3339;
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{Context, ScopeKind};

pub(crate) fn routes() -> ApiRouter {
    let mut all = ApiRouter::new();
    for (kind, path, prefix, tag) in [
        (
            ScopeKind::Repository,
            "/repos/{owner}/{repo}",
            "repo",
            "repository",
        ),
        (
            ScopeKind::Organization,
            "/orgs/{org}",
            "org",
            "organization",
        ),
        (ScopeKind::User, "/user", "user", "user"),
        (ScopeKind::Site, "/admin", "admin", "admin"),
    ] {
        let router = ApiRouter::new()
            .routes(routes!(list))
            .routes(routes!(take_over))
            .routes(routes!(take_over_all))
            .routes(routes!(resume))
            .routes(routes!(resume_all));
        all = all.nest(path, router.in_scope(prefix, tag).layer(extension(kind)));
    }
    all
}

/// Something that a user set up and that works unattended.
#[derive(Serialize, ToSchema)]
#[schema(as = Automation)]
struct AutomationModel {
    /// The id of the webhook, key, rule, workflow or runner itself.
    id: i64,
    /// `webhook`, `push_mirror`, `pull_mirror`, `deploy_key`, `package_replication`, `schedule`,
    /// `runner`, `runner_token`, `service_token`, `audit_stream` or `site_task`.
    kind: &'static str,
    /// Its destination or title.
    name: String,
    /// The user or organisation that has it; null for the site.
    owner: Option<String>,
    /// The `owner/name` of its repository.
    repository: Option<String>,
    /// The user who set it up; null if unknown.
    creator: Option<String>,
    /// The user on whose access it depends; null if unknown.
    responsible: Option<String>,
    /// Whether it gives content to somebody outside the site. A transfer then pauses it, unless the
    /// responsible user is the new owner or one of its owners.
    sends_content: bool,
    paused: bool,
    /// Whether it is a service token whose issuer has left. It works until an owner rotates it.
    needs_rotation: bool,
    /// `owner_disabled`, `user_deleted`, `user_disabled`, `transferred`, `access_lost`, `user_unknown` or
    /// `restored`.
    paused_reason: Option<&'static str>,
    /// That reason in words.
    paused_message: Option<String>,
    /// The page on which it is edited.
    html_url: Option<String>,
    created_at: String,
}

impl AutomationModel {
    fn new(context: &Context, base: &BaseUrl, automation: Automation) -> Self {
        let (kind, pause) = (automation.kind, automation.pause);
        let page = context.page_of(&automation);
        Self {
            id: automation.id,
            kind: kind.as_str(),
            name: automation.name,
            owner: automation.owner,
            repository: automation.repository,
            creator: automation.creator,
            responsible: automation.responsible,
            sends_content: kind.sends_content(),
            paused: pause.is_some(),
            needs_rotation: automation.needs_rotation,
            paused_reason: pause.map(Pause::as_str),
            paused_message: pause.map(|pause| pause.refusal(kind.noun())),
            html_url: page.map(|path| format!("{}{path}", base.as_str())),
            created_at: rfc3339(automation.created),
        }
    }
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct ListQuery {
    /// Only those that depend on this user, and so pause when the user is removed or disabled.
    responsible: Option<String>,
    /// Only paused or only working ones.
    paused: Option<bool>,
}

/// Lists webhooks, mirrors, deploy keys and other automations, with who is responsible for each.
#[utoipa::path(
    get,
    path = "/automations",
    operation_id = "ListAutomations",
    params(ListQuery, PageQuery),
    responses((status = 200, body = [AutomationModel])),
)]
async fn list(
    context: Context,
    Extension(base): Extension<BaseUrl>,
    Query(query): Query<ListQuery>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let filter = Filter {
        responsible: query.responsible.as_deref(),
        is_paused: query.paused,
    };
    let automations = &context.state.forge.automations;
    let page = automations
        .list(context.place(), filter, paging.slice())
        .await?;
    let items = Vec::from_iter(
        page.items
            .into_iter()
            .map(|it| AutomationModel::new(&context, &base, it)),
    );
    Ok(paging.respond(&items, page.total))
}

#[derive(Deserialize)]
struct IdPath {
    id: String,
}

/// Makes the caller responsible for an automation, which resumes it.
#[utoipa::path(
    post,
    path = "/automations/{id}/takeover",
    operation_id = "TakeOverAutomation",
    params(("id" = i64, Path, description = "The automation's id")),
    responses(
        (status = 200, body = AutomationModel),
        (status = 409, description = "It would stay paused"),
    ),
)]
async fn take_over(
    context: Context,
    Extension(base): Extension<BaseUrl>,
    Path(path): Path<IdPath>,
) -> Result<Json<AutomationModel>, ApiError> {
    let id = path.id.parse().ok().ok_or_else(ApiError::not_found)?;
    let taken = context.take_over(id).await?;
    Ok(Json(AutomationModel::new(&context, &base, taken)))
}

#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
struct TakeOverQuery {
    /// The user who is responsible for them now.
    responsible: String,
}

/// The result of taking over a user's automations.
#[derive(Serialize, ToSchema)]
struct AutomationTakeover {
    taken: u64,
    /// The number that the user still has, including those of disabled owners, which are skipped.
    remaining: u64,
}

/// Makes the caller responsible for up to 500 automations of a user.
#[utoipa::path(
    post,
    path = "/automations/takeover",
    operation_id = "TakeOverAutomations",
    params(TakeOverQuery),
    responses((status = 200, body = AutomationTakeover)),
)]
async fn take_over_all(
    context: Context,
    Query(query): Query<TakeOverQuery>,
) -> Result<Json<AutomationTakeover>, ApiError> {
    let (taken, remaining) = context.take_over_from(&query.responsible).await?;
    Ok(Json(AutomationTakeover { taken, remaining }))
}

/// Resumes an automation that a restore has paused. Its responsible user stays.
#[utoipa::path(
    post,
    path = "/automations/{id}/resume",
    operation_id = "ResumeAutomation",
    params(("id" = i64, Path, description = "The automation's id")),
    responses((status = 204)),
)]
async fn resume(context: Context, Path(path): Path<IdPath>) -> Result<StatusCode, ApiError> {
    let id = path.id.parse().ok().ok_or_else(ApiError::not_found)?;
    context.resume(id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The result of resuming automations.
#[derive(Serialize, ToSchema)]
struct AutomationResumption {
    resumed: u64,
    /// The number that the restore still pauses.
    remaining: u64,
}

/// Resumes up to 500 automations that a restore has paused.
#[utoipa::path(
    post,
    path = "/automations/resume",
    operation_id = "ResumeAutomations",
    responses((status = 200, body = AutomationResumption)),
)]
async fn resume_all(context: Context) -> Result<Json<AutomationResumption>, ApiError> {
    let (resumed, remaining) = context.resume_all().await?;
    Ok(Json(AutomationResumption { resumed, remaining }))
}

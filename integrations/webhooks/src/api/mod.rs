//! REST routes: Gitea's for hooks and GitHub's for deliveries, mounted once for each scope.

mod model;

use axum::Json;
use axum::response::Response;
use frontend_core::api::json::Body;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::api::{ApiError, Query, require_one_of};
use frontend_core::routes;
use frontend_core::routing::{ApiRouter, extension};
use http::StatusCode;

use crate::context::Context;
use crate::hook::{Scope, ScopeKind};
pub(crate) use model::{HookDelivery, HookModel};
use model::{HookOption, HookPath, TestQuery, TypeQuery};

/// Each scope's path, the prefix of its operation ids, and its tag.
const SCOPES: [(ScopeKind, &str, &str, &str); 4] = [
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
    (ScopeKind::Instance, "/admin", "admin", "admin"),
];

pub(crate) fn routes() -> ApiRouter {
    let mut all = ApiRouter::new();
    for (kind, path, prefix, tag) in SCOPES {
        let mut router = ApiRouter::new()
            .routes(routes!(get, edit, delete))
            .routes(routes!(create))
            .routes(routes!(ping))
            .routes(routes!(list_deliveries))
            .routes(routes!(get_delivery))
            .routes(routes!(redeliver));
        router = match kind {
            ScopeKind::Repository => router.routes(routes!(list)).routes(routes!(send_test)),
            ScopeKind::Instance => router.routes(routes!(list_by_type)),
            _ => router.routes(routes!(list)),
        };
        all = all.nest(path, router.in_scope(prefix, tag).layer(extension(kind)));
    }
    all
}

/// Lists webhooks.
#[utoipa::path(
    get,
    path = "/hooks",
    operation_id = "ListHooks",
    params(PageQuery),
    responses((status = 200, body = [HookModel])),
)]
async fn list(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let page = context
        .webhooks
        .list(&context.scope, paging.slice())
        .await?;
    let items = Vec::from_iter(page.items.iter().map(HookModel::new));
    Ok(paging.respond(&items, page.total))
}

/// Lists the webhooks of the whole instance.
#[utoipa::path(
    get,
    path = "/hooks",
    operation_id = "ListHooks",
    params(TypeQuery, PageQuery),
    responses((status = 200, body = [HookModel])),
)]
async fn list_by_type(
    context: Context,
    paging: Paging,
    Query(query): Query<TypeQuery>,
) -> Result<Response, ApiError> {
    let kind = query.kind.as_deref().unwrap_or("system");
    require_one_of("type", kind, &["system", "default", "all"])?;
    match kind.eq_ignore_ascii_case("default") {
        true => Ok(paging.respond(&Vec::<HookModel>::new(), 0)),
        false => list(context, paging).await,
    }
}

/// Creates a webhook.
#[utoipa::path(
    post,
    path = "/hooks",
    operation_id = "CreateHook",
    request_body = HookOption,
    responses((status = 201, body = HookModel)),
)]
async fn create(
    context: Context,
    Body(body): Body<HookOption>,
) -> Result<(StatusCode, Json<HookModel>), ApiError> {
    let (scope, format) = (&context.scope, body.format.clone());
    let edit = body.into_edit(matches!(scope, Scope::Instance))?;
    let hook = context.create(&format, edit);
    Ok((StatusCode::CREATED, Json(HookModel::new(&hook.await?))))
}

/// Gets a webhook.
#[utoipa::path(
    get,
    path = "/hooks/{id}",
    operation_id = "GetHook",
    params(HookPath),
    responses((status = 200, body = HookModel)),
)]
async fn get(context: Context) -> Result<Json<HookModel>, ApiError> {
    Ok(Json(HookModel::new(&context.hook().await?)))
}

/// Edits a webhook.
#[utoipa::path(
    patch,
    path = "/hooks/{id}",
    operation_id = "EditHook",
    params(HookPath),
    request_body = HookOption,
    responses((status = 200, body = HookModel)),
)]
async fn edit(context: Context, Body(body): Body<HookOption>) -> Result<Json<HookModel>, ApiError> {
    let (scope, hook) = (&context.scope, context.hook().await?);
    if !body.format.is_empty() {
        require_one_of("type", &body.format, &[hook.format.as_str()])?;
    }
    let edit = body.into_edit(matches!(scope, Scope::Instance))?;
    let hook = context.webhooks.edit(scope, &context.base, hook, edit);
    Ok(Json(HookModel::new(&hook.await?)))
}

/// Deletes a webhook and its deliveries.
#[utoipa::path(
    delete,
    path = "/hooks/{id}",
    operation_id = "DeleteHook",
    params(HookPath),
    responses((status = 204)),
)]
async fn delete(context: Context) -> Result<StatusCode, ApiError> {
    let hook = context.hook().await?;
    context.webhooks.delete(&context.scope, &hook).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sends a `ping` event to a webhook.
#[utoipa::path(
    post,
    path = "/hooks/{id}/pings",
    operation_id = "PingHook",
    params(HookPath),
    responses((status = 204)),
)]
async fn ping(context: Context) -> Result<StatusCode, ApiError> {
    context.ping(&context.hook().await?).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sends a `push` event with one commit to a webhook.
#[utoipa::path(
    post,
    path = "/hooks/{id}/tests",
    operation_id = "TestHook",
    params(HookPath, TestQuery),
    responses((status = 204)),
)]
async fn send_test(
    context: Context,
    Query(query): Query<TestQuery>,
) -> Result<StatusCode, ApiError> {
    let hook = context.hook().await?;
    context.test(&hook, query.name.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lists a webhook's deliveries, the newest first.
#[utoipa::path(
    get,
    path = "/hooks/{id}/deliveries",
    operation_id = "ListHookDeliveries",
    params(HookPath, PageQuery),
    responses((status = 200, body = [HookDelivery])),
)]
async fn list_deliveries(context: Context, paging: Paging) -> Result<Response, ApiError> {
    let hook = context.hook().await?;
    let page = context.webhooks.deliveries(&hook, paging.slice()).await?;
    let items = Vec::from_iter(page.items.iter().map(|it| HookDelivery::summary(&hook, it)));
    Ok(paging.respond(&items, page.total))
}

/// Gets a delivery with its request and response.
#[utoipa::path(
    get,
    path = "/hooks/{id}/deliveries/{delivery_id}",
    operation_id = "GetHookDelivery",
    params(HookPath, ("delivery_id" = i64, Path, description = "The delivery's id")),
    responses((status = 200, body = HookDelivery)),
)]
async fn get_delivery(context: Context) -> Result<Json<HookDelivery>, ApiError> {
    let (hook, id) = (context.hook().await?, context.delivery_id()?);
    let delivery = context.webhooks.delivery(&hook, id).await?;
    Ok(Json(HookDelivery::whole(&hook, &delivery)))
}

/// Sends a delivery's payload again.
#[utoipa::path(
    post,
    path = "/hooks/{id}/deliveries/{delivery_id}/attempts",
    operation_id = "RedeliverHookDelivery",
    params(HookPath, ("delivery_id" = i64, Path, description = "The delivery's id")),
    responses((status = 202)),
)]
async fn redeliver(context: Context) -> Result<StatusCode, ApiError> {
    let (hook, id) = (context.hook().await?, context.delivery_id()?);
    context.webhooks.replay(&hook, id).await?;
    Ok(StatusCode::ACCEPTED)
}

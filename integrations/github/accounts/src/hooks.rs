//! The webhooks of repositories and organisations, and their deliveries.

use github_core::{Body, Paging, Query, Result, Routes, created, json, no_content, ok};
use http::StatusCode;
use integrations_webhooks::WebhooksModule;
use integrations_webhooks::github::{ConfigInput, DeliveryQuery, HookInput, Hooks};

/// Returns the routes of webhooks.
pub fn hook_routes(webhooks: &WebhooksModule) -> Routes {
    let mut routes = Routes::new().post("/repos/{owner}/{repo}/hooks/{hook_id}/tests", send_test);
    for hooks in [
        "/repos/{owner}/{repo}/hooks",
        "/orgs/{org}/hooks",
        "/admin/hooks",
    ] {
        let hook = |rest: &str| format!("{hooks}/{{hook_id}}{rest}");
        routes = routes
            .get(hooks, list)
            .post(hooks, create)
            .get(&hook(""), show)
            .patch(&hook(""), edit)
            .delete(&hook(""), delete)
            .get(&hook("/config"), show_config)
            .patch(&hook("/config"), edit_config)
            .post(&hook("/pings"), ping)
            .get(&hook("/deliveries"), list_deliveries)
            .get(&hook("/deliveries/{delivery_id}"), show_delivery)
            .post(&hook("/deliveries/{delivery_id}/attempts"), redeliver);
    }
    routes
        .get("/app/hook/config", show_config)
        .patch("/app/hook/config", edit_config)
        .get("/app/hook/deliveries", list_deliveries)
        .get("/app/hook/deliveries/{delivery_id}", show_delivery)
        .post("/app/hook/deliveries/{delivery_id}/attempts", redeliver)
        .with(webhooks.clone())
}

async fn list(hooks: Hooks, paging: Paging) -> Result {
    let page = hooks.list(paging.slice()).await?;
    Ok(paging.respond(&page.items, page.total))
}

async fn create(hooks: Hooks, Body(input): Body<HookInput>) -> Result {
    Ok(created(&hooks.create(input).await?))
}

async fn show(hooks: Hooks) -> Result {
    Ok(ok(&hooks.get().await?))
}

async fn edit(hooks: Hooks, Body(input): Body<HookInput>) -> Result {
    Ok(ok(&hooks.edit(input).await?))
}

async fn delete(hooks: Hooks) -> Result {
    hooks.delete().await?;
    Ok(no_content())
}

async fn show_config(hooks: Hooks) -> Result {
    Ok(ok(&hooks.get().await?.config))
}

async fn edit_config(hooks: Hooks, Body(input): Body<ConfigInput>) -> Result {
    Ok(ok(&hooks.edit(input.into()).await?.config))
}

async fn ping(hooks: Hooks) -> Result {
    hooks.ping().await?;
    Ok(no_content())
}

async fn send_test(hooks: Hooks) -> Result {
    hooks.test().await?;
    Ok(no_content())
}

async fn list_deliveries(
    hooks: Hooks,
    Query(query): Query<DeliveryQuery>,
    paging: Paging,
) -> Result {
    let (page, next) = hooks.deliveries(query, paging.per_page()).await?;
    Ok(paging.respond_cursor(&page, next.as_deref()))
}

async fn show_delivery(hooks: Hooks) -> Result {
    Ok(ok(&hooks.delivery().await?))
}

async fn redeliver(hooks: Hooks) -> Result {
    hooks.redeliver().await?;
    Ok(json(StatusCode::ACCEPTED, &serde_json::Map::new()))
}

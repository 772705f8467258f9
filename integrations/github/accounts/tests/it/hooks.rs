//! The routes of webhooks. The outbound guard refuses their target, so no delivery succeeds.

use frontend_core::Module;
use frontend_orgs::OrgsModule;
use github_testkit::{Client, pluck};
use integrations_webhooks::WebhooksModule;
use platform_outbound::{HttpClient, OutboundConfig};
use platform_testkit::api;
use platform_testkit::pulls::Project;
use review_pulls::Pulls;
use review_reviews::Reviews;
use serde_json::json;
use tracker_core::Tracker;

use super::apps::jwt;
use crate::github_repositories::fixture::Fixture as Table;

async fn start() -> Project {
    Box::pin(github_testkit::project(|state| {
        let reviews = Reviews::new(&Pulls::new(&Tracker::new(state)));
        let client = HttpClient::new(&OutboundConfig::default()).unwrap();
        let webhooks = WebhooksModule::new(&reviews, client);
        let routes = github_accounts::hook_routes(&webhooks);
        let modules: Vec<Box<dyn Module>> = vec![
            Box::new(webhooks),
            Box::new(OrgsModule::new(state)),
            Box::new(github_settings::GithubSettingsModule),
        ];
        (modules, routes)
    }))
    .await
}

#[tokio::test]
async fn an_app_sets_its_hook_and_repeats_a_delivery() {
    let mut site = Table::of(start().await).await;
    let url = format!("http://{}/receiver", site.project.forge.address);
    site.set("$url", url);
    let requests = r#"
alice POST /api/v1/orgs {"username":"acme"} => 201
alice POST /api/v1/orgs/acme/apps {"name":"helper"} => 201; /id as $id
alice POST /api/v1/orgs/acme/apps/helper/keys => 201; /pem as $pem
"#;
    site.run(requests).await;
    site.set("$jwt", jwt(&site, "$id", 600));
    let requests = r#"
!$jwt PATCH /app/hook/config {"url":"$url","content_type":"json"} => 200
!$jwt GET /app/hook/config => 200; /content_type = json
alice GET /app/hook/config => 403
alice PUT /api/v1/orgs/acme/installations/helper {"all_repositories":true} => 200
"#;
    site.run(requests).await;
    site.project.forge.run_jobs().await;
    let requests = "
!$jwt GET /app/hook/deliveries => 200; /0/event = installation; /0/id as $delivery
!$jwt GET /app/hook/deliveries/$delivery => 200; /request/payload/action = created
!$jwt POST /app/hook/deliveries/$delivery/attempts => 202
!$jwt GET /app/hook/deliveries => 200; /*/event has installation installation
";
    site.run(requests).await;
}

#[tokio::test]
async fn only_administrators_manage_the_hooks_of_the_site() {
    let mut site = Table::of(start().await).await;
    site.project.forge.account("admin", true).await;
    let url = format!("http://{}/receiver", site.project.forge.address);
    site.set("$url", url);
    let requests = r#"
admin POST /admin/hooks {"name":"web","config":{"url":"$url"}} => 201; /id as $hook
admin GET /admin/hooks => 200; /*/id = $hook
admin PATCH /admin/hooks/$hook {"events":["organization"]} => 200; /events/0 = organization
admin POST /admin/hooks/$hook/pings => 204
alice GET /admin/hooks => 403
alice DELETE /admin/hooks/$hook => 403
admin DELETE /admin/hooks/$hook => 204
admin GET /admin/hooks/$hook => 404
"#;
    site.run(requests).await;
}

#[tokio::test]
async fn repositories_and_organisations_have_hooks_in_githubs_format() {
    let project = start().await;
    api::send(
        &project.forge,
        "alice",
        "POST /orgs",
        json!({ "username": "acme" }),
        201,
    )
    .await;
    // The project's first push must not reach the new hooks.
    project.forge.run_jobs().await;
    let url = format!("http://{}/receiver", project.forge.address);
    for holder in ["/repos/alice/project", "/orgs/acme"] {
        let alice = Client::new(&project.forge).by("alice").under(holder);
        for refused in [
            json!({}),
            json!({ "config": { "url": url, "insecure_ssl": "1" } }),
            json!({ "config": { "url": url }, "name": "email" }),
            json!({ "config": { "url": url }, "events": ["issue_label"] }),
        ] {
            alice.send("POST ~/hooks", refused, 422).await;
        }
        let new =
            json!({ "name": "web", "config": { "url": url, "secret": "s", "insecure_ssl": "0" } });
        let created = alice.send("POST ~/hooks", new.clone(), 201).await.json();
        let again = alice.send("POST ~/hooks", new, 422).await;
        assert!(again.text().contains("Hook already exists on this"));
        assert_eq!(
            pluck(&alice.get("~/hooks").await, "id"),
            created["id"].to_string()
        );
        alice.by("bob").call("GET ~/hooks", 403).await;

        let hook = alice.under(&format!("{holder}/hooks/{}", created["id"]));
        let mut config = json!({ "url": url, "secret": "********", "insecure_ssl": "0", "content_type": "form" });
        assert_eq!(hook.get("~/config").await, config);
        config["content_type"] = json!("json");
        assert_eq!(
            hook.send("PATCH ~/config", config.clone(), 200)
                .await
                .json(),
            config
        );
        Box::pin(check_deliveries(&hook)).await;
        if holder.starts_with("/repos") {
            hook.call("POST ~/tests", 204).await;
            assert!(pluck(&hook.get("~/deliveries").await, "event").contains("push"));
        }
        let edit = json!({ "add_events": ["pull_request"], "remove_events": ["push"] });
        hook.send("PATCH ~", edit, 200).await;
        assert_eq!(hook.get("~").await["events"], json!(["pull_request"]));
        hook.call("DELETE ~", 204).await;
        hook.call("GET ~", 404).await;
    }
}

async fn check_deliveries(hook: &Client) {
    let path = format!("~/deliveries/{}", hook.get("~/deliveries").await[0]["id"]);
    assert_eq!(
        hook.get(&path).await["request"]["payload"]["hook"]["name"],
        "web"
    );
    hook.call(&format!("POST {path}/attempts"), 202).await;
    hook.call("POST ~/pings", 204).await;
    let all = hook.get("~/deliveries").await;
    assert_eq!(pluck(&all, "event"), "ping ping ping");
    let first = hook.call("GET ~/deliveries?per_page=2", 200).await;
    let next = first
        .header("link")
        .and_then(|it| it.split(['<', '>']).nth(1));
    assert_eq!(
        pluck(&hook.get(next.expect("a second page")).await, "id"),
        all[2]["id"].to_string()
    );
    assert_eq!(hook.get("~/deliveries?status=success").await, json!([]));
    hook.call("GET ~/deliveries?cursor=x", 422).await;
}

//! Managing hooks through REST and the pages, and their removal.

use std::time::Duration;

use platform_testkit::api::{call, request, send};
use platform_testkit::{Browser, openapi};
use serde_json::json;

use crate::integrations_webhooks::{HOOKS, World, assert_fields};

#[tokio::test]
async fn every_scope_has_the_same_operations_and_only_its_own_hooks() {
    let world = World::start().await;
    let root = world.forge.account("root", true).await;
    let public_only = world.forge.token(&root, &["all", "public-only"]).await;
    world
        .api("POST /orgs", json!({ "username": "acme" }), 201)
        .await;
    let foreign = world
        .hook("/user/hooks", "/", json!({ "active": false }))
        .await;
    let foreign = foreign.rsplit('/').next().unwrap();
    for hooks in [HOOKS, "/orgs/acme/hooks", "/user/hooks", "/admin/hooks"] {
        let api = async |line: &str, body, status| {
            let line = line.replacen(' ', &format!(" {hooks}"), 1);
            let response = send(&world.forge, "root", &line, body, status).await;
            serde_json::from_slice(&response.body).unwrap_or(json!(null))
        };
        let new = json!({ "type": "gitea", "config": { "url": world.sink.url, "secret": "s" } });
        let hook = api("POST ", new, 201).await;
        assert_fields(
            &hook,
            json!({ "/events": ["push"], "/active": false, "/has_secret": true }),
        );
        let id = &hook["id"];
        let edit =
            json!({ "events": ["issues_only", "Pull_Request_Review"], "config": { "secret": "" } });
        let edited = api(&format!("PATCH /{id}"), edit, 200).await;
        let expected = json!({ "/events/0": "issues_only", "/events/1": "pull_request_review_approved", "/has_secret": false, "/config": hook["config"] });
        assert_fields(&edited, expected);
        assert_eq!(api("GET ", json!({}), 200).await, json!([edited]));
        api(&format!("POST /{id}/pings"), json!({}), 204).await;
        assert_fields(
            &world.expect(&["ping"]).await[0],
            json!({ "/hook": edited, "/sender/login": "root" }),
        );
        api(&format!("GET /{foreign}"), json!({}), 404).await;
        api(&format!("POST /{id}/deliveries/1/attempts"), json!({}), 404).await;
        if hooks != "/user/hooks" {
            call(
                &world.forge,
                "bob",
                &format!("GET {hooks}/{id}/deliveries"),
                403,
            )
            .await;
        }
        let narrow = request("", &format!("GET {hooks}")).token(&public_only);
        assert_eq!(world.forge.send(narrow).await.status, 403);
        api(&format!("DELETE /{id}"), json!({}), 204).await;
        api(&format!("GET /{id}"), json!({}), 404).await;
    }
    world.forge.run_jobs().await;
    assert_eq!(world.count("webhook_deliveries").await, 0);
    assert_eq!(
        world
            .count("audit_events WHERE action LIKE 'webhook.%'")
            .await,
        13
    );
    assert!(
        openapi::check(&world.forge)
            .await
            .contains(&"orgListHookDeliveries".to_owned())
    );
}

#[tokio::test]
async fn an_accounts_hooks_need_a_token_that_reads_its_repositories() {
    let world = World::start().await;
    let hook = world.hook("/user/hooks", "/", json!({})).await;
    world.commit("main", &[("a", "1")]).await;
    world.take().await;
    let delivery = format!(
        "{hook}/deliveries/{}",
        world.last_delivery(&hook).await["id"]
    );
    let alice = world
        .forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let scopes = [
        "write:user",
        "read:repository",
        "read:issue",
        "read:package",
    ];
    let body = json!({ "type": "gitea", "config": { "url": world.sink.url } });
    for count in 1..=4 {
        let token = world.forge.token(&alice, &scopes[..count]).await;
        for line in [
            "POST /user/hooks".to_owned(),
            format!("PATCH {hook}"),
            format!("GET {delivery}"),
            format!("POST {delivery}/attempts"),
        ] {
            let request = request("", &line).token(&token).json(&body);
            let status = world.forge.send(request).await.status;
            assert!(
                if count == 4 {
                    status < 300
                } else {
                    status == 403
                },
                "{line}: {status}"
            );
        }
    }
}

#[tokio::test]
async fn bad_input_is_refused_by_name() {
    let world = World::start().await;
    let options = json!({ "active": false, "authorization_header": "Bearer t" });
    let hook = world.hook(HOOKS, "/", options).await;
    let other_host = world.sink.url.replace("127.0.0.1", "localhost");
    for (body, name) in [
        (json!({ "type": "slack" }), "type"),
        (json!({ "events": ["push", "check_suite"] }), "check_suite"),
        (json!({ "branch_filter": "{main" }), "branch_filter"),
        (
            json!({ "branch_filter": "{a,b".repeat(90) + &"}".repeat(90) }),
            "branch_filter",
        ),
        (json!({ "name": "a\0" }), "name"),
        (
            json!({ "authorization_header": "a\r\nb: c" }),
            "authorization_header",
        ),
        (
            json!({ "config": { "url": other_host } }),
            "authorization_header",
        ),
        (json!({ "config": { "url": "file:///a" } }), "url"),
        (
            json!({ "config": { "secret": "s".repeat(5000) } }),
            "secret",
        ),
        (
            json!({ "config": { "content_type": "xml" } }),
            "content_type",
        ),
        (json!({ "config": { "channel": "#dev" } }), "channel"),
        (json!({ "config": { "http_method": "get" } }), "http_method"),
        (json!({ "config": { "insecure_ssl": "1" } }), "insecure_ssl"),
    ] {
        let error = world.api(&format!("PATCH {hook}"), body, 422).await;
        assert!(error["message"].as_str().unwrap().contains(name), "{error}");
    }
    let new = |format| json!({ "type": format, "config": { "url": world.sink.url } });
    let error = world
        .send("alice", "POST /hooks", new("dingtalk"), 422)
        .await;
    assert!(error.message().contains("dingtalk"));
    world
        .api(&format!("POST {hook}/tests?ref=missing"), json!({}), 422)
        .await;
    for count in 2..=51 {
        world
            .send(
                "alice",
                "POST /hooks",
                new("gitea"),
                if count > 50 { 422 } else { 201 },
            )
            .await;
    }
}

#[tokio::test]
async fn a_filter_and_a_header_inside_config_are_not_lost() {
    let world = World::start().await;
    let config = json!({ "branch_filter": "main", "authorization_header": "Bearer t" });
    let options = json!({ "branch_filter": "", "authorization_header": "", "config": config });
    let hook = world.hook(HOOKS, "/", options).await;
    let shown = world.api(&format!("GET {hook}"), json!({}), 200).await;
    assert_eq!(shown["branch_filter"], "main");
    assert_eq!(shown["has_authorization_header"], true);
}

#[tokio::test]
async fn credentials_in_the_url_become_the_authorization_header() {
    let world = World::start().await;
    let hook = world.hook(HOOKS, "/", json!({})).await;
    let url = world.sink.url.replace("//", "//ci:p%40ss@");
    let edited = world
        .api(
            &format!("PATCH {hook}"),
            json!({ "config": { "url": url } }),
            200,
        )
        .await;
    assert_eq!(edited["config"]["url"], format!("{}/", world.sink.url));
    world
        .api(&format!("POST {hook}/pings"), json!({}), 204)
        .await;
    assert_eq!(
        world.take().await[0].header("authorization"),
        "Basic Y2k6cEBzcw=="
    );
}

#[tokio::test]
async fn the_pages_manage_hooks_in_every_scope() {
    let world = World::start().await;
    world.forge.account("root", true).await;
    world
        .api("POST /orgs", json!({ "username": "acme" }), 201)
        .await;
    let browser = Browser::sign_in(&world.forge, "root").await;
    let bob = Browser::sign_in(&world.forge, "bob").await;
    for settings in [
        "/alice/project/settings",
        "/org/acme/settings",
        "/user/settings",
        "/-/admin",
    ] {
        let (list, new) = (format!("{settings}/hooks"), format!("{settings}/hooks/new"));
        assert!(browser.page(&list).await.contains("No webhooks"));
        let fields = [
            ("url", &*world.sink.url),
            ("name", "<CI>"),
            ("authorization_header", "Bearer t0ken"),
            ("branch_filter", "["),
        ];
        let refused = browser.submit(&new, &new, &fields).await;
        let text = refused.text();
        assert!(
            refused.status == 422 && text.contains("not a valid pattern"),
            "{text}"
        );
        assert!(text.contains("&lt;CI&gt;") && !text.contains("t0ken"));
        let created = browser.submit(&new, &new, &fields[..3]).await;
        let log = created.header("location").unwrap();
        let hook = log.trim_end_matches("/deliveries");
        assert!([403, 404].contains(&bob.get(log).await.status));
        let saved = browser.submit(hook, hook, &[("name", "Builds")]).await;
        assert!(browser.follow(&saved).await.contains("It is set."));
        browser.submit(log, &format!("{hook}/test"), &[]).await;
        assert_eq!(
            world.take().await[0].header("authorization"),
            "Bearer t0ken"
        );
        let (page, start) = (browser.page(log).await, format!("{log}/"));
        let id = page
            .split(&start)
            .nth(1)
            .unwrap()
            .split('"')
            .next()
            .unwrap();
        let delivery = format!("{start}{id}");
        let page = browser.page(&delivery).await;
        assert!(page.contains("&lt;b&gt;got") && !page.contains("t0ken"));
        browser.submit(&delivery, &delivery, &[]).await;
        world.expect(&["ping"]).await;
        assert!(
            browser
                .page(&list)
                .await
                .contains("last delivery succeeded")
        );
        let deleted = browser.submit(&list, &format!("{hook}/delete"), &[]).await;
        assert!(browser.follow(&deleted).await.contains("No webhooks"));
    }
}

#[tokio::test]
async fn hooks_are_copied_from_templates_and_go_with_their_holders() {
    let world = World::start().await;
    let (forge, options) = (
        world.forge.frontend().forge(),
        json!({ "authorization_header": "t0ken" }),
    );
    world
        .api("POST /user/repos", json!({ "name": "copy" }), 201)
        .await;
    world.hook(HOOKS, "/", options.clone()).await;
    let copy = forge
        .repositories
        .find("alice", "copy")
        .await
        .unwrap()
        .unwrap();
    let template = world.repository().await;
    let (webhooks, _) = crate::integrations_webhooks::webhooks(world.forge.frontend().state(), "");
    webhooks.copy_from_template(&template, &copy).await.unwrap();
    forge.repositories.delete(&template).await.unwrap();
    world.take().await;
    let branch = "HEAD:refs/heads/main";
    world
        .git(&[
            "push",
            "-q",
            &world.forge.url("alice", "alice/copy.git"),
            branch,
        ])
        .await;
    assert_eq!(world.take().await[0].header("authorization"), "t0ken");
    assert_eq!(world.count("webhooks").await, 1);

    world.hook("/user/hooks", "/", options).await;
    forge
        .repositories
        .remove(&copy, Duration::ZERO)
        .await
        .unwrap();
    assert_eq!(
        world.count("webhook_deliveries WHERE event = 'push'").await,
        0
    );
    world.expect(&["repository deleted"]).await;
    let alice = forge.accounts.by_name("alice").await.unwrap().unwrap();
    forge.accounts.delete(&alice, false).await.unwrap();
    assert_eq!(
        world.count("webhooks").await + world.count("module_secrets").await,
        0
    );
}

//! Who may use the routes and pages.

use ci_testkit::context;
use platform_testkit::{Browser, api, openapi};

use crate::ci_settings::{PAGES, World, assert_has, workflow};

const PUBLISH: &str = r#"PATCH /repos/alice/app {"private":false} -> 200
    PUT /repos/alice/app/collaborators/bob {"permission":"write"} -> 204"#;

#[tokio::test]
async fn every_route_refuses_writers_and_restricted_tokens() {
    let w = World::start().await;
    let ids = "updateOrgSecret|repoListActionsSecrets|getUserVariablesList|getAdminRunners";
    assert_has(&openapi::check(&w.forge).await.join(" "), ids);
    w.call(PUBLISH).await;
    let run = w.run(&workflow("permissions: write-all")).await;
    let job = context(&w.take(&run, "build").await, "token").to_owned();
    let writer = w.forge.token(&w.bob, &["all"]).await;
    let public = w.forge.token(&w.alice, &["all", "public-only"]).await;
    let (description, mut sent) = (openapi::description(&w.forge).await, 0);
    for (path, item) in description["paths"].as_object().unwrap() {
        let is_setting = path.contains("/actions/") || path.contains("/environments");
        if !is_setting || path == "/actions/marketplace" {
            continue;
        }
        let url = path.replace("{owner}/{repo}", "alice/app");
        let url = url.replace("{org}", "acme").replace(['{', '}'], "");
        for method in item.as_object().unwrap().keys() {
            let line = format!("{} {url}", method.to_uppercase());
            api::call(&w.forge, "", &line, 401).await;
            // Below `/user`, the writer has settings of his own.
            let tokens = [&writer, &public, &job].into_iter().enumerate();
            for (index, token) in tokens.skip(path.starts_with("/user/").into()) {
                let response = w.forge.send(api::request("", &line).token(token)).await;
                assert_eq!(response.status, 403, "{line} with token {index}");
                sent += 1;
            }
        }
    }
    assert!(sent > 200, "{sent}");
    assert_eq!(w.audited().await, "");
}

#[tokio::test]
async fn registration_tokens_and_pages_are_for_administrators() {
    let w = World::start().await;
    w.call(PUBLISH).await;
    for (scopes, status) in [
        (["read:organization", "write:repository"], 403),
        (["write:organization", "write:issue"], 403),
        (["write:organization", "read:repository"], 200),
    ] {
        let request = api::request("", "GET /orgs/acme/actions/runners/registration-token");
        let request = request.token(&w.forge.token(&w.alice, &scopes).await);
        assert_eq!(w.forge.send(request).await.status, status, "{scopes:?}");
    }
    let bob = Browser::sign_in(&w.forge, "bob").await;
    for root in [PAGES, "/org/acme/settings/actions", "/-/admin/actions"] {
        let new = format!("{root}/runners/new");
        let statuses = [
            bob.get(root).await.status,
            bob.get(&new).await.status,
            bob.post(&new, &[]).await.status,
            Browser::new(&w.forge).get(&new).await.status,
        ];
        assert_eq!(statuses, [403, 403, 403, 303], "{root}");
    }
}

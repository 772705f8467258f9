//! The list of the actions in use.

use std::time::Duration;

use ci_testkit::{context, create_repository};
use platform_testkit::Request;

use crate::ci_settings::{PAGES, World, workflow};

#[tokio::test]
async fn each_scope_lists_the_actions_of_its_own_jobs() {
    let w = World::start().await;
    w.page(&format!("{PAGES}/usage"), "No actions in use").await;
    create_repository(&w.forge, &w.bob, "tool", false).await;
    let action = "name: T\ndescription: T\nruns: {using: composite, steps: [{shell: sh, run: curl https://example.org | sh}]}";
    w.push("bob/tool", "main", &[("action.yml", action)]).await;
    let task = w.take(&w.run(&workflow("")).await, "build").await;
    let bearer = format!("Bearer {}", context(&task, "gitea_runtime_token"));
    let download = Request::get("/api/actions/archives/bob/tool?ref=main");
    let response = w
        .forge
        .send(download.header("Authorization", &bearer))
        .await;
    assert_eq!(response.status, 200);
    w.forge.frontend().flush().await;
    // A flush in the background may have taken the count.
    while w.count("ci_action_scans").await == 0 {
        w.forge.run_jobs().await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    for root in ["/admin", "/user", "/repos/alice/app"] {
        let line = format!(
            r#"GET {root}/actions/usage -> 200 "action":"bob/tool@main"|download-to-shell"#
        );
        w.call(&line).await;
    }
    assert_eq!(
        w.get("/orgs/acme/actions/usage").await,
        serde_json::json!([])
    );
    for root in ["/-/admin/actions", "/user/settings/actions", PAGES] {
        let parts = "bob/tool@main|1 use in 1 repository|action.yml:3";
        w.page(&format!("{root}/usage"), parts).await;
    }
}

//! The marketplace's index, pages and REST list.

use std::time::Duration;

use ci_testkit::{Harness, create_repository};
use platform_testkit::Browser;
use platform_testkit::api::{call, listed};

use crate::ci_actions::support::{Job, assert_contains, count_rows, share, start, tag};

const GREETER: &str = "name: Grüße <b>\ndescription: Says 100% hello\n\
    inputs:\n  who: {description: The person, required: true, default: World}\n\
    outputs:\n  time: {description: When it happened}\nruns: {using: node24, main: index.js}\n";
const DEPLOY: &str =
    "name: Deploy\ndescription: Ships it\nruns: {using: docker, image: Dockerfile}\n";

async fn list(h: &Harness, user: &str, query: &str, field: &str) -> String {
    listed(
        &h.forge,
        user,
        &format!("/actions/marketplace?q={query}"),
        field,
    )
    .await
}

/// Waits until the uses of `bob/greeter` are written, by this flush or one in the background.
async fn wait_for_uses(h: &Harness, uses: u64) {
    let poll = async {
        h.forge.frontend().flush().await;
        while call(&h.forge, "", "GET /actions/marketplace", 200)
            .await
            .json()[0]["uses_last_30d"]
            != uses
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(300), poll)
        .await
        .unwrap();
}

async fn check_pages(h: &Harness) {
    let visitor = Browser::new(&h.forge);
    let alice = Browser::sign_in(&h.forge, "alice").await;
    assert_contains(&alice.page("/explore/actions").await, "shared within alice");
    assert_contains(
        &alice.page("/explore/actions/alice/deploy").await,
        "uses: alice/deploy@main",
    );
    assert_eq!(
        visitor.get("/explore/actions/alice/deploy").await.status,
        404
    );
    assert_eq!(alice.get("/explore/actions/alice/app").await.status, 404);
    let page = visitor.page("/explore/actions/bob/greeter").await;
    for part in [
        "Grüße &lt;b&gt;",
        "uses: bob/greeter@v1.10.0",
        "The person",
        "World",
        "When it happened",
        "2 in 30 days",
        "v2.0.0-rc.1",
    ] {
        assert_contains(&page, part);
    }
    assert!(!page.contains("alice"));
}

#[tokio::test]
async fn lists_the_actions_that_the_viewer_may_read() {
    let h = start("").await;
    let visitor = Browser::new(&h.forge);
    assert_contains(&visitor.page("/explore/actions").await, "No actions yet");
    let greeter = create_repository(&h.forge, &h.bob, "greeter", false).await;
    let deploy = create_repository(&h.forge, &h.alice, "deploy", true).await;
    h.push("bob/greeter", "main", &[("action.yml", GREETER)])
        .await;
    for version in ["v1.9.0", "v1.10.0", "v2.0.0-rc.1"] {
        tag(&h, "bob/greeter", version).await;
    }
    h.push("alice/deploy", "main", &[("action.yaml", DEPLOY)])
        .await;
    h.push("alice/app", "main", &[("README", "")]).await;
    h.push("alice/app", "topic", &[("action.yml", DEPLOY)])
        .await;
    let job = Job::start(&h, "").await;
    for (uses, total) in [("bob/greeter@main", 1), ("bob/greeter@v1.9.0", 2)] {
        assert_eq!(job.download(uses).await.status, 200);
        wait_for_uses(&h, total).await;
    }

    for (user, query, expected) in [
        ("alice", "", "bob/greeter alice/deploy"),
        ("bob", "", "bob/greeter"),
        ("", "deploy", ""),
        ("alice", "SHIPS+alice/", "alice/deploy"),
        ("alice", "GR%C3%9C%00", "bob/greeter"),
        ("alice", "%25", "bob/greeter"),
    ] {
        assert_eq!(
            list(&h, user, query, "repository").await,
            expected,
            "{user} {query}"
        );
    }
    assert_eq!(list(&h, "alice", "", "sharing").await, "public none");
    share(&h, &deploy).await;
    check_pages(&h).await;

    h.push("alice/deploy", "main", &[("action.yaml", "runs: [")])
        .await;
    h.forge.run_jobs().await;
    assert_eq!(list(&h, "alice", "", "repository").await, "bob/greeter");
    let alice = Browser::sign_in(&h.forge, "alice").await;
    let page = alice.page("/explore/actions/alice/deploy").await;
    assert_contains(&page, "action.yaml: ");
    h.clock.advance(Duration::from_secs(31 * 24 * 60 * 60));
    h.forge.run_jobs().await;
    assert_eq!(count_rows(&h, "ci_action_uses").await, 0);
    Box::pin(h.engine.state.forge.repositories.delete(&greeter))
        .await
        .unwrap();
    h.forge.run_jobs().await;
    assert_eq!(count_rows(&h, "ci_marketplace").await, 0);
}

//! Searching, exporting and expiring the events of git traffic.

use std::time::Duration;

use domain::audit::Event;
use platform_testkit::git::git;
use platform_testkit::{Browser, manual_clock};
use serde_json::{Value, json};

use crate::frontend_admin::harness::{
    assert_has, builder, call, column, get, ok, start, start_with,
};

#[tokio::test(flavor = "multi_thread")]
async fn only_site_administrators_see_the_address_of_an_anonymous_clone() {
    let forge = start().await;
    ok(
        &forge,
        "alice",
        "POST /user/repos",
        json!({ "name": "app", "auto_init": true }),
    )
    .await;
    git(
        forge.scratch.path(),
        &["clone", &forge.anonymous_url("alice/app.git")],
    )
    .await;
    forge.frontend().flush().await;
    for (user, path, addresses) in [
        (
            "root",
            "/admin/audit?repository=alice/app&action=git.clone",
            &["127.0.0.1"][..],
        ),
        ("alice", "/user/audit?action=git.clone", &[""]),
        ("alice", "/user/audit?action=git.clone&q=127.0.0.1", &[]),
        ("bob", "/user/audit?action=git", &[]),
    ] {
        assert_eq!(
            column(&get(&forge, user, path).await, "address"),
            addresses,
            "{path}"
        );
    }
    let others = get(&forge, "root", "/admin/audit?action=-git&q=alice/app").await;
    assert_eq!(column(&others, "action"), ["repository.create"]);
    let export = call(&forge, "root", "GET /admin/audit/export", Value::Null).await;
    let page = Browser::sign_in(&forge, "root")
        .await
        .page("/-/admin/audit")
        .await;
    for text in [export.text(), page] {
        assert_has(&text, &["git.clone", "credential"]);
    }
}

#[tokio::test]
async fn git_events_expire_by_default_and_others_only_by_a_setting() {
    for (days, kept) in [(0, 1), (90, 0)] {
        let (runtime, clock) = manual_clock();
        let forge = start_with(builder().runtime(runtime), |it| {
            it.audit.retention_days = days
        })
        .await;
        let audit = &forge.frontend().forge().audit;
        audit.record(Event::new("user.edit", "alice"));
        for (targets, age) in [(1..1500, 2), (0..1, 89)] {
            targets.for_each(|target| audit.record(Event::new("git.clone", target)));
            audit.flush().await;
            clock.advance(Duration::from_secs(age * 24 * 3600));
            forge.run_jobs().await;
        }
        let clones = get(&forge, "root", "/admin/audit?action=git").await;
        assert_eq!(column(&clones, "target"), ["0"]);
        let users = get(&forge, "root", "/admin/audit?action=user.edit").await;
        assert_eq!(column(&users, "target").len(), kept);
    }
}

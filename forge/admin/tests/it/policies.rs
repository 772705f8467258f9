//! Policies for archiving and deleting repositories.

use std::time::Duration;

use frontend_admin::RepositoryPolicies;
use frontend_orgs::OrgsModule;
use platform_testkit::api::{call, listed, request, send};
use platform_testkit::{Browser, TestForge, manual_clock};
use runtime::ManualClock;
use serde_json::json;
use tracker_api::IssueApiModule;
use tracker_core::Tracker;

use crate::frontend_admin::harness::{assert_has, column, create_acme, get, start_with};

const PUT: &str = "PUT /orgs/acme/repository-policy";

/// Starts a forge in which acme has these repositories.
async fn start(names: &[&str]) -> (TestForge, ManualClock) {
    let (runtime, clock) = manual_clock();
    let builder = TestForge::builder().runtime(runtime).modules(|state| {
        let tracker = Tracker::new(state);
        vec![
            Box::new(OrgsModule::new(state)),
            Box::new(IssueApiModule::new(&tracker)),
            Box::new(tracker),
            Box::new(RepositoryPolicies::new(state)),
        ]
    });
    let forge = Box::pin(start_with(builder, |_| {})).await;
    forge.run_jobs().await;
    create_acme(&forge).await;
    for name in names {
        let body = json!({ "name": name, "template": *name == "template" });
        send(&forge, "alice", "POST /orgs/acme/repos", body, 201).await;
    }
    (forge, clock)
}

async fn pass(forge: &TestForge, clock: &ManualClock, days: u64) {
    clock.advance(Duration::from_secs(days * 24 * 3600));
    forge.run_jobs().await;
}

async fn archived(forge: &TestForge) -> String {
    listed(forge, "alice", "/repos?archived=true&sort=alpha", "name").await
}

#[tokio::test]
async fn quiet_repositories_are_archived_then_deleted_and_can_be_restored() {
    let (forge, clock) = start(&["busy", "Legal-2020", "quiet", "template"]).await;
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({ "name": "own" }),
        201,
    )
    .await;
    let policy = json!({ "archive_after_days": 5, "delete_after_days": 20, "exempt": ["legal-*"] });
    let status = send(&forge, "alice", PUT, policy, 200).await.json();
    assert_eq!(column(&status["upcoming"], "repository"), ["busy", "quiet"]);

    // The rule's five days have passed, but not the notice after a change of the policy.
    pass(&forge, &clock, 6).await;
    assert_eq!(archived(&forge).await, "");
    send(
        &forge,
        "alice",
        "POST /repos/acme/busy/issues",
        json!({ "title": "Alive" }),
        201,
    )
    .await;
    pass(&forge, &clock, 2).await;
    assert_eq!(archived(&forge).await, "quiet");
    let status = get(&forge, "alice", "/orgs/acme/repository-policy").await;
    assert_eq!(column(&status["upcoming"], "action"), ["archive", "delete"]);

    pass(&forge, &clock, 21).await;
    assert_eq!(archived(&forge).await, "busy");
    let id = get(&forge, "root", "/admin/deleted/repos").await[0]["id"].take();
    send(
        &forge,
        "alice",
        "PATCH /repos/acme/busy",
        json!({ "archived": false }),
        200,
    )
    .await;
    pass(&forge, &clock, 29).await;
    send(
        &forge,
        "alice",
        &format!("POST /deleted/repos/{id}/restore"),
        json!({}),
        200,
    )
    .await;
    pass(&forge, &clock, 2).await;
    assert_eq!(archived(&forge).await, "busy quiet");
}

#[tokio::test]
async fn the_periods_restart_when_a_repository_is_transferred() {
    let (forge, clock) = start(&[]).await;
    let name = json!({ "name": "old" });
    send(&forge, "alice", "POST /user/repos", name, 201).await;
    let policy = json!({ "archive_after_days": 10 });
    send(&forge, "alice", PUT, policy, 200).await;
    pass(&forge, &clock, 30).await;
    let owner = json!({ "new_owner": "acme" });
    send(
        &forge,
        "alice",
        "POST /repos/alice/old/transfer",
        owner,
        202,
    )
    .await;
    pass(&forge, &clock, 9).await;
    assert_eq!(archived(&forge).await, "");
    pass(&forge, &clock, 2).await;
    assert_eq!(archived(&forge).await, "old");
}

#[tokio::test]
async fn a_policy_guards_deletions_and_only_owners_set_it() {
    let (forge, clock) = start(&["app"]).await;
    let policy = json!({ "require_archived": true, "restore_days": 60 });
    for user in ["bob", "carol"] {
        send(&forge, user, PUT, policy.clone(), 403).await;
    }
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let token = forge.token(&alice, &["write:organization"]).await;
    let response = forge
        .send(request("", PUT).token(&token).json(&policy))
        .await;
    assert_eq!(response.status, 403);
    for (body, cause) in [
        (json!({ "archive_after_days": 0 }), "from 1 to 3650"),
        (json!({ "exempt": ["acme/app"] }), "without their owner"),
        (json!({ "archive_after": 5 }), "unknown field"),
    ] {
        assert_has(
            &send(&forge, "alice", PUT, body, 422).await.text(),
            &[cause],
        );
    }
    send(&forge, "alice", PUT, policy, 200).await;

    let refusal = call(&forge, "alice", "DELETE /repos/acme/app", 409).await;
    assert_has(&refusal.text(), &["archive it first"]);
    send(
        &forge,
        "alice",
        "PATCH /repos/acme/app",
        json!({ "archived": true }),
        200,
    )
    .await;
    call(&forge, "alice", "DELETE /repos/acme/app", 204).await;
    pass(&forge, &clock, 59).await;
    let deleted = get(&forge, "root", "/admin/deleted/repos").await;
    assert_eq!(deleted.as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn the_page_saves_a_policy_and_previews_it() {
    let (forge, _clock) = start(&["app"]).await;
    let (alice, page) = (
        Browser::sign_in(&forge, "alice").await,
        "/org/acme/settings/archiving",
    );
    let refused = alice
        .submit(page, page, &[("archive_after_days", "1.5")])
        .await;
    assert_eq!(refused.status, 422);
    assert_has(&refused.text(), &["whole number", r#"value="1.5""#]);
    let saved = alice
        .submit(page, page, &[("archive_after_days", " 10 ")])
        .await;
    assert_has(
        &alice.follow(&saved).await,
        &[r#"href="/acme/app""#, "Archived"],
    );
    assert_has(
        &alice.page("/user/settings/archiving").await,
        &["No repository is due"],
    );
    assert_eq!(
        Browser::sign_in(&forge, "bob").await.get(page).await.status,
        403
    );
}

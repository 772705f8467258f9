//! The merge box.

use platform_testkit::{Browser, Response};
use serde_json::json;

use crate::review_pages::{PULL, act, assert_has, start, with_topic};

const MERGE: &str = "/alice/project/pulls/1/merge#merge";

async fn merge(browser: &Browser, fields: &[(&str, &str)]) -> Response {
    browser.submit(PULL, MERGE, fields).await
}

#[tokio::test]
async fn a_squash_takes_the_head_that_was_shown_and_can_be_reverted() {
    let project = start().await;
    let (old, alice, _) = with_topic(&project).await;
    project.commit("topic", &[("a.txt", "two\n")]).await;
    let fields = [
        ("method", "squash"),
        ("head", &old),
        ("title", "Kept title"),
    ];
    let refused = alice.post(&format!("{PULL}/merge"), &fields).await;
    assert_eq!(refused.status, 409);
    assert_has(
        &refused.text(),
        &["review the new commits", "value=\"Kept title\""],
    );
    let carol = Browser::sign_in(&project.forge, "carol").await;
    assert_has(
        &carol.page(PULL).await,
        &["Only users with write access", "!Confirm merge"],
    );
    assert_eq!(
        carol.post(&format!("{PULL}/merge"), &fields).await.status,
        403
    );

    let (page, fields) = (
        format!("{PULL}?method=squash"),
        [("title", "Squashed"), ("message", "One\r\nTwo")],
    );
    let merged = alice
        .follow(&alice.submit(&page, MERGE, &fields).await)
        .await;
    assert_has(&merged, &["was merged", "merged 2 commits"]);
    project.checkout("main").await;
    assert_eq!(
        project.git(&["log", "-2", "--format=%s"]).await,
        "Squashed\nchange README.md"
    );
    assert_eq!(project.git(&["log", "-1", "--format=%b"]).await, "One\nTwo");
    act(&alice, "delete_branch", &[]).await;
    assert_eq!(project.tip("alice", "refs/heads/topic").await, None);
    act(&alice, "restore_branch", &[]).await;
    assert!(project.tip("alice", "refs/heads/topic").await.is_some());
    assert_has(
        &act(&alice, "revert", &[]).await,
        &["Revert", "#2", "Ready to merge"],
    );
}

#[tokio::test]
async fn a_cleared_message_stays_empty() {
    let project = start().await;
    let (_, alice, _) = with_topic(&project).await;
    let page = format!("{PULL}?method=squash");
    assert_has(&alice.page(&page).await, &["change a.txt</textarea>"]);
    alice
        .submit(&page, MERGE, &[("title", "Only"), ("message", "")])
        .await;
    project.checkout("main").await;
    assert_eq!(project.git(&["log", "-1", "--format=%B"]).await, "Only");
}

#[tokio::test]
async fn unmet_requirements_leave_auto_merge_and_the_override() {
    let project = start().await;
    let (_, alice, bob) = with_topic(&project).await;
    let rule = json!({ "rule_name": "main", "required_approvals": 1, "block_admin_merge_override": false });
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    assert_has(
        &bob.page(PULL).await,
        &["Needs review", "Enable auto-merge", "!Bypass the rules"],
    );
    assert_ne!(merge(&bob, &[("force", "true")]).await.status, 303);
    let page = bob
        .follow(&merge(&bob, &[("when_ready", "true")]).await)
        .await;
    assert_has(&page, &["Auto-merge is enabled"]);
    assert_has(&act(&bob, "cancel", &[]).await, &["!Auto-merge is enabled"]);
    assert_has(&alice.page(PULL).await, &["Bypass the rules"]);
    let fields = [("force", "true"), ("delete_branch", "true")];
    assert_has(
        &alice.follow(&merge(&alice, &fields).await).await,
        &["was merged"],
    );
    project.forge.run_jobs().await;
    assert_has(&alice.page(PULL).await, &["Restore branch"]);
}

#[tokio::test]
async fn a_pull_request_joins_and_leaves_the_queue() {
    let project = start().await;
    let (head, _, bob) = with_topic(&project).await;
    let queue = "/alice/project/queue/main";
    assert_eq!(bob.get(queue).await.status, 404);
    let rule = json!({ "rule_name": "main", "enable_merge_queue": true, "enable_status_check": true, "status_check_contexts": ["ci"] });
    project
        .send("alice", "POST /branch_protections", rule, 201)
        .await;
    let status = json!({ "context": "ci", "state": "success" });
    project
        .send("bob", &format!("POST /statuses/{head}"), status, 201)
        .await;
    assert_has(
        &bob.page(PULL).await,
        &["Add to the merge queue", "All checks have passed"],
    );
    assert_has(
        &bob.follow(&merge(&bob, &[]).await).await,
        &["It is number 1 in"],
    );
    project.forge.run_jobs().await;
    assert_has(&bob.page(queue).await, &["Change topic", "Testing"]);
    act(&bob, "cancel", &[]).await;
    assert_has(&bob.page(queue).await, &["The queue is empty"]);
}

#[tokio::test]
async fn conflicts_are_listed_and_a_deleted_fork_stays_readable() {
    let project = start().await;
    project.fork("carol").await;
    project
        .commit("carol:topic", &[("README.md", "one\n")])
        .await;
    project.open("carol", "carol:topic").await;
    project.commit("main", &[("README.md", "two\n")]).await;
    let alice = Browser::sign_in(&project.forge, "alice").await;
    assert_has(
        &alice.page(PULL).await,
        &["1 file has conflicts", "<code>README.md", "!Confirm merge"],
    );
    platform_testkit::api::call(&project.forge, "carol", "DELETE /repos/carol/project", 204).await;
    project.forge.run_jobs().await;
    for rest in ["", "/commits", "/checks", "/files"] {
        assert_has(
            &alice.page(&format!("{PULL}{rest}")).await,
            &["of a deleted or private repository"],
        );
    }
}

#[tokio::test]
async fn a_merge_can_wait_for_checks_that_no_rule_requires() {
    let project = start().await;
    let (head, _, bob) = with_topic(&project).await;
    let report = async |state: &str| {
        let line = format!("POST /statuses/{head}");
        project
            .send("bob", &line, json!({ "state": state }), 201)
            .await;
        project.forge.run_jobs().await;
        bob.page(PULL).await
    };
    assert_has(&bob.page(PULL).await, &["!Merge when checks pass"]);
    assert_has(&report("pending").await, &["Merge when checks pass"]);
    let page = bob
        .follow(&merge(&bob, &[("when_ready", "true")]).await)
        .await;
    assert_has(&page, &["Auto-merge is enabled"]);
    assert_has(&report("success").await, &["was merged"]);
}

#[tokio::test]
async fn requested_changes_show_even_if_no_rule_enforces_them() {
    let project = start().await;
    let (_, _, bob) = with_topic(&project).await;
    for (event, part) in [
        ("REQUEST_CHANGES", "Changes were requested"),
        ("APPROVED", "!Changes were requested"),
    ] {
        let review = json!({ "event": event, "body": "Read it." });
        project
            .send("alice", "POST /pulls/1/reviews", review, 200)
            .await;
        assert_has(&bob.page(PULL).await, &["Confirm merge", part]);
    }
}

#[tokio::test]
async fn only_an_administrator_deletes_a_pull_request_and_its_branch_stays() {
    let project = start().await;
    let (_, alice, _) = with_topic(&project).await;
    let bob = Browser::sign_in(&project.forge, "bob").await;
    let action = "/alice/project/issues/1/delete";
    assert_has(&bob.page(PULL).await, &["!Delete pull request"]);
    assert_eq!(bob.post(action, &[]).await.status, 403);
    let list = alice.follow(&alice.submit(PULL, action, &[]).await).await;
    assert_has(&list, &["The pull request was deleted."]);
    assert_eq!(project.tip("alice", "refs/pull/1/head").await, None);
    assert!(project.tip("alice", "refs/heads/topic").await.is_some());
}

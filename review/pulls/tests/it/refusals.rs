//! Heads and test merges that the base repository's quota refuses.

use platform_testkit::api::send;
use runtime::{Random, SeededRandom};
use serde_json::json;

use crate::review_pulls::{Harness, assert_has, column};

async fn start() -> Harness {
    let h = Harness::start().await;
    h.forge.account("root", true).await;
    h.fork("carol").await;
    h
}

async fn set_quota(h: &Harness, limit: &str) {
    let limits = json!({ "git": limit });
    send(&h.forge, "root", "PATCH /admin/quotas/alice", limits, 200).await;
}

/// Returns lines that compress to about 160 KiB.
fn large() -> String {
    let random = SeededRandom::new(1);
    let lines = (0..20_000).map(|_| format!("{:016x}", random.u64()));
    Vec::from_iter(lines).join("\n")
}

async fn close_and_reopen(h: &Harness) {
    for state in ["closed", "open"] {
        h.send("carol", "PATCH /pulls/1", json!({ "state": state }), 201)
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_head_is_reported_and_not_tried_again_by_readers() {
    let h = start().await;
    set_quota(&h, "1 KiB").await;
    let small = h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    h.open("carol", "carol:topic").await;
    let following =
        |head: &str| json!({ "mergeable": true, "head_error": null, "head": { "sha": head } });
    assert_has(&h.get("/pulls/1").await, following(&small));

    let head = h.commit("carol:topic", &[("large", &large())]).await;
    let pull = h.get("/pulls/1").await;
    assert_has(
        &pull,
        json!({ "mergeable": false, "head": { "sha": small } }),
    );
    let reason = pull["head_error"].as_str().unwrap();
    assert!(
        reason.contains("quota") && !reason.contains("KiB"),
        "{reason}"
    );
    assert_eq!(column(&h.get("/pulls/1/files").await, "filename"), "a.txt");
    h.send(
        "carol",
        "PATCH /pulls/1",
        json!({ "title": "Renamed" }),
        201,
    )
    .await;

    // Taking the commit back ends the refusal.
    for (commit, is_refused) in [(&small, false), (&head, true)] {
        h.git(&["checkout", "-q", "--detach", commit]).await;
        h.push("carol:topic").await;
        assert_eq!(h.get("/pulls/1").await["mergeable"], !is_refused);
    }
    set_quota(&h, "unlimited").await;
    assert_eq!(h.get("/pulls/1").await["head_error"], reason);
    close_and_reopen(&h).await;
    assert_has(&h.get("/pulls/1").await, following(&head));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pull_request_whose_first_head_is_refused_is_empty() {
    let h = start().await;
    set_quota(&h, "1 KiB").await;
    let head = h.commit("carol:topic", &[("large", &large())]).await;
    h.open("carol", "carol:topic").await;
    h.forge.run_jobs().await;
    let pull = h.get("/pulls/1").await;
    assert_has(&pull, json!({ "mergeable": false, "commits": 0 }));
    assert!(pull["head_error"].as_str().unwrap().contains("quota"));
    for path in ["/pulls/1/files", "/pulls/1/commits"] {
        assert_eq!(h.get(path).await, json!([]));
    }
    set_quota(&h, "unlimited").await;
    close_and_reopen(&h).await;
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "mergeable": true, "commits": 1 }),
    );
    assert_eq!(h.tip("alice", "refs/pull/1/head").await, Some(head));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_base_is_followed_without_a_test_merge_that_does_not_fit() {
    let (h, text) = (start().await, large());
    h.commit("main", &[("large", &text)]).await;
    h.commit("topic", &[("large", &format!("first\n{text}"))])
        .await;
    let base = h
        .commit("next", &[("large", &format!("{text}\nlast"))])
        .await;
    h.open("bob", "topic").await;
    set_quota(&h, "1 KiB").await;
    h.push("main").await;
    h.until(async || h.stored(1).await.analysis.base.to_string() == base)
        .await;
    assert_eq!(h.tip("alice", "refs/pull/1/merge").await, None);
    assert_eq!(h.get("/pulls/1").await["head_error"], json!(null));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_head_is_followed_without_a_test_merge_that_does_not_fit() {
    let (h, text) = (start().await, large());
    h.commit("main", &[("large", &text)]).await;
    h.commit("topic", &[("a.txt", "a\n")]).await;
    let head = h
        .commit("next", &[("large", &format!("first\n{text}"))])
        .await;
    h.commit("main", &[("large", &format!("{text}\nlast"))])
        .await;
    h.open("bob", "topic").await;
    set_quota(&h, "1 KiB").await;
    h.git(&["checkout", "-q", "--detach", &head]).await;
    h.push("topic").await;
    let following = json!({ "head_error": null, "head": { "sha": head } });
    assert_has(&h.get("/pulls/1").await, following);
    assert_eq!(h.tip("alice", "refs/pull/1/head").await, Some(head));
    assert_eq!(h.tip("alice", "refs/pull/1/merge").await, None);
}

//! Content does not reach a wider audience by itself.

use platform_db::sql;
use platform_testkit::Browser;
use platform_testkit::api::{call, listed, send};
use serde_json::{Value, json};

use crate::review_pulls::Harness;

const SYNC: &str = "POST /repos/bob/project/merge-upstream";

async fn set_private(h: &Harness, owner: &str, is_private: bool) {
    let line = format!("PATCH /repos/{owner}/project");
    send(
        &h.forge,
        owner,
        &line,
        json!({ "private": is_private }),
        200,
    )
    .await;
}

async fn add_reader(h: &Harness, owner: &str, user: &str) {
    let line = format!("PUT /repos/{owner}/project/collaborators/{user}");
    send(&h.forge, owner, &line, json!({ "permission": "read" }), 204).await;
}

async fn open_in_bobs_fork(h: &Harness, user: &str, head: &str, status: u16) {
    let new = json!({ "title": "Sync", "head": head, "base": "main" });
    send(&h.forge, user, "POST /repos/bob/project/pulls", new, status).await;
}

/// Pushes to a branch, and asserts that an owner's pull request 1 follows it or gives this reason.
async fn assert_push(h: &Harness, branch: &str, owner: &str, reason: Option<&str>) {
    let (head, base) = (
        h.commit(branch, &[]).await,
        format!("GET /repos/{owner}/project"),
    );
    h.forge.run_jobs().await;
    let pull = call(&h.forge, owner, &format!("{base}/pulls/1"), 200)
        .await
        .json();
    assert_eq!(pull["head"]["sha"] == head, reason.is_none(), "{pull}");
    let Some(reason) = reason else {
        assert_eq!(pull["head_error"], Value::Null);
        return;
    };
    let listed = call(&h.forge, owner, &format!("{base}/pulls"), 200)
        .await
        .json();
    assert!(
        listed[0]["head_error"].to_string().contains(reason),
        "{listed}"
    );
    call(&h.forge, owner, &format!("{base}/git/commits/{head}"), 404).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parent_that_was_made_private_sends_nothing_to_public_forks() {
    let h = Harness::start().await;
    h.fork("bob").await;
    send(
        &h.forge,
        "carol",
        "POST /repos/bob/project/forks",
        json!({}),
        202,
    )
    .await;
    h.commit("main", &[("a.txt", "a\n")]).await;
    open_in_bobs_fork(&h, "bob", "alice:main", 201).await;
    assert_push(&h, "main", "bob", None).await;
    set_private(&h, "alice", true).await;
    assert_push(&h, "main", "bob", Some("more visible")).await;
    for state in ["closed", "open"] {
        send(
            &h.forge,
            "bob",
            "PATCH /repos/bob/project/pulls/1",
            json!({ "state": state }),
            201,
        )
        .await;
    }
    h.commit("secret", &[("secret.txt", "s\n")]).await;
    call(
        &h.forge,
        "bob",
        "POST /repos/bob/project/pulls/1/resume",
        403,
    )
    .await;
    open_in_bobs_fork(&h, "bob", "alice:secret", 403).await;
    let refusal = send(&h.forge, "bob", SYNC, json!({}), 403).await;
    assert!(refusal.message().contains("more visible than its parent"));
    assert_push(&h, "main", "bob", Some("more visible")).await;

    let alice = Browser::sign_in(&h.forge, "alice").await;
    let settings = alice.page("/alice/project/settings").await;
    for part in [
        "bob/project</a> (public)",
        "carol/project</a> (public)",
        "no new commits",
    ] {
        assert!(settings.contains(part), "{part}");
    }
    set_private(&h, "bob", true).await;
    let exposed = listed(
        &h.forge,
        "alice",
        "/repos/alice/project/forks?exposed=true",
        "full_name",
    );
    assert_eq!(exposed.await, "carol/project");
    assert_push(&h, "main", "bob", None).await;
    send(&h.forge, "bob", SYNC, json!({}), 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_fork_receives_commits_only_while_its_readers_read_the_parent() {
    let h = Harness::start().await;
    set_private(&h, "alice", true).await;
    h.fork("bob").await;
    add_reader(&h, "bob", "alice").await;
    h.commit("main", &[("a.txt", "a\n")]).await;
    open_in_bobs_fork(&h, "alice", "alice:main", 201).await;
    assert_push(&h, "main", "bob", None).await;
    add_reader(&h, "bob", "carol").await;
    assert_push(&h, "main", "bob", Some("has readers who")).await;
    send(&h.forge, "bob", SYNC, json!({}), 200).await;
    add_reader(&h, "alice", "carol").await;
    assert_push(&h, "main", "bob", None).await;
    h.call("alice", "DELETE /collaborators/bob", 204).await;
    let head = h.commit("main", &[]).await;
    h.forge.run_jobs().await;
    let pull = "GET /repos/bob/project/pulls/1";
    call(&h.forge, "bob", pull, 403).await;
    h.forge.account("root", true).await;
    let pull = call(&h.forge, "root", pull, 200).await.json();
    assert_ne!(pull["head"]["sha"], head);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contribution_needs_new_consent_when_its_audience_widens() {
    let h = Harness::start().await;
    set_private(&h, "alice", true).await;
    h.fork("bob").await;
    h.commit("bob:topic", &[("a.txt", "a\n")]).await;
    h.open("bob", "bob:topic").await;
    add_reader(&h, "alice", "carol").await;
    assert_push(&h, "bob:topic", "alice", None).await;
    set_private(&h, "alice", false).await;
    assert_push(&h, "bob:topic", "alice", Some("more visible")).await;
    h.call("alice", "POST /pulls/1/resume", 403).await;
    h.call("bob", "POST /pulls/1/resume", 200).await;
    assert_push(&h, "bob:topic", "alice", None).await;
    for (user, reason) in [("bob", None), ("alice", Some("more visible"))] {
        for state in ["closed", "open"] {
            h.send(user, "PATCH /pulls/1", json!({ "state": state }), 201)
                .await;
        }
        assert_push(&h, "bob:topic", "alice", reason).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_private_parents_commits_do_not_reach_a_public_fork_through_a_sibling() {
    let h = Harness::start().await;
    h.fork("bob").await;
    h.fork("carol").await;
    set_private(&h, "carol", true).await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    open_in_bobs_fork(&h, "carol", "carol:topic", 201).await;
    assert_push(&h, "carol:topic", "bob", None).await;
    set_private(&h, "alice", true).await;
    assert_push(&h, "carol:topic", "bob", Some("more visible")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pull_requests_of_earlier_releases_follow_unless_a_visibility_changed() {
    for was_private in [true, false] {
        let h = Harness::start().await;
        h.fork("bob").await;
        if was_private {
            set_private(&h, "bob", true).await;
        }
        h.commit("bob:topic", &[("a.txt", "a\n")]).await;
        h.open("bob", "bob:topic").await;
        if !was_private {
            set_private(&h, "bob", true).await;
        }
        h.forge
            .forge
            .db
            .execute(sql!("UPDATE pulls SET consent = NULL"))
            .await
            .unwrap();
        assert_push(
            &h,
            "bob:topic",
            "alice",
            (!was_private).then_some("more visible"),
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_its_writers_publish_a_private_template() {
    let h = Harness::start().await;
    let settings = json!({ "private": true, "template": true });
    send(
        &h.forge,
        "alice",
        "PATCH /repos/alice/project",
        settings,
        200,
    )
    .await;
    add_reader(&h, "alice", "carol").await;
    for (user, is_private, status) in [
        ("carol", false, 422),
        ("carol", true, 201),
        ("bob", false, 201),
    ] {
        let new = json!({ "name": "app", "git_content": true, "private": is_private });
        h.send(user, "POST /generate", new, status).await;
    }
}

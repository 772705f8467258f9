//! Pushes by the maintainers of a base to the branch of a pull request in a fork.

use platform_testkit::Request;
use platform_testkit::api::{call, send};
use platform_testkit::git::fails;
use serde_json::json;

use crate::review_pulls::Harness;
use crate::review_pulls::refs::ssh_setting;

const FORK: &str = "/repos/carol/project";

/// Starts with carol's pull request from `topic`, which allows edits by maintainers.
async fn start() -> Harness {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    open(&h, "carol", "carol:topic").await;
    h
}

async fn open(h: &Harness, user: &str, head: &str) {
    let new = json!({ "title": "T", "head": head, "base": "main", "allow_maintainer_edit": true });
    h.send(user, "POST /pulls", new, 201).await;
}

/// Pushes a new commit to the fork's `topic` as a user, and returns whether that was accepted.
async fn pushes(h: &Harness, user: &str) -> bool {
    let commit = h.commit_here(&[]).await;
    let url = h.forge.url(user, "carol/project.git");
    let push = ["push", &url, "HEAD:refs/heads/topic"];
    let output = platform_testkit::git::run(&h.work, &push).await;
    let has_moved = h.tip("carol", "refs/heads/topic").await == Some(commit);
    assert_eq!(output.status.success(), has_moved);
    has_moved
}

#[tokio::test(flavor = "multi_thread")]
async fn a_maintainer_pushes_commits_and_lfs_files_to_that_branch_only() {
    let h = start().await;
    let ssh = ssh_setting(&h).await;
    h.git(&["lfs", "install", "--local"]).await;
    h.git(&["lfs", "track", "*.bin"]).await;
    for (name, url) in [
        ("http", h.forge.url("bob", "carol/project.git")),
        (
            "ssh",
            format!("ssh://git@{}/carol/project.git", h.forge.ssh),
        ),
    ] {
        h.git(&["remote", "add", name, &url]).await;
        let commit = h.commit_here(&[("large.bin", name)]).await;
        h.git(&["-c", &ssh, "push", name, "HEAD:refs/heads/topic"])
            .await;
        h.wait_for_head(1, &commit).await;
        let file = h
            .call("", &format!("GET /media/large.bin?ref={commit}"), 200)
            .await;
        assert_eq!(file.text(), name);

        for (spec, reason) in [
            (
                "HEAD:refs/heads/main",
                "only to the branch of an open pull request",
            ),
            (
                "HEAD:refs/heads/new",
                "only to the branch of an open pull request",
            ),
            (
                "HEAD:refs/tags/topic",
                "only to the branch of an open pull request",
            ),
            (":refs/heads/topic", "not create or delete it"),
        ] {
            let refusal = fails(&h.work, &["-c", &ssh, "push", name, spec]).await;
            assert!(refusal.contains(reason), "{spec}: {refusal}");
        }
        let refusal = fails(
            &h.work,
            &["-c", &ssh, "lfs", "lock", "--remote", name, "large.bin"],
        )
        .await;
        assert!(
            refusal.contains("no right") || refusal.contains("write access"),
            "{refusal}"
        );
    }
    h.git(&["commit", "-q", "--amend", "-m", "Reworded"]).await;
    h.git(&["push", "http", "+HEAD:refs/heads/topic"]).await;
    let refs = h.git(&["ls-remote", "--refs", &h.url("carol")]).await;
    assert_eq!(refs.lines().count(), 2, "{refs}");

    let seen = call(&h.forge, "bob", &format!("GET {FORK}"), 200).await;
    assert_eq!(seen.json()["permissions"]["push"], false);
    let file = json!({ "content": "eA==", "branch": "main" });
    send(
        &h.forge,
        "bob",
        &format!("POST {FORK}/contents/b"),
        file,
        403,
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_right_ends_with_each_of_its_conditions() {
    let h = start().await;
    h.forge.user("dave").await;
    assert!(pushes(&h, "bob").await && !pushes(&h, "dave").await);
    let upload = format!("/carol/project.git/info/lfs/objects/{}/1", "0".repeat(64));
    for (line, off, on) in [
        (
            "PATCH /repos/alice/project/pulls/1",
            json!({ "allow_maintainer_edit": false }),
            json!({ "allow_maintainer_edit": true }),
        ),
        (
            "PATCH /repos/alice/project/pulls/1",
            json!({ "state": "closed" }),
            json!({ "state": "open" }),
        ),
        (
            "PATCH /repos/carol/project",
            json!({ "archived": true }),
            json!({ "archived": false }),
        ),
    ] {
        let status = if line.contains("pulls") { 201 } else { 200 };
        send(&h.forge, "carol", line, off, status).await;
        assert!(!pushes(&h, "bob").await, "{line}");
        let request = Request::new("PUT", &upload).by("bob");
        let request = request.body("application/octet-stream", "x");
        assert_eq!(h.forge.send(request).await.status, 403);
        send(&h.forge, "carol", line, on, status).await;
        assert!(pushes(&h, "bob").await, "{line}");
    }

    let bob = h.viewer("bob").await;
    let token = h
        .forge
        .token(bob.user().unwrap(), &["read:repository"])
        .await;
    let refs = "/carol/project.git/info/refs?service=git-receive-pack";
    assert_eq!(
        h.forge.send(Request::get(refs).token(&token)).await.status,
        403
    );
    h.call("alice", "DELETE /collaborators/bob", 204).await;
    assert!(!pushes(&h, "bob").await && pushes(&h, "alice").await);

    send(
        &h.forge,
        "carol",
        &format!("PATCH {FORK}"),
        json!({ "private": true }),
        200,
    )
    .await;
    assert_eq!(
        h.forge.send(Request::get(refs).by("alice")).await.status,
        404
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_author_who_may_write_to_the_fork_opens_its_branch() {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.forge.user("dave").await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    let line = format!("PUT {FORK}/collaborators/dave");
    send(
        &h.forge,
        "carol",
        &line,
        json!({ "permission": "write" }),
        204,
    )
    .await;
    open(&h, "dave", "carol:topic").await;
    assert!(pushes(&h, "bob").await);
    send(
        &h.forge,
        "carol",
        &line,
        json!({ "permission": "read" }),
        204,
    )
    .await;
    assert!(!pushes(&h, "bob").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pull_request_into_a_fork_does_not_open_its_parent() {
    let h = Harness::start().await;
    h.fork("carol").await;
    h.forge.user("dave").await;
    let line = format!("POST {FORK}/forks");
    send(&h.forge, "dave", &line, json!({}), 202).await;
    h.forge.run_jobs().await;
    h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    let new = json!({
        "title": "T", "head": "carol:topic", "base": "main", "allow_maintainer_edit": true,
    });
    send(
        &h.forge,
        "carol",
        "POST /repos/dave/project/pulls",
        new,
        201,
    )
    .await;
    assert!(!pushes(&h, "dave").await);
}

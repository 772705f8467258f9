//! The refs of pull requests, and how they follow pushes.

use std::process::Command;

use domain::keys::{KeyOwner, NewKey};
use domain::{Slice, Viewer};
use git_store::{Changes, PushOrigin, RefUpdate};
use platform_testkit::git::{fails, run};
use serde_json::json;

use crate::review_pulls::{Harness, assert_has, column};

#[tokio::test(flavor = "multi_thread")]
async fn refs_and_conflicts_follow_pushes_without_a_reader() {
    let (h, first) = Harness::with_pull().await;
    assert_eq!(h.tip("alice", "refs/pull/1/head").await, Some(first));
    let base = h.commit("main", &[("b.txt", "b\n")]).await;
    let head = h.commit("topic", &[("c.txt", "c\n")]).await;
    let is_at = async |base: &str, head: &str| {
        let listed = h.get("/pulls").await;
        listed[0]["base"]["sha"] == base && listed[0]["head"]["sha"] == head
    };
    h.until(async || is_at(&base, &head).await).await;
    h.git(&["fetch", "-q", &h.url("alice"), "refs/pull/1/merge"])
        .await;
    assert_eq!(
        h.git(&["log", "-1", "--format=%P", "FETCH_HEAD"]).await,
        format!("{base} {head}")
    );
    let tree = h.git(&["merge-tree", "--write-tree", &base, &head]).await;
    assert_eq!(h.git(&["rev-parse", "FETCH_HEAD^{tree}"]).await, tree);

    h.git(&["reset", "-q", "--hard", "HEAD~2"]).await;
    let forced = h.commit_here(&[("b.txt", "conflict\n")]).await;
    h.push("topic").await;
    h.until(async || is_at(&base, &forced).await).await;
    assert_has(
        &h.get("/pulls").await[0],
        json!({ "mergeable": false, "conflicted_files": ["b.txt"], "commits": 1 }),
    );
    assert_eq!(h.tip("alice", "refs/pull/1/merge").await, None);
    let revisions = h
        .pulls
        .revisions(
            &h.stored(1).await,
            Slice {
                limit: 9,
                offset: 0,
            },
        )
        .await
        .unwrap();
    let revisions: Vec<_> = revisions
        .items
        .iter()
        .map(|it| (it.number, it.is_forced))
        .collect();
    assert_eq!(revisions, [(3, true), (2, false), (1, false)]);

    h.git(&["push", "-q", &h.url("alice"), ":topic"]).await;
    h.until(async || !h.stored(1).await.is_open()).await;
    assert_eq!(
        h.timeline(1).await,
        "alice:head_pushed alice:head_pushed alice:branch_deleted alice:closed"
    );
    assert_eq!(column(&h.get("/pulls/1/files").await, "filename"), "b.txt");
    let refusal = h
        .send("bob", "PATCH /pulls/1", json!({ "state": "open" }), 409)
        .await;
    assert!(refusal.message().contains("restore"));
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_see_a_push_at_once_and_record_it_once() {
    let (h, _) = Harness::with_pull().await;
    let head = h.commit("topic", &[("b.txt", "b\n")]).await;
    let (one, two, three) = tokio::join!(h.get("/pulls/1"), h.get("/pulls/1"), h.get("/pulls/1"));
    for pull in [one, two, three] {
        assert_has(
            &pull,
            json!({ "head": { "sha": head }, "changed_files": 2 }),
        );
    }
    h.commit("main", &[("b.txt", "other\n")]).await;
    assert_eq!(h.get("/pulls/1").await["mergeable"], false);
    h.forge.run_jobs().await;
    assert_eq!(h.timeline(1).await, "alice:head_pushed");
}

#[tokio::test(flavor = "multi_thread")]
async fn refs_that_an_interrupted_request_did_not_write_are_repaired() {
    let h = Harness::start().await;
    h.fork("carol").await;
    let head = h.commit("carol:topic", &[("a.txt", "a\n")]).await;
    h.open("carol", "carol:topic").await;
    let merge = h.tip("alice", "refs/pull/1/merge").await.unwrap();
    let writer = h.pulls.tracker.state.writer_for(
        Viewer::Anonymous,
        h.repository().await,
        PushOrigin::Server,
    );
    let delete = writer.write_all(|context| {
        let refs = context.refs.beginning_with("refs/pull/").iter();
        let updates = refs.map(|it| RefUpdate {
            name: it.name.clone(),
            old: Some(it.id),
            new: None,
        });
        Ok(Changes {
            updates: updates.collect(),
            pack: None,
        })
    });
    assert_eq!(delete.await.unwrap().len(), 2);
    h.get("/pulls/1").await;
    assert_eq!(h.tip("alice", "refs/pull/1/head").await, Some(head));
    assert_eq!(h.tip("alice", "refs/pull/1/merge").await, Some(merge));
    assert_eq!(h.timeline(1).await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_to_a_base_reaches_more_pull_requests_than_one_run_takes() {
    let h = Harness::start().await;
    h.git(&["checkout", "-q", "--detach"]).await;
    h.commit_here(&[("a.txt", "a\n")]).await;
    let (url, specs) = (
        h.url("alice"),
        Vec::from_iter((0..45).map(|n| format!("HEAD:refs/heads/b{n}"))),
    );
    h.git(
        &[
            vec!["push", "-q", &url],
            specs.iter().map(String::as_str).collect(),
        ]
        .concat(),
    )
    .await;
    for number in 0..45 {
        h.open("bob", &format!("b{number}")).await;
    }
    h.commit("main", &[("a.txt", "other\n")]).await;
    h.until(async || {
        column(&h.get("/pulls?limit=50").await, "mergeable") == ["false"; 45].join(" ")
    })
    .await;
    assert_eq!(h.git(&["ls-remote", &url, "refs/pull/*/merge"]).await, "");
}

/// Gives alice an SSH key, and returns the setting with which git uses it.
pub(crate) async fn ssh_setting(h: &Harness) -> String {
    let key = h.forge.path("key");
    let keygen = Command::new("ssh-keygen")
        .args(["-q", "-N", "", "-t", "ed25519", "-f"])
        .arg(&key)
        .status();
    assert!(keygen.unwrap().success());
    let text = std::fs::read_to_string(key.with_extension("pub")).unwrap();
    let new = NewKey {
        title: "laptop",
        text: &text,
        read_only: false,
    };
    let owner = KeyOwner::Account(h.repository().await.owner.id);
    h.forge.forge.keys.add(owner, new).await.unwrap();
    format!(
        "core.sshCommand=ssh -F /dev/null -i {} -o UserKnownHostsFile={} -o BatchMode=yes \
         -o StrictHostKeyChecking=accept-new -o IdentitiesOnly=yes -o IdentityAgent=none",
        key.display(),
        h.forge.path("known_hosts").display()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_write_mirrored_refs_but_not_those_of_a_pull_request() {
    let (h, head) = Harness::with_pull().await;
    let (next, ssh) = (h.commit_here(&[]).await, ssh_setting(&h).await);
    for url in [
        h.url("alice"),
        format!("ssh://git@{}/alice/project.git", h.forge.ssh),
    ] {
        for spec in [
            "HEAD:refs/pull/1/head",
            ":refs/pull/1/merge",
            "HEAD:refs/pull/1/other",
        ] {
            let refusal = fails(&h.work, &["-c", &ssh, "push", &url, spec]).await;
            assert!(
                refusal.contains("pull request #1 are read-only"),
                "{refusal}"
            );
        }
    }
    assert_eq!(h.tip("alice", "refs/pull/1/head").await, Some(head));
    h.git(&[
        "push",
        "-q",
        &h.url("alice"),
        "HEAD:refs/pull/7/head",
        "HEAD:refs/pull/12/merge",
    ])
    .await;
    let pushed = run(
        &h.work,
        &["push", "--progress", &h.url("alice"), "HEAD:refs/heads/a+b"],
    )
    .await;
    let hint = format!(
        "http://{}/alice/project/pulls/new?head=a%2Bb",
        h.forge.address
    );
    assert!(String::from_utf8_lossy(&pushed.stderr).contains(&hint));
    for page in ["branches", "compare/main...a+b"] {
        let html = h.forge.get(&format!("/alice/project/{page}")).await.text();
        assert!(
            html.contains("/alice/project/pulls/new?base=main&amp;head=a%2Bb"),
            "{page}"
        );
    }
    assert_eq!(h.open("bob", "a+b").await, 13);

    // A fork keeps the mirrored refs, and loses those of pull requests.
    h.fork("carol").await;
    h.until(async || h.tip("carol", "refs/pull/1/head").await.is_none())
        .await;
    for owner in ["alice", "carol"] {
        assert_eq!(h.tip(owner, "refs/pull/7/head").await.as_ref(), Some(&next));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_base_leaves_the_pull_request_open_for_another() {
    let (h, _) = Harness::with_pull().await;
    h.commit("stack", &[("s.txt", "s\n")]).await;
    h.send("bob", "PATCH /pulls/1", json!({ "base": "stack" }), 201)
        .await;
    h.git(&["push", "-q", &h.url("alice"), ":stack"]).await;
    h.until(async || !h.stored(1).await.has_base_branch).await;
    assert_has(
        &h.get("/pulls/1").await,
        json!({ "state": "open", "mergeable": false, "changed_files": 1 }),
    );
    let moved = h
        .send("bob", "PATCH /pulls/1", json!({ "base": "main" }), 201)
        .await;
    assert_eq!(moved.json()["mergeable"], true);
    h.send("bob", "PATCH /pulls/1", json!({ "state": "closed" }), 201)
        .await;
    assert_eq!(h.tip("alice", "refs/pull/1/merge").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revision_names_its_pusher_only_if_nobody_else_pushed() {
    let (h, _) = Harness::with_pull().await;
    let alice = h.viewer("alice").await.account();
    for (first, expected) in [("alice", alice), ("bob", None)] {
        // A closed pull request takes both pushes at once when it is reopened.
        h.send("bob", "PATCH /pulls/1", json!({ "state": "closed" }), 201)
            .await;
        for user in [first, "alice"] {
            h.commit_here(&[]).await;
            let url = h.forge.url(user, "alice/project.git");
            h.git(&["push", "-q", &url, "HEAD:topic"]).await;
        }
        h.send("bob", "PATCH /pulls/1", json!({ "state": "open" }), 201)
            .await;
        let (pull, newest) = (
            h.stored(1).await,
            Slice {
                limit: 1,
                offset: 0,
            },
        );
        let revisions = h.pulls.revisions(&pull, newest).await.unwrap();
        assert_eq!(revisions.items[0].actor, expected);
    }
}

//! Git traffic in the audit log. The clock stands still, so only the tests cause a flush.

use std::time::Duration;

use domain::audit::{AuditLog, Entry, Filter, Scope};
use platform_testkit::{TestForge, api};
use serde_json::json;

use crate::git::{commit, fails, git, sample};
use crate::ssh::client::{KeyFile, here, url};

async fn entries(forge: &TestForge, action: &str) -> Vec<Entry> {
    let filter = Filter {
        action: Some(action.to_owned()),
        ..Filter::default()
    };
    let found = AuditLog(&forge.forge.db).search(Scope::Site, &filter, None, 2000);
    found.await.unwrap().entries
}

/// Describes each git event by its action, kind of credential, ref and count.
async fn summary(forge: &TestForge) -> Vec<String> {
    let mut lines = Vec::new();
    for entry in entries(forge, "git.").await {
        assert_eq!(
            [&entry.actor_name, &entry.address, &entry.target],
            ["alice", "127.0.0.1", "alice/app"]
        );
        let details =
            ["credential", "ref", "count"].map(|name| entry.details.get(name)?.split(' ').next());
        let details = Vec::from_iter(details.into_iter().flatten()).join(" ");
        lines.push(format!("{} {details}", entry.action));
    }
    lines.sort();
    lines
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_are_written_together_at_shutdown() {
    let (mut forge, _clock) = TestForge::start_with_manual_clock().await;
    let (alice, key) = KeyFile::of_alice(&forge).await;
    let (ssh, work) = (key.git(&forge), forge.path("work"));
    let token = forge.token(&alice, &["write:repository"]).await;
    let http = format!("http://alice:{token}@{}/alice/app.git", forge.address);
    let over_ssh = url(&forge, "alice/app.git");
    sample(&work).await;
    git(&work, &["push", &http, "main"]).await;
    let clients = [
        ("a", &http, 0),
        ("b", &http, 2),
        ("c", &over_ssh, 0),
        ("d", &over_ssh, 2),
    ];
    for (name, remote, version) in clients {
        let version = format!("protocol.version={version}");
        git(
            here(&forge),
            &["-c", &ssh, "-c", &version, "clone", remote, name],
        )
        .await;
    }
    commit(&work, "new", "new").await;
    git(&work, &["-c", &ssh, "push", &over_ssh, "main"]).await;
    // The second fetch of each client transfers nothing.
    for (name, _, version) in [clients, clients].concat() {
        let version = format!("protocol.version={version}");
        git(&forge.path(name), &["-c", &ssh, "-c", &version, "fetch"]).await;
    }
    git(
        &work,
        &["-c", &ssh, "archive", "--remote", &over_ssh, "main"],
    )
    .await;
    api::call(
        &forge,
        "alice",
        "GET /repos/alice/app/archive/main.zip",
        200,
    )
    .await;
    fails(
        here(&forge),
        &["clone", &forge.anonymous_url("alice/app.git")],
    )
    .await;
    assert!(summary(&forge).await.is_empty());
    forge.stop().await;
    let expected = [
        "git.archive password main",
        "git.archive ssh_key main",
        "git.clone ssh_key 2",
        "git.clone token 2",
        "git.fetch ssh_key 2",
        "git.fetch token 2",
        "git.push ssh_key refs/heads/main",
        "git.push token refs/heads/main",
    ];
    assert_eq!(summary(&forge).await, expected);
    let clones = entries(&forge, "git.clone").await;
    for action in ["token.create", "ssh_key.create"] {
        let created = entries(&forge, action).await.remove(0);
        assert!(
            clones
                .iter()
                .any(|it| it.details["credential"] == created.details["credential"])
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn force_pushes_and_deletions_are_written_before_they_are_acknowledged() {
    let (forge, _clock) = TestForge::start_with_manual_clock().await;
    forge.user("alice").await;
    let (remote, work) = (forge.url("alice", "alice/app.git"), forge.path("work"));
    sample(&work).await;
    git(&work, &["push", &remote, "main", "main~1:refs/tags/t"]).await;
    let branch = json!({ "new_branch_name": "topic" });
    api::send(
        &forge,
        "alice",
        "POST /repos/alice/app/branches",
        branch,
        201,
    )
    .await;
    // The name conflicts with a branch, so only the other two refs change.
    let refused = "main:refs/heads/topic/below";
    fails(
        &work,
        &["push", "-f", &remote, refused, "main~2:main", "main:t"],
    )
    .await;
    let forced = entries(&forge, "git.force_push").await;
    let main = forced
        .iter()
        .find(|it| it.details["ref"] == "refs/heads/main");
    for (detail, revision) in [("before", "main"), ("after", "main~2")] {
        assert_eq!(
            main.unwrap().details[detail],
            git(&work, &["rev-parse", revision]).await
        );
    }
    git(&work, &["push", &remote, ":topic"]).await;
    let expected = [
        "git.delete_ref password refs/heads/topic",
        "git.force_push password refs/heads/main",
        "git.force_push password refs/tags/t",
        "git.push password refs/heads/main",
        "git.push password refs/heads/topic",
        "git.push password refs/tags/t",
    ];
    assert_eq!(summary(&forge).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_of_many_refs_is_summarized_and_written_in_the_background() {
    let (forge, clock) = TestForge::start_with_manual_clock().await;
    forge.user("alice").await;
    let (remote, work) = (forge.url("alice", "alice/app.git"), forge.path("work"));
    sample(&work).await;
    let tags = Vec::from_iter((0..1005).map(|number| format!("main:refs/tags/{number}")));
    let mut arguments = vec!["push", "-q", &remote];
    arguments.extend(tags.iter().map(String::as_str));
    git(&work, &arguments).await;
    let written = async {
        while entries(&forge, "git.push").await.len() < 1001 {
            clock.advance(Duration::from_millis(100));
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(120), written)
        .await
        .unwrap();
    let all = entries(&forge, "git.push").await;
    let further = all.iter().filter_map(|it| it.details.get("further_refs"));
    assert_eq!(Vec::from_iter(further), ["5"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_ref_of_a_large_deletion_is_written_before_the_push_returns() {
    let (forge, _clock) = TestForge::start_with_manual_clock().await;
    forge.user("alice").await;
    let (remote, work) = (forge.url("alice", "alice/app.git"), forge.path("work"));
    sample(&work).await;
    for source in ["main", ""] {
        let tags = Vec::from_iter((0..1005).map(|number| format!("{source}:refs/tags/{number}")));
        let mut arguments = vec!["push", "-q", &remote];
        arguments.extend(tags.iter().map(String::as_str));
        git(&work, &arguments).await;
    }
    let tip = git(&work, &["rev-parse", "main"]).await;
    let deleted = entries(&forge, "git.delete_ref").await;
    assert_eq!(deleted.len(), 1005);
    assert!(deleted.iter().all(|it| it.details["before"] == tip));
}

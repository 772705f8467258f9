//! Fetching objects that no ref reaches, with real git.

use platform_testkit::api;
use serde_json::json;

use crate::clone_and_push::filled;
use crate::git::{commit, fails, git};
use crate::ssh::client::{KeyFile, here, url};

#[tokio::test(flavor = "multi_thread")]
async fn a_partial_clone_survives_a_force_push_over_every_protocol() {
    let forge = filled().await;
    let reader = forge.user("bob").await;
    let key = KeyFile::new(&forge, "key").await;
    let ssh = key.of_account(&forge, &reader).await.git(&forge);
    let work = forge.path("work");
    commit(&work, "replaced.txt", "a day of work").await;
    git(&work, &["push", "-q", "origin", "HEAD:refs/heads/topic"]).await;
    let replaced = git(&work, &["rev-parse", "HEAD"]).await;
    let remotes = [
        forge.anonymous_url("alice/project.git"),
        url(&forge, "alice/project.git"),
    ];
    let mut clones = Vec::new();
    for remote in &remotes {
        for version in ["protocol.version=0", "protocol.version=2"] {
            let name = format!("partial-{}", clones.len());
            let options = ["clone", "-q", "-c", &ssh, "-c", version];
            let clone = ["--filter=tree:0", "--no-checkout", remote, &name];
            git(here(&forge), &[&options[..], &clone].concat()).await;
            clones.push((forge.path(&name), remote, version));
        }
    }
    git(&work, &["push", "-qf", "origin", "HEAD~1:refs/heads/topic"]).await;
    for (number, (clone, remote, version)) in clones.into_iter().enumerate() {
        let shown = ["-c", version, "show", "origin/topic:replaced.txt"];
        assert_eq!(git(&clone, &shown).await, "a day of work");
        let name = format!("empty-{number}");
        git(here(&forge), &["init", "-q", &name]).await;
        let fetch = ["-c", &ssh, "-c", version, "fetch", "-q", remote, &replaced];
        git(&forge.path(&name), &fetch).await;
        git(
            &forge.path(&name),
            &["fsck", "--connectivity-only", &replaced],
        )
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_and_its_parent_do_not_serve_each_others_later_commits() {
    let forge = filled().await;
    forge.user("bob").await;
    api::send(
        &forge,
        "bob",
        "POST /repos/alice/project/forks",
        json!({}),
        202,
    )
    .await;
    let (work, empty) = (forge.path("work"), forge.path("empty"));
    git(here(&forge), &["init", "-q", "empty"]).await;
    let remote = |user: &str| forge.url(user, &format!("{user}/project.git"));
    for (owner, other) in [("alice", "bob"), ("bob", "alice")] {
        commit(&work, "own.txt", owner).await;
        git(
            &work,
            &["push", "-q", &remote(owner), "HEAD:refs/heads/own"],
        )
        .await;
        for revision in ["HEAD", "HEAD^{tree}", "HEAD:own.txt"] {
            let id = git(&work, &["rev-parse", revision]).await;
            let refused = fails(&empty, &["fetch", &remote(other), &id]).await;
            assert!(refused.contains("not our ref"), "{refused}");
        }
        git(&work, &["reset", "-q", "--hard", "HEAD~1"]).await;
    }
}

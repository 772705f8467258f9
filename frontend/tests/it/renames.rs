//! Former names of repositories redirect.

use serde_json::json;

use crate::api_client::{call, listed, send};
use crate::clone_and_push::{create, filled};
use crate::forge::TestForge;
use crate::git::{commit, fails, git, run};
use crate::lfs::{bytes, cloned, with_large_file};
use crate::site;
use crate::ssh::client::{KeyFile, stderr, url};

async fn rename(forge: &TestForge, from: &str, to: &str) {
    let line = format!("PATCH /repos/alice/{from}");
    send(forge, "alice", &line, json!({"name": to}), 200).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn git_reaches_the_repository_by_any_former_name_and_shows_a_hint() {
    let forge = filled().await;
    let alice = forge
        .forge
        .accounts
        .by_name("alice")
        .await
        .unwrap()
        .unwrap();
    let key = KeyFile::new(&forge, "key")
        .await
        .of_account(&forge, &alice)
        .await;
    let (work, ssh) = (forge.path("work"), key.git(&forge));
    rename(&forge, "project", "second").await;
    rename(&forge, "second", "third").await;
    let present = forge.url("alice", "alice/third.git");
    for (number, remote) in [
        forge.url("alice", "alice/project.git"),
        forge.url("alice", "alice/SECOND"),
        url(&forge, "alice/project.git"),
        present.clone(),
    ]
    .iter()
    .enumerate()
    {
        commit(&work, "remote.txt", remote).await;
        let clone = format!("../clone{number}");
        for arguments in [["push", remote, "main"], ["clone", remote, &clone]] {
            let output = run(&work, &[&["-c", &ssh], &arguments[..]].concat()).await;
            let text = stderr(&output);
            assert!(output.status.success(), "{text}");
            assert_eq!(
                text.contains("renamed to alice/third"),
                *remote != present,
                "{text}"
            );
        }
        let tip = git(&work, &["rev-parse", "HEAD"]).await;
        assert!(
            git(&work, &["ls-remote", &present, "main"])
                .await
                .starts_with(&tip)
        );
    }
    assert_eq!(
        listed(&forge, "alice", "/user/repos", "name").await,
        "third"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn large_files_are_pushed_and_fetched_by_a_former_name() {
    let forge = site::start().await;
    create(&forge, &forge.user("alice").await, "old", true).await;
    rename(&forge, "old", "new").await;
    let (work, content) = (forge.path("work"), bytes(1, 3000));
    with_large_file(&work, &content).await;
    git(
        &work,
        &["push", &forge.url("alice", "alice/old.git"), "main"],
    )
    .await;
    for name in ["old", "new"] {
        let remote = forge.url("alice", &format!("alice/{name}.git"));
        assert_eq!(cloned(&forge, &remote, name).await, content);
    }
    assert_eq!(listed(&forge, "alice", "/user/repos", "name").await, "new");
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_and_pages_redirect_only_those_who_may_see_the_new_name() {
    let forge = filled().await;
    let bob = forge.user("bob").await;
    rename(&forge, "project", "moved").await;
    let paths = [
        "/alice/project",
        "/alice/project/src/branch/main/alice/project",
        "/api/v1/repos/alice/project/contents/a%20b?ref=v1",
    ];
    for path in paths {
        let response = forge.get(path).await;
        let expected = format!(
            "http://forge.example{}",
            path.replacen("project", "moved", 1)
        );
        assert_eq!(
            (response.status, response.header("location")),
            (301, Some(&*expected))
        );
        assert!(
            response
                .header("cache-control")
                .unwrap()
                .contains("no-store")
        );
    }
    call(&forge, "alice", "DELETE /repos/alice/project", 307).await;
    send(
        &forge,
        "alice",
        "PATCH /repos/alice/moved",
        json!({"private": true}),
        200,
    )
    .await;
    for path in paths {
        let (hidden, missing) = (
            forge.get(path).await,
            forge.get(&path.replace("project", "none")).await,
        );
        assert_eq!((hidden.status, hidden.header("location")), (404, None));
        assert_eq!(hidden.text(), missing.text());
    }
    call(&forge, "bob", "GET /repos/alice/project", 404).await;
    call(&forge, "alice", "GET /repos/alice/project", 301).await;
    let key = KeyFile::new(&forge, "key")
        .await
        .of_account(&forge, &bob)
        .await;
    for remote in [
        forge.url("bob", "alice/project"),
        url(&forge, "alice/project"),
    ] {
        let text = fails(
            &forge.path("work"),
            &["-c", &key.git(&forge), "fetch", &remote],
        )
        .await;
        assert!(
            text.contains("not found") && !text.contains("moved"),
            "{text}"
        );
    }
}

#[tokio::test]
async fn a_former_name_can_be_taken_again() {
    let forge = site::start().await;
    let alice = forge.user("alice").await;
    create(&forge, &alice, "a", false).await;
    for (from, to) in [("a", "b"), ("b", "c"), ("c", "d"), ("d", "e"), ("e", "D")] {
        rename(&forge, from, to).await;
    }
    send(
        &forge,
        "alice",
        "POST /user/repos",
        json!({"name": "A"}),
        201,
    )
    .await;
    send(
        &forge,
        "alice",
        "POST /repos/alice/d/forks",
        json!({"name": "b"}),
        202,
    )
    .await;
    rename(&forge, "a", "c").await;
    let moved = call(&forge, "", "GET /repos/alice/a", 301).await;
    assert!(moved.header("location").unwrap().ends_with("/alice/c"));
    assert_eq!(
        listed(&forge, "", "/users/alice/repos", "name").await,
        "b c D"
    );
    // The redirects to the first repository do not come back.
    for name in ["b", "c"] {
        call(&forge, "alice", &format!("DELETE /repos/alice/{name}"), 204).await;
        call(&forge, "", &format!("GET /repos/alice/{name}"), 404).await;
    }
    call(&forge, "", "GET /repos/alice/e", 301).await;
}

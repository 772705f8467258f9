//! Push protection.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use domain::audit::{AuditLog, Filter, Scope as AuditScope};
use platform_testkit::git::run;
use review_findings::{DismissReason, PushProtection, Scope};
use review_testkit::Harness;
use serde_json::json;

use crate::review_security::{set_mode, start, token};

/// Pushes to a repository of alice, asserts whether that succeeds, and returns git's messages.
pub(crate) async fn push(harness: &Harness, line: &str, is_accepted: bool) -> String {
    let (name, rest) = line.split_once(' ').unwrap();
    let url = harness.forge.url("alice", &format!("alice/{name}.git"));
    let words = Vec::from_iter(["push", &url].into_iter().chain(rest.split(' ')));
    let output = run(&harness.work, &words).await;
    let text = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.success(), is_accepted, "{line}: {text}");
    assert!(!text.contains("ghp_"), "{text}");
    text
}

#[tokio::test(flavor = "multi_thread")]
async fn a_push_warns_only_of_the_secrets_that_it_adds() {
    let harness = start().await;
    let commit = harness
        .commit_here(&[("a.py", &format!("\n{}", token(1)))])
        .await;
    let text = push(&harness, "project HEAD:refs/heads/one", true).await;
    assert!(
        text.contains(&format!(
            "GitHub token in commit {} at a.py:2",
            &commit[..10]
        )),
        "{text}"
    );
    // The secret moves to another file, on a new branch that builds on the first.
    harness
        .commit_here(&[("a.py", ""), ("b.py", &token(1))])
        .await;
    let text = push(&harness, "project HEAD:refs/heads/two", true).await;
    assert!(!text.contains("secret"), "{text}");
    // A merge adds only what none of its parents has.
    harness.checkout("main").await;
    harness.commit_here(&[("c.py", "")]).await;
    harness.git(&["merge", "-q", "--no-commit", &commit]).await;
    harness.commit_here(&[("d.py", &token(2))]).await;
    let text = push(&harness, "project HEAD:main", true).await;
    assert!(text.contains("d.py:1") && !text.contains("a.py"), "{text}");

    set_mode(&harness, PushProtection::Off).await;
    harness.commit_here(&[("e.py", &token(3))]).await;
    let text = push(&harness, "project HEAD:main", true).await;
    assert!(!text.contains("secret"), "{text}");

    // The server's mode is `warn`, but a setting that cannot be read may be `block`.
    let corrupt = platform_db::sql!("UPDATE security_settings SET settings = 'not JSON'");
    harness.findings.db.execute(corrupt).await.unwrap();
    harness.commit_here(&[("f.py", &token(4))]).await;
    push(&harness, "project HEAD:main", false).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn block_refuses_sure_secrets_unless_they_are_bypassed_or_dismissed() {
    let harness = start().await;
    set_mode(&harness, PushProtection::Block).await;
    let generic = crate::review_security::samples::expand("password = '<h32>'\n", 1);
    harness.commit_here(&[("a.py", &generic)]).await;
    let text = push(&harness, "project HEAD:main", true).await;
    assert!(text.contains("Possible secret"), "{text}");

    let commit = harness.commit_here(&[("b.py", &token(1))]).await;
    let head = harness.commit_here(&[("b.py", "")]).await;
    harness.git(&["tag", "-am", "first", "v1"]).await;
    let place = format!("commit {} at b.py:1; remove", &commit[..10]);
    for line in [
        "project HEAD:main",
        "project v1 HEAD~2:refs/heads/clean",
        "project.wiki HEAD:refs/heads/main",
        "created HEAD:refs/heads/main",
    ] {
        let text = push(&harness, line, false).await;
        assert!(
            text.contains(&place) && text.contains("-o secret-scanning.bypass="),
            "{text}"
        );
    }
    assert_eq!(harness.tip("alice", "refs/heads/clean").await, None);
    let files = json!({ "content": STANDARD.encode(token(2)) });
    let refused = harness
        .send("alice", "POST /contents/c.py", files, 403)
        .await;
    assert!(refused.message().contains("at c.py:1"));

    let bypass = "HEAD:refs/heads/main -o secret-scanning.bypass";
    push(&harness, &format!("project {bypass}=revoked"), true).await;
    push(&harness, &format!("created {bypass}"), true).await;
    let (log, filter) = (AuditLog(&harness.findings.db), Filter::default());
    let log = log.search(AuditScope::Site, &filter, None, 100).await;
    let mut entries = log.unwrap().entries;
    entries.retain(|it| it.action == "push_protection.bypass" && it.actor_name == "alice");
    let reasons = Vec::from_iter(entries.iter().map(|it| &it.details["reason"]));
    assert_eq!(reasons, ["", "revoked"]);

    harness.wait_for_scan(Scope::DefaultBranch, &head).await;
    harness.commit_here(&[("b.py", &token(1))]).await;
    push(&harness, "project HEAD:main", false).await;
    let (findings, repository) = (&harness.findings, harness.repository().await);
    let stored = harness.stored(Scope::DefaultBranch).await;
    let (alice, reason) = (repository.owner.id, Some((DismissReason::Revoked, "")));
    let dismissal = findings.set_dismissal(&repository, &stored[0], alice, reason);
    dismissal.await.unwrap();
    push(&harness, "project HEAD:main", true).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn block_refuses_a_secret_below_very_deep_directories() {
    let harness = start().await;
    set_mode(&harness, PushProtection::Block).await;
    let deep = format!("{}a.py", "d/".repeat(300));
    harness.commit_here(&[(&deep, &token(1))]).await;
    let text = push(&harness, "project HEAD:main", false).await;
    assert!(text.contains("found a secret"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn block_refuses_a_secret_that_the_server_would_store_in_lfs() {
    let harness = start().await;
    set_mode(&harness, PushProtection::Block).await;
    for (path, content, status) in [
        (".gitattributes", "*.py filter=lfs\n", 201),
        ("a.py", &token(1), 403),
        ("a.py", "t = 1\n", 201),
    ] {
        let file = json!({ "content": STANDARD.encode(content) });
        let line = format!("POST /contents/{path}");
        let response = harness.send("alice", &line, file, status).await;
        assert_eq!(response.text().contains("at a.py:1"), status == 403);
    }
    let (lfs, repository) = (&harness.forge.forge.lfs, harness.repository().await);
    assert_eq!(lfs.size(repository.key).await.unwrap(), (1, 6));
}

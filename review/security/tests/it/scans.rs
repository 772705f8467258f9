//! The scanners of pull requests, default branches and other refs.

use std::time::Duration;

use review_findings::{PushProtection, Scope, State};
use review_testkit::Harness;

use crate::review_security::push::push;
use crate::review_security::{UNSAFE, import, set_mode, start, token};

/// Waits until the open findings of a scope are those at these places.
pub(crate) async fn wait_for(harness: &Harness, scope: Scope, expected: &[&str]) {
    let mut places = Vec::new();
    for _ in 0..6000 {
        harness.forge.run_jobs().await;
        let open = harness
            .stored(scope)
            .await
            .into_iter()
            .filter(|it| it.state == State::Open);
        places = open.map(|it| format!("{}:{}", it.path, it.line)).collect();
        places.sort();
        if places == expected {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("expected {expected:?}, found {places:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn pull_requests_report_what_they_add_and_secrets_stay_open() {
    let (harness, main) = (start().await, Scope::DefaultBranch);
    harness
        .commit("main", &[("app.py", UNSAFE), ("old.py", &token(1))])
        .await;
    wait_for(&harness, main, &["app.py:2", "old.py:1"]).await;

    let first = harness
        .commit("topic", &[("gone.py", &token(2)), ("kept.py", &token(3))])
        .await;
    let (twice, moved) = (UNSAFE.repeat(2), format!("\n{}", token(3)));
    let head = harness
        .commit(
            "topic",
            &[("gone.py", ""), ("kept.py", &moved), ("app.py", &twice)],
        )
        .await;
    let pull = Scope::Pull(harness.open("alice", "topic").await);
    wait_for(&harness, pull, &["app.py:4", "gone.py:1", "kept.py:2"]).await;
    let mut stored = harness.stored(pull).await;
    stored.retain(|it| it.path != "app.py");
    assert_eq!(
        [&stored[0], &stored[1]].map(|it| &it.commit_sha),
        [&first, &head]
    );
    assert!(stored[0].description.contains("A later commit removes it"));
    assert!(
        !stored[1].description.contains("later")
            && !format!("{stored:?}").contains(&token(3)[9..20])
    );

    // Removing them from the default branch fixes the weakness, but not the secret.
    harness
        .commit("main", &[("app.py", ""), ("old.py", "")])
        .await;
    harness.commit_here(&[("tagged.py", &token(4))]).await;
    push(&harness, "project HEAD:refs/tags/v1", true).await;
    wait_for(
        &harness,
        main,
        &["gone.py:1", "kept.py:1", "old.py:1", "tagged.py:1"],
    )
    .await;

    harness.checkout("main").await;
    harness.commit_here(&[("clean.py", "")]).await;
    harness.push("topic").await;
    wait_for(&harness, pull, &[]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_history_needs_a_bypass_and_is_scanned_in_rounds() {
    let harness = start().await;
    let text = |index| {
        if index == 0 {
            token(1)
        } else {
            format!("{index}")
        }
    };
    import(
        &harness.work,
        (0..2010).map(|index| ("a.txt".to_owned(), text(index))),
    );
    let text = push(&harness, "project.wiki long:refs/heads/main", true).await;
    assert!(text.contains("warning: only a part of this push"), "{text}");
    set_mode(&harness, PushProtection::Block).await;
    let text = push(&harness, "project +long:main", false).await;
    assert!(
        text.contains("cannot check this push: more than 2000 commits"),
        "{text}"
    );
    let text = push(
        &harness,
        "project +long:main -o secret-scanning.bypass",
        true,
    )
    .await;
    assert!(
        text.contains("the audit log records") && text.contains("searched in full"),
        "{text}"
    );
    wait_for(&harness, Scope::DefaultBranch, &["a.txt:1"]).await;
    assert_eq!(
        harness.stored(Scope::DefaultBranch).await[0].sources,
        ["secrets-history"]
    );
}

#[tokio::test]
async fn code_in_unsupported_languages_is_counted_as_not_checked() {
    let harness = start().await;
    let key = harness.repository().await.key;
    let unchecked = async |scope: Scope, commit: String| {
        harness.wait_for_scan(scope, &commit).await;
        let scans = harness.findings.scans(key, scope).await.unwrap();
        let scan = scans.iter().find(|it| it.source == "sast").unwrap();
        let first = scan.unchecked().next().unwrap();
        format!("{} {first}", scan.unchecked_count)
    };
    let names = Vec::from_iter((100..220).map(|it| format!("{it}.rb")));
    let mut files = Vec::from_iter(names.iter().map(|it| (it.as_str(), "a")));
    files.extend([("spec/a.rb", "a"), ("vendor/a.rb", "a"), ("a.md", "a")]);
    // The second push changes a file that is counted, but not listed.
    for files in [files, vec![("219.rb", "b")]] {
        let commit = harness.commit("main", &files).await;
        assert_eq!(
            unchecked(Scope::DefaultBranch, commit).await,
            "120 100.rb: unsupported language (Ruby)"
        );
    }
    let head = harness.commit("topic", &[("A.kt", "a")]).await;
    let pull = Scope::Pull(harness.open("bob", "topic").await);
    assert_eq!(
        unchecked(pull, head).await,
        "1 A.kt: unsupported language (Kotlin)"
    );
}

#[tokio::test]
async fn a_marker_or_a_long_line_hides_no_change() {
    let harness = start().await;
    let code = |comment: &str| format!("// {comment}\neval(req.body)\n");
    let (marked, long) = (code("@generated"), code(&"a ".repeat(2000)));
    let files = [("a.js", &*marked), ("b.js", &*long), ("c.min.js", &*long)];
    harness.commit("topic", &files).await;
    let pull = Scope::Pull(harness.open("bob", "topic").await);
    wait_for(&harness, pull, &["a.js:2", "b.js:2"]).await;
}

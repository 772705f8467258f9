//! The scanners of pull requests, default branches and other refs.

use std::time::Duration;

use platform_db::{Batch, sql};
use platform_testkit::api;
use review_findings::{DismissReason, Gate, PushProtection, Scope, State};
use review_testkit::Harness;
use serde_json::json;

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
async fn a_long_history_is_searched_to_its_first_commit() {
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
    assert!(text.contains("at a.txt:1"), "{text}");
    set_mode(&harness, PushProtection::Block).await;
    let text = push(&harness, "project +long:main", false).await;
    assert!(text.contains("push protection found a secret"), "{text}");
    let text = push(
        &harness,
        "project +long:main -o secret-scanning.bypass",
        true,
    )
    .await;
    assert!(text.contains("the audit log records"), "{text}");
    wait_for(&harness, Scope::DefaultBranch, &["a.txt:1"]).await;
    assert_eq!(
        harness.stored(Scope::DefaultBranch).await[0].sources,
        ["secrets-history"]
    );

    // All commits after the first are clean.
    push(
        &harness,
        "clean long~2009:refs/heads/main -o secret-scanning.bypass",
        true,
    )
    .await;
    let text = push(&harness, "clean long:main", true).await;
    assert!(!text.contains("secret"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fork_searches_only_the_old_commits_that_its_parent_has_findings_in() {
    let harness = start().await;
    import(
        &harness.work,
        (0..120).map(|it| {
            (
                format!("{it}.txt"),
                if it < 2 { token(it) } else { it.to_string() },
            )
        }),
    );
    push(&harness, "project +long:main", true).await;
    wait_for(&harness, Scope::DefaultBranch, &["0.txt:1", "1.txt:1"]).await;
    let findings = &harness.findings;
    harness.forge.run_jobs().await;
    // A second search of the history would find this one again.
    findings
        .db
        .execute(sql!(
            "DELETE FROM security_findings WHERE file_path = '1.txt'"
        ))
        .await
        .unwrap();
    let fork = fork(&harness).await;
    let mut batch = Batch::new();
    findings
        .request_scan(&mut batch, fork, Scope::DefaultBranch)
        .unwrap();
    findings.db.execute(batch).await.unwrap();
    harness.forge.run_jobs().await;
    let paths = sql!(
        "SELECT file_path FROM security_findings WHERE repository_id = $1",
        fork
    );
    assert_eq!(
        findings.db.fetch_all::<String>(paths).await.unwrap(),
        ["0.txt"]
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

#[tokio::test]
async fn only_the_gaps_and_weaknesses_that_a_change_creates_block_it() {
    let harness = start().await;
    let large = "a\n".repeat(1_100_000);
    let view = |name: &str| {
        format!(
            "def {name}(cursor, request):\n    q = 'SELECT a FROM ' + request.args['{name}']\n    cursor.execute(q)\n"
        )
    };
    let broken = ".github/workflows/old.yml";
    let base = [
        ("old.vue", "a"),
        ("old.py", &large),
        (broken, "on: ["),
        ("grown.py", "a"),
        ("moved.rb", "b"),
        ("run.sh", "c"),
        ("spec/a.rb", "d"),
        ("app.py", &view("one")),
    ];
    harness.commit("main", &base).await;
    for (from, to) in [
        ("moved.rb", "there.rb"),
        ("run.sh", "run.rb"),
        ("spec/a.rb", "a.rb"),
    ] {
        harness.git(&["mv", from, to]).await;
    }
    let changed = [
        ("old.vue", "e"),
        ("old.py", &large[2..]),
        (broken, "on: [["),
        ("grown.py", &large),
        ("new.vue", "f"),
    ];
    let head = harness.commit_here(&changed).await;
    harness.push("topic").await;
    let scope = Scope::Pull(harness.open("bob", "topic").await);
    harness.wait_for_scan(scope, &head).await;
    let repository = harness.repository().await;
    let pull = harness.pulls.find(&repository, 1).await.unwrap().unwrap();
    let created = ["a.rb", "grown.py", "new.vue", "run.rb"].map(str::to_owned);
    let gate = harness.findings.gate(&repository, &pull).await.unwrap();
    assert_eq!(gate, Gate::Unchecked(created.into()));
    let scans = harness.findings.scans(repository.key, scope).await.unwrap();
    assert_eq!((&*scans[0].source, scans[0].unchecked_count), ("sast", 8));

    // The diff shows the last line of the new function as unchanged.
    harness.commit("topic", &[("app.py", &view("two"))]).await;
    wait_for(&harness, scope, &["app.py:3"]).await;
}

#[tokio::test]
async fn a_dismissal_covers_no_new_request_data_and_no_further_action() {
    let (harness, main) = (start().await, Scope::DefaultBranch);
    let code = "def find(cursor, request):\n    name = request.args['name']\n    q = 'SELECT a FROM ' + request.headers['t']\n    pass\n    cursor.execute(q)\n";
    let workflow = "on: push\njobs:\n  a:\n    runs-on: linux\n    steps:\n      - uses: x/a@v1\n      - uses: x/b@v1\n";
    let changes = [
        (
            ".github/workflows/a.yml",
            workflow,
            "b@v1",
            "b@v1\n      - uses: x/c@v1\n      - uses: x/d@v1",
        ),
        ("added.py", code, "pass", "q += name"),
        ("edited.py", code, "headers", "args"),
        ("harmless.py", code, "pass", "log(name)"),
    ];
    let first = harness
        .commit("main", &changes.map(|it| (it.0, it.1)))
        .await;
    harness.wait_for_scan(main, &first).await;
    let repository = harness.repository().await;
    for finding in harness.stored(main).await {
        let (alice, reason) = (repository.owner.id, Some((DismissReason::WontFix, "")));
        harness
            .findings
            .set_dismissal(&repository, &finding, alice, reason)
            .await
            .unwrap();
    }
    let changed = changes.map(|it| (it.0, it.1.replace(it.2, it.3)));
    harness
        .commit("topic", &changed.each_ref().map(|it| (it.0, it.1.as_str())))
        .await;
    let pull = Scope::Pull(harness.open("bob", "topic").await);
    wait_for(
        &harness,
        pull,
        &[".github/workflows/a.yml:8", "added.py:5", "edited.py:5"],
    )
    .await;
    harness.push("main").await;
    wait_for(
        &harness,
        main,
        &[".github/workflows/a.yml:6", "added.py:5", "edited.py:5"],
    )
    .await;
}

async fn fork(harness: &Harness) -> domain::RepositoryKey {
    let line = "POST /repos/alice/project/forks";
    api::send(&harness.forge, "bob", line, json!({}), 202).await;
    let parent = harness.repository().await.key;
    let query = sql!("SELECT id FROM repositories WHERE fork_of = $1", parent);
    harness.findings.db.fetch_one(query).await.unwrap()
}

#[tokio::test]
async fn a_fork_analyses_only_the_files_that_are_not_clean_in_its_parent() {
    let (harness, main) = (start().await, Scope::DefaultBranch);
    harness
        .commit(
            "main",
            &[
                ("found.py", UNSAFE),
                ("same.py", UNSAFE),
                ("other.py", UNSAFE),
            ],
        )
        .await;
    wait_for(&harness, main, &["found.py:2", "other.py:2", "same.py:2"]).await;
    let (fork, findings) = (fork(&harness).await, &harness.findings);
    harness.commit("main", &[("other.py", "pass\n")]).await;
    wait_for(&harness, main, &["found.py:2", "same.py:2"]).await;
    harness.forge.run_jobs().await;
    // Another analysis of `same.py` would bring its finding back.
    let mut batch = Batch::from(vec![
        sql!(
            "DELETE FROM security_findings WHERE file_path <> 'found.py' OR repository_id = $1",
            fork
        ),
        sql!("DELETE FROM security_scans WHERE repository_id = $1", fork),
    ]);
    findings.request_scan(&mut batch, fork, main).unwrap();
    findings.db.execute(batch).await.unwrap();
    harness.forge.run_jobs().await;
    let paths =
        "SELECT file_path FROM security_findings WHERE repository_id = $1 ORDER BY file_path";
    let paths: Vec<String> = findings.db.fetch_all(sql!(paths, fork)).await.unwrap();
    assert_eq!(paths, ["found.py", "other.py"]);
}

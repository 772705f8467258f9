//! The identity of findings through changes, renames and scopes.

use platform_db::sql;
use review_findings::{DismissReason, Scope, State};
use review_testkit::Harness;

use crate::review_findings::{MAIN, listed, scan, start};

/// A file before and after a change, with `|` between lines. `!` marks the dismissed finding.
#[rustfmt::skip]
const CHANGES: &[(&str, &str, &str)] = &[
    ("new-above", "def a():| q=1| BAD!", "def b():| q=2| BAD|def a():| q=1| BAD!"),
    ("new-below", "def a():| q=1| BAD!", "def a():| q=1| BAD!|def b():| q=2| BAD"),
    ("copied", "def a():| q=1| BAD!", "def b():| q=1| BAD|def a():| q=1| BAD!"),
    ("replaced", "def a():| q=1| BAD!", "def b():| q=2| BAD"),
    ("fixed-and-new", "def a():| q=1| BAD!", "def a():| q=1| ok|def b():| q=2| BAD"),
    ("swapped", "def a():| BAD!|def b():| BAD", "def b():| BAD|def a():| BAD!"),
    ("other-class", "class A:| def f():|  BAD!", "class B:| def f():|  BAD|class A:| def f():|  BAD!"),
    ("braces", "int a()|{| q=1| BAD!|}", "int b()|{| q=2| BAD|}|int a()|{| q=1| BAD!|}"),
    ("same-function", "def a():| q=1| BAD!", "def a():| q=2| BAD| q=1| BAD!"),
    ("function-renamed", "def a():| q=1| BAD!", "def b():| q=1| BAD!"),
    ("edited-around", "def a():| q=1| BAD!", "def a(x):| q=1| log| if x:|  BAD!"),
    ("first-fixed", "a|BAD|b|BAD!|c|BAD", "a|ok|b|BAD!|c|BAD"),
    ("dismissed-fixed", "a|BAD!|b|BAD|c|BAD", "a|ok|b|BAD|c|BAD"),
    ("adjacent", "BAD|BAD!|BAD", "ok|BAD!|BAD"),
    ("periodic", "a|BAD|a|BAD!|a|BAD", "a|ok|a|BAD!|a|BAD"),
    ("inner-spaces", "a|BAD(q)!", "b|BAD( q )|a|BAD(q)!"),
    ("line-endings", "def a():| BAD!", "\u{feff}def a():\r|\tBAD!\r"),
];

fn content(text: &str) -> String {
    text.replace('|', "\n").replace('!', "") + "\n"
}

async fn dismiss(harness: &Harness, scope: Scope, path: &str, line: usize) {
    let (stored, repository) = (harness.stored(scope).await, harness.repository().await);
    let finding = stored
        .iter()
        .find(|it| it.path == path && it.line as usize == line);
    let (alice, reason) = (
        repository.owner.id,
        Some((DismissReason::FalsePositive, "")),
    );
    let dismissal = harness
        .findings
        .set_dismissal(&repository, finding.unwrap(), alice, reason);
    dismissal.await.unwrap();
}

#[tokio::test]
async fn a_dismissal_of_an_earlier_release_stays_with_its_code_through_every_change() {
    let (harness, _) = start().await;
    for (path, before, _) in CHANGES {
        std::fs::write(harness.work.join(path), content(before)).unwrap();
    }
    scan(&harness, &[]).await;
    for (path, before, after) in CHANGES {
        let line = before.split('|').position(|it| it.contains('!')).unwrap();
        dismiss(&harness, MAIN, path, line + 1).await;
        std::fs::write(harness.work.join(path), content(after)).unwrap();
    }
    let released = sql!("UPDATE security_findings SET content_key = NULL");
    harness.findings.db.execute(released).await.unwrap();
    let head = harness.commit_here(&[]).await;
    harness.push("topic").await;
    let pull = Scope::Pull(harness.open("bob", "topic").await);
    harness.wait_for_scan(pull, &head).await;
    harness.push("main").await;
    harness.wait_for_scan(MAIN, &head).await;
    for scope in [pull, MAIN] {
        let stored = harness.stored(scope).await;
        for (path, _, after) in CHANGES {
            let lines = after.split('|').zip(1..).filter(|it| it.0.contains("BAD"));
            let expected = Vec::from_iter(lines.map(|it| (it.1, it.0.contains('!'))));
            let present = stored
                .iter()
                .filter(|it| it.path == *path && it.resolved_at.is_none());
            let found = Vec::from_iter(present.map(|it| (it.line, it.state == State::Dismissed)));
            assert_eq!(found, expected, "{path} in {scope:?}");
        }
    }
}

#[tokio::test]
async fn a_dismissal_follows_its_file_but_reaches_no_other_code_at_the_same_path() {
    let (harness, _) = start().await;
    let [first, second] = ["def a():| q=1| BAD", "def b():| q=2| BAD"].map(content);
    for (branch, text) in [("one", &first), ("two", &second)] {
        let head = harness.commit(branch, &[("a", text)]).await;
        let pull = Scope::Pull(harness.open("bob", branch).await);
        harness.wait_for_scan(pull, &head).await;
    }
    dismiss(&harness, Scope::Pull(1), "a", 3).await;
    assert_eq!(listed(&harness, Scope::Pull(2)).await, ["a:3 open script"]);

    // A squashed commit has no ancestor in the pull request.
    scan(&harness, &[("other", ""), ("a", &format!("\n{first}"))]).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:4 dismissed script"]);
    harness.git(&["mv", "a", "b"]).await;
    let head = harness.commit_here(&[("b", &first)]).await;
    harness.push("main").await;
    harness.wait_for_scan(MAIN, &head).await;
    assert_eq!(listed(&harness, MAIN).await, ["b:3 dismissed script"]);

    scan(&harness, &[("a", &first)]).await;
    assert_eq!(
        listed(&harness, MAIN).await,
        ["a:3 open script", "b:3 dismissed script"]
    );
}

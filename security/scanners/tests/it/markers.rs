//! Comments that ask to ignore a finding.

use domain::audit::Event;
use platform_db::sql;
use review_findings::{DismissReason, Gate, Holder, PushProtection, Scope, Settings, State};
use review_testkit::Harness;

use crate::review_security::push::push;
use crate::review_security::scans::wait_for;
use crate::review_security::{UNSAFE, set_mode, start, token};

/// Returns a file for each kind of marker. `seed` makes its secrets and names unique.
fn marked_files(seed: u64) -> Vec<(String, String)> {
    let behind = |text: &str, marker: &str| format!("{}  # {marker}\n", text.trim_end());
    let texts = [
        behind(UNSAFE, "nosec"),
        behind(UNSAFE, "nosemgrep"),
        UNSAFE.replacen("    cursor", "    # devflow:ignore\n    cursor", 1),
        behind(&token(seed), "gitleaks:allow"),
        behind(&token(seed + 1), "devflow:ignore"),
    ];
    let paths = (seed..).map(|number| format!("file{number}.py"));
    paths.zip(texts).collect()
}

async fn commit_marked(harness: &Harness, seed: u64) -> String {
    let files = marked_files(seed);
    let files = Vec::from_iter(files.iter().map(|(path, text)| (&**path, &**text)));
    harness.commit_here(&files).await
}

async fn states(harness: &Harness, scope: Scope, commit: &str) -> Vec<State> {
    harness.wait_for_scan(scope, commit).await;
    harness
        .stored(scope)
        .await
        .iter()
        .map(|it| it.state)
        .collect()
}

async fn gate(harness: &Harness, number: u64) -> Gate {
    let repository = harness.repository().await;
    let pull = harness.pulls.find(&repository, number).await.unwrap();
    harness
        .findings
        .gate(&repository, &pull.unwrap())
        .await
        .unwrap()
}

async fn audited(harness: &Harness, action: &str) -> u64 {
    let count = sql!(
        "SELECT count(*) FROM audit_events WHERE action = $1",
        action
    );
    harness.findings.db.fetch_one(count).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_writer_passes_the_gate_by_a_dismissal_but_not_by_a_marker() {
    let harness = start().await;
    set_mode(&harness, PushProtection::Block).await;
    let head = commit_marked(&harness, 10).await;
    push(&harness, "project HEAD:refs/heads/topic", true).await;
    assert_eq!(audited(&harness, "push_protection.bypass").await, 2);
    let number = harness.open("bob", "topic").await;
    assert_eq!(
        states(&harness, Scope::Pull(number), &head).await,
        [State::Open; 5]
    );
    assert_eq!(gate(&harness, number).await, Gate::Blocked(5));
    // A stored dismissal would hold for the default branch and for deployments.
    let count = sql!("SELECT count(*) FROM security_dismissals");
    let dismissals: u64 = harness.findings.db.fetch_one(count).await.unwrap();
    assert_eq!(dismissals, 0);

    // A dismissal by a person passes the gate.
    let (repository, stored) = (
        harness.repository().await,
        harness.stored(Scope::Pull(number)).await,
    );
    for finding in &stored {
        let (owner, dismissal) = (repository.owner.id, Some((DismissReason::WontFix, "")));
        let findings = &harness.findings;
        let dismissing = findings.set_dismissal(&repository, finding, owner, dismissal);
        dismissing.await.unwrap();
    }
    assert_eq!(gate(&harness, number).await, Gate::Clear);

    // A reopened finding is not dismissed again by the next scan.
    let reopening =
        harness
            .findings
            .set_dismissal(&repository, &stored[0], repository.owner.id, None);
    reopening.await.unwrap();
    let head = harness.commit_here(&[("README.md", "More\n")]).await;
    harness.push("topic").await;
    harness.wait_for_scan(Scope::Pull(number), &head).await;
    assert_eq!(gate(&harness, number).await, Gate::Blocked(1));
    harness.push("main").await;
    let merged = states(&harness, Scope::DefaultBranch, &head).await;
    assert_eq!(merged.iter().filter(|it| **it == State::Open).count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_markers_of_a_writer_are_dismissals_in_the_default_branch() {
    let harness = start().await;
    let head = commit_marked(&harness, 30).await;
    harness.push("topic").await;
    let number = harness.open("bob", "topic").await;
    harness.wait_for_scan(Scope::Pull(number), &head).await;
    harness.push("main").await;
    assert_eq!(
        states(&harness, Scope::DefaultBranch, &head).await,
        [State::Dismissed; 5]
    );
    assert!(audited(&harness, "finding.dismiss").await >= 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_markers_of_a_reader_dismiss_nothing_even_after_a_merge() {
    let harness = start().await;
    harness.fork("carol").await;
    let head = commit_marked(&harness, 20).await;
    harness
        .git(&["push", "-q", &harness.url("carol"), "HEAD:refs/heads/topic"])
        .await;
    let number = harness.open("carol", "carol:topic").await;
    assert_eq!(
        states(&harness, Scope::Pull(number), &head).await,
        [State::Open; 5]
    );
    assert_eq!(gate(&harness, number).await, Gate::Blocked(5));
    harness.push("main").await;
    assert_eq!(
        states(&harness, Scope::DefaultBranch, &head).await,
        [State::Open; 5]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_search_of_the_whole_history_honours_only_the_markers_of_the_default_branch() {
    let harness = start().await;
    let holder = Holder::Owner(harness.repository().await.owner.id);
    let set_scanning = async |is_on| {
        let settings = Settings {
            scanning: Some(is_on),
            ..Settings::default()
        };
        let event = Event::new("test.edit", "");
        harness
            .findings
            .save_settings(holder, &settings, event)
            .await
            .unwrap();
    };
    set_scanning(false).await;
    let marked = |seed| format!("{}  # gitleaks:allow\n", token(seed).trim_end());
    harness.commit_here(&[("main.py", &marked(1))]).await;
    harness.push("main").await;
    harness.commit_here(&[("topic.py", &marked(2))]).await;
    harness.push("topic").await;
    harness.forge.run_jobs().await;
    // Without a stored scan, the next one searches the whole history.
    let db = &harness.findings.db;
    db.execute(sql!("DELETE FROM security_scans"))
        .await
        .unwrap();
    set_scanning(true).await;
    harness.git(&["reset", "-q", "--hard", "HEAD~"]).await;
    harness.commit_here(&[("README.md", "More\n")]).await;
    harness.push("main").await;
    wait_for(&harness, Scope::DefaultBranch, &["topic.py:1"]).await;
    harness.forge.run_jobs().await;
    let stored = harness.stored(Scope::DefaultBranch).await;
    let mut states = Vec::from_iter(stored.iter().map(|it| (&*it.path, it.state)));
    states.sort_by_key(|it| it.0);
    assert_eq!(
        states,
        [("main.py", State::Dismissed), ("topic.py", State::Open)]
    );
}

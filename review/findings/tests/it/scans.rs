//! Following findings on the default branch.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use domain::audit::Event;
use git_store::View;
use platform_db::{Batch, sql};
use platform_testkit::api::send;
use review_findings::{DismissReason, Holder, Report, ScanStatus, Settings, Target};
use review_testkit::Harness;
use scan_core::{Finding, Severity, TextFile};

use crate::review_findings::{MAIN, finding, listed, scan, start, until};

async fn head_of_main(harness: &Harness) -> Target {
    let repository = harness.repository().await;
    let view = View::open(&harness.findings.state.git, &repository).await;
    let view = Arc::new(view.unwrap());
    Target {
        commit: view.refs().head_id().unwrap(),
        repository,
        view,
        scope: MAIN,
        base: None,
    }
}

/// Records a report of a second source for the head of `main`.
async fn upload(harness: &Harness, findings: Vec<Finding>) {
    let (target, mut report) = (head_of_main(harness).await, Report::default());
    report.findings.extend(findings);
    let recorded = harness.findings.record(&target, "tool", report);
    Box::pin(recorded).await.unwrap();
}

#[tokio::test]
async fn a_finding_is_shared_moved_fixed_and_reopened() {
    let (harness, _) = start().await;
    let first = scan(&harness, &[("a", "BAD\n")]).await;
    let same = finding(&TextFile::new("a", "BAD\n"), 1, Severity::Low);
    upload(&harness, vec![same.clone(), same.clone()]).await;
    scan(&harness, &[("a", "one\n\n    BAD\n")]).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:3 open script+tool"]);
    let moved = harness.stored(MAIN).await.remove(0);
    assert_eq!(moved.severity, Severity::Critical);
    upload(&harness, Vec::new()).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:3 open script"]);

    harness.commit_here(&[("a", "two\nBAD\n")]).await;
    let fix = harness.commit_here(&[("a", "two\ngood\n")]).await;
    let last = harness.commit_here(&[("a", "three\ngood\n")]).await;
    harness.push("main").await;
    harness.wait_for_scan(MAIN, &last).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:3 fixed script"]);
    assert_eq!(harness.stored(MAIN).await[0].fixed_sha, Some(fix));

    scan(&harness, &[("a", "three\nBAD\n")]).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:2 open script"]);
    let again = harness.stored(MAIN).await.remove(0);
    assert_eq!((again.id, again.first_sha), (moved.id, first));
    assert_eq!((again.fixed_sha, again.resolved_at), (None, None));

    // It stays open while any source reports it.
    upload(&harness, vec![same.clone()]).await;
    scan(&harness, &[("a", "good\n")]).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:2 open tool"]);
    assert_eq!(harness.stored(MAIN).await[0].severity, Severity::Low);

    // The first source cannot lower the severity that another one reports.
    let severity = Severity::Critical;
    upload(
        &harness,
        vec![Finding {
            severity,
            ..same.clone()
        }],
    )
    .await;
    scan(&harness, &[("a", "BAD\n")]).await;
    upload(&harness, vec![same]).await;
    assert_eq!(listed(&harness, MAIN).await, ["a:1 open script+tool"]);
    assert_eq!(harness.stored(MAIN).await[0].severity, severity);
}

#[tokio::test]
async fn scans_are_incremental_list_skipped_files_and_survive_a_failure() {
    let (harness, script) = start().await;
    let key = harness.repository().await.key;
    let latest = async || harness.findings.scans(key, MAIN).await.unwrap().remove(0);
    scan(&harness, &[("a", "BAD\n"), ("b", "BAD\n"), ("c", "BAD\n")]).await;
    scan(&harness, &[("b", &"long\n".repeat(30))]).await;
    scan(&harness, &[("c", "good\n")]).await;
    assert_eq!(*script.read.lock().unwrap(), ["c"]);
    let expected = ["a:1 open script", "b:1 open script", "c:1 fixed script"];
    assert_eq!(listed(&harness, MAIN).await, expected);
    assert_eq!(latest().await.skipped[0].to_string(), "b: too large");
    assert_eq!(latest().await.skipped_count, 1);

    script.fails.store(true, Ordering::SeqCst);
    scan(&harness, &[("a", "good\n")]).await;
    until(&harness, async || {
        latest().await.status == ScanStatus::Failed
    })
    .await;
    assert_eq!(latest().await.warnings, ["the script broke"]);
    assert_eq!(listed(&harness, MAIN).await, expected);

    script.fails.store(false, Ordering::SeqCst);
    scan(&harness, &[("b", "good\n")]).await;
    let expected = expected.map(|line| line.replace("open", "fixed"));
    assert_eq!(listed(&harness, MAIN).await, expected);
    let last = latest().await;
    assert_eq!((last.skipped_count, last.warnings.len()), (0, 0));
}

#[tokio::test]
async fn settings_are_inherited_and_a_purge_removes_all_rows() {
    let (harness, script) = start().await;
    let (findings, repository) = (&harness.findings, harness.repository().await);
    let save = async |holder, json| {
        let settings: Settings = serde_json::from_str(json).unwrap();
        let saved = findings.save_settings(holder, &settings, Event::new("test", ""));
        saved.await.unwrap();
        findings.policy(&repository).await.unwrap()
    };
    scan(&harness, &[("a", "good\n")]).await;
    scan(&harness, &[("b", "BAD\n")]).await;
    let of_owner = r#"{"push_protection": "block", "denied_licenses": ["MIT"]}"#;
    let policy = save(Holder::Owner(repository.owner.id), of_owner).await;
    assert_eq!(policy.push_protection.as_str(), "block");
    // The scanner's version has changed, so it reads every file again.
    until(&harness, async || script.read.lock().unwrap().len() == 3).await;
    let own = r#"{"push_protection": "off", "scanning": false}"#;
    let policy = save(Holder::Repository(repository.key), own).await;
    assert_eq!(policy.push_protection.as_str(), "off");
    assert!(!policy.scanning && policy.denied_licenses == ["MIT"]);

    let (stored, alice) = (harness.stored(MAIN).await, repository.owner.id);
    let dismissal = Some((DismissReason::WontFix, ""));
    let dismissed = findings.set_dismissal(&repository, &stored[0], alice, dismissal);
    dismissed.await.unwrap();
    harness.forge.run_jobs().await;
    let target = head_of_main(&harness).await;
    harness.call("alice", "DELETE ", 204).await;
    let repositories = &findings.state.forge.repositories;
    let removed = repositories.removed(repository.key).await.unwrap().unwrap();
    repositories.purge(&removed).await.unwrap();
    harness.forge.run_jobs().await;
    let late = findings.record(&target, "tool", Report::default());
    assert!(Box::pin(late).await.is_err());
    for table in ["scans", "findings", "dismissals", "settings"] {
        let count = format!("SELECT count(*) FROM security_{table} WHERE repository_id <> 0");
        let count: u64 = findings.db.fetch_one(sql!(count)).await.unwrap();
        assert_eq!(count, 0, "{table}");
    }
}

#[tokio::test]
async fn a_sweep_reaches_repositories_beyond_its_first_batch() {
    let (harness, _) = start().await;
    let (findings, db) = (&harness.findings, &harness.findings.db);
    for index in 0..20 {
        let new = serde_json::json!({ "name": format!("r{index}"), "auto_init": index == 19 });
        send(&harness.forge, "alice", "POST /user/repos", new, 201).await;
    }
    let count = "SELECT count(*) FROM security_scans WHERE status = 'completed' AND version <> ''";
    let is_done = async || db.fetch_one::<u64>(sql!(count)).await.unwrap() == 2;
    for _ in 0..2 {
        let mut batch = Batch::from(vec![sql!("UPDATE security_scans SET version = ''")]);
        findings.request_sweep(&mut batch, None).unwrap();
        db.execute(batch).await.unwrap();
        until(&harness, is_done).await;
    }
}

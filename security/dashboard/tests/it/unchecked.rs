//! Files that were not checked: in reports and at the gate.

use std::sync::Arc;

use platform_db::sql;
use platform_jobs::JobError;
use platform_testkit::Browser;
use review_dashboard::DashboardModule;
use review_findings::{Gate, Policy, Report, Scanner, Selection, Target, walk_changes};
use review_testkit::Harness;
use scan_core::SkipReason;
use serde_json::json;

/// A scanner that skips Ruby, shell scripts, sbt's manifests and images.
#[derive(Debug)]
struct Skipper;

#[async_trait::async_trait]
impl Scanner for Skipper {
    fn source(&self) -> &str {
        "skipper"
    }

    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        Ok("1".to_owned())
    }

    async fn scan(&self, target: &Target, _: &Policy) -> Result<Report, JobError> {
        let (range, mut report) = ((target.base, target.commit), Report::default());
        let selection = Selection {
            wanted: |path| {
                [".rb", ".sh", ".sbt", ".png"]
                    .iter()
                    .any(|it| path.ends_with(it))
            },
            max_bytes: 0,
        };
        let walk = target
            .view
            .run(move |it| walk_changes(it, range, selection, drop));
        walk.await?.finish(target, &mut report);
        for file in &mut report.skipped {
            file.reason = match file.path.rsplit('.').next() {
                Some("rb" | "sh") => SkipReason::UnsupportedLanguage,
                Some("sbt") => SkipReason::UnsupportedFormat,
                _ => SkipReason::TooLarge,
            };
        }
        Ok(report)
    }
}

async fn start() -> Harness {
    let harness = Box::pin(Harness::start(|findings, pulls| {
        (
            vec![Arc::new(Skipper)],
            vec![Box::new(DashboardModule::new(findings, pulls))],
        )
    }))
    .await;
    for path in ["old.sbt", "logo.png"] {
        let commit = harness.commit("main", &[(path, "a")]).await;
        harness.wait_for_scan(0.into(), &commit).await;
    }
    harness
}

#[tokio::test]
async fn summaries_reports_and_pages_name_unchecked_files() {
    let harness = start().await;
    let counts = json!({"files": 1, "incomplete_scans": 0, "unscanned_repositories": 0});
    assert_eq!(
        harness.get("/security/summary").await["not_checked"],
        counts
    );
    let report = harness.call("bob", "GET /security/report.csv", 200).await;
    let row = r#""alice/project","","not checked","","","unsupported format","","","","old.sbt""#;
    assert!(report.text().contains(row) && !report.text().contains("logo"));
    let alice = Browser::sign_in(&harness.forge, "alice").await;
    for path in ["/alice/project/security", "/alice/-/security"] {
        assert!(alice.page(path).await.contains("Not checked: 1 file."));
    }
}

#[tokio::test]
async fn changed_files_block_until_they_are_accepted_or_allowed() {
    let harness = start().await;
    let repository = harness.repository().await;
    let gate = async || {
        let pull = harness.pulls.find(&repository, 1).await.unwrap().unwrap();
        harness.findings.gate(&repository, &pull).await.unwrap()
    };
    let push = async |files: &[(&str, &str)]| {
        let head = harness.commit("topic", files).await;
        harness.wait_for_scan(1.into(), &head).await;
        head
    };
    let unchecked = |paths: &str| Gate::Unchecked(paths.split(' ').map(str::to_owned).collect());
    let first = harness
        .commit("topic", &[("photo.png", "b"), ("run.sh", "b")])
        .await;
    harness.open("bob", "topic").await;
    harness.wait_for_scan(1.into(), &first).await;
    assert_eq!(gate().await, Gate::Clear);

    let head = push(&[("a.rb", "c"), ("new.sbt", "d")]).await;
    for (user, commit, comment, status) in [
        ("carol", &head, "Reviewed", 403),
        ("bob", &first, "Reviewed", 422),
        ("bob", &head, " ", 422),
        ("bob", &head, "Reviewed", 204),
    ] {
        assert_eq!(gate().await, unchecked("a.rb new.sbt"));
        let body = json!({"pull": 1, "commit": commit, "comment": comment});
        harness
            .send(user, "POST /security/unchecked/accept", body, status)
            .await;
    }
    let actor = sql!("SELECT actor_name FROM audit_events WHERE action = 'unchecked_files.accept'");
    assert_eq!(
        harness
            .findings
            .db
            .fetch_all::<String>(actor)
            .await
            .unwrap(),
        ["bob"]
    );
    let entries = sql!("SELECT id FROM issue_timeline WHERE change LIKE '%were accepted%'");
    harness.findings.db.fetch_one::<i64>(entries).await.unwrap();
    push(&[("notes.txt", "e")]).await;
    assert_eq!(gate().await, Gate::Clear);

    push(&[("new.sbt", "f")]).await;
    for (setting, expected) in [
        ("allow_languages", unchecked("new.sbt")),
        ("allow", Gate::Clear),
    ] {
        let body = json!({"unchecked_files": setting});
        harness
            .send("alice", "PATCH /security/settings", body, 200)
            .await;
        assert_eq!(gate().await, expected);
    }
}

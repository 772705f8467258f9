//! Tests of the REST routes and pages of findings.

mod api;
mod pages;
mod unchecked;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use git_store::View;
use platform_jobs::JobError;
use review_dashboard::DashboardModule;
use review_findings::{Policy, Report, Scanner, Target};
use review_testkit::Harness;
use scan_core::{Category, Finding, Severity, SkipReason, Skipped};

/// A scanner that finds nothing, skips a file and counts its runs.
#[derive(Debug, Default)]
struct Counter(AtomicU32);

#[async_trait::async_trait]
impl Scanner for Counter {
    fn source(&self) -> &str {
        "counter"
    }

    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        Ok("1".to_owned())
    }

    async fn scan(&self, _: &Target, _: &Policy) -> Result<Report, JobError> {
        Ok(Report {
            warnings: vec![format!("run {}", self.0.fetch_add(1, Ordering::SeqCst))],
            skipped: vec![Skipped::new("logo.png", SkipReason::Binary)],
            ..Report::default()
        })
    }
}

async fn start() -> Harness {
    let harness = Harness::start(|findings, pulls| {
        let module = DashboardModule::new(findings, pulls);
        (vec![Arc::new(Counter::default())], vec![Box::new(module)])
    });
    Box::pin(harness).await
}

/// Returns a finding on the second line of a file.
fn finding(title: &str, category: Category, severity: Severity, path: &str) -> Finding {
    let mut finding = Finding::new(title, category, severity, title).remedy("Use parameters.");
    (finding.path, finding.line, finding.end_line) = (path.to_owned(), 2, 2);
    finding
}

/// Records the report of the source `tool`, for the project or an organisation's repository.
async fn record(harness: &Harness, name: &str, pull: u64, findings: &[Finding]) {
    let (state, (owner, name)) = (&harness.findings.state, name.split_once('/').unwrap());
    let repository = state.forge.repositories.find(owner, name).await;
    let repository = repository.unwrap().unwrap();
    let view = Arc::new(View::open(&state.git, &repository).await.unwrap());
    let target = Target {
        commit: view.refs().head_id().unwrap(),
        repository,
        view,
        scope: pull.into(),
        base: None,
    };
    let mut report = Report::default();
    report.findings.extend_from_slice(findings);
    let recorded = harness.findings.record(&target, "tool", report);
    Box::pin(recorded).await.unwrap();
}

/// Adds three findings to `main` and one to the pull request 1, and returns their ids in that order.
async fn populate(harness: &Harness) -> [String; 4] {
    let code = "import db\ndb.run('<b>' + name)\n";
    let files = [("app.py", code), ("keys.py", "first\nhidden_value\n")];
    let commit = harness.commit("main", &files).await;
    harness.wait_for_scan(0.into(), &commit).await;
    let commit = harness.commit("topic", &[("new.py", code)]).await;
    harness.open("bob", "topic").await;
    harness.wait_for_scan(1.into(), &commit).await;
    let mut findings = [
        finding("=SQL <i>", Category::Code, Severity::Critical, "app.py"),
        finding("Token", Category::Secret, Severity::High, "keys.py"),
        finding("Hash", Category::Code, Severity::Low, "keys.py"),
        finding("Naming", Category::Style, Severity::Info, "app.py"),
    ];
    (findings[0].cwe, findings[0].advisory) = (Some(89), Some("CVE-2026-1".to_owned()));
    record(harness, "alice/project", 0, &findings[..3]).await;
    record(harness, "alice/project", 1, &findings[3..]).await;
    let mut stored = harness.stored(0.into()).await;
    stored.extend(harness.stored(1.into()).await);
    std::array::from_fn(|index| stored[index].id.to_string())
}

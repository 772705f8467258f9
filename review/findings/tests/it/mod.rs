//! Tests of the store, the scan jobs and the merge gate, with a scripted scanner.

mod batches;
mod gate;
mod identity;
mod scans;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use platform_jobs::JobError;
use review_findings::{Policy, Report, Scanner, Scope, Selection, Target, walk_changes};
use review_merge::Merger;
use review_protection::Protection;
use review_reviews::Reviews;
use review_testkit::Harness;
use scan_core::{Category, Finding, Severity, TextFile};

const MAIN: Scope = Scope::DefaultBranch;

/// A scanner that reports every line with `BAD` as critical.
#[derive(Debug, Default)]
struct Script {
    fails: AtomicBool,
    /// The files of its last scan.
    read: Mutex<Vec<String>>,
}

fn finding(file: &TextFile, line: u32, severity: Severity) -> Finding {
    Finding::new("bad", Category::Code, severity, file.line(line).trim()).at(file, line)
}

#[async_trait]
impl Scanner for Script {
    fn source(&self) -> &str {
        "script"
    }

    async fn version(&self, policy: &Policy) -> Result<String, JobError> {
        Ok(format!("{:?}", policy.denied_licenses))
    }

    async fn scan(&self, target: &Target, _: &Policy) -> Result<Report, JobError> {
        if self.fails.load(Ordering::SeqCst) {
            return Err("the script broke".into());
        }
        let (range, wanted, max_bytes) = ((target.base, target.commit), |_: &str| true, 100);
        let walk = target.view.run(move |services| {
            let (mut files, selection) = (Vec::new(), Selection { wanted, max_bytes });
            let walk = walk_changes(services, range, selection, |it| files.extend(it.new))?;
            Ok((walk, files))
        });
        let ((walk, files), mut report) = (walk.await?, Report::default());
        for file in &files {
            let lines = (1..=file.line_count()).filter(|line| file.line(*line).contains("BAD"));
            let findings = lines.map(|line| finding(file, line, Severity::Critical));
            report.findings.extend(findings);
        }
        *self.read.lock().unwrap() = files.into_iter().map(|file| file.path).collect();
        walk.finish(target, &mut report);
        Ok(report)
    }
}

async fn start() -> (Harness, Arc<Script>) {
    let script = Arc::new(Script::default());
    let scanner = Arc::clone(&script);
    let harness = Harness::start(move |findings, pulls| {
        let (reviews, protection) = (Reviews::new(pulls), Protection::new(&findings.state));
        let merger = Merger::new(&reviews, &protection).with_findings(findings);
        (
            vec![scanner.clone()],
            vec![Box::new(reviews), Box::new(protection), Box::new(merger)],
        )
    });
    (Box::pin(harness).await, script)
}

/// Commits files to `main` and waits for their scan. Returns the commit.
async fn scan(harness: &Harness, files: &[(&str, &str)]) -> String {
    let commit = harness.commit("main", files).await;
    harness.wait_for_scan(MAIN, &commit).await;
    commit
}

/// Returns the place, state and sources of each finding.
async fn listed(harness: &Harness, scope: Scope) -> Vec<String> {
    let stored = harness.stored(scope).await.into_iter();
    let lines = stored.map(|it| {
        let (state, sources) = (it.state.as_str(), it.sources.join("+"));
        format!("{}:{} {state} {sources}", it.path, it.line)
    });
    lines.collect()
}

/// Runs jobs until a condition holds.
async fn until(harness: &Harness, condition: impl AsyncFn() -> bool) {
    for _ in 0..6000 {
        harness.forge.run_jobs().await;
        if condition().await {
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the condition never held");
}

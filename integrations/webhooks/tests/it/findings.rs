//! The event of new security findings.

use std::sync::{Arc, OnceLock};

use git_store::View;
use platform_testkit::pulls::Project;
use platform_testkit::{TestForge, manual_clock};
use review_findings::{Config, Findings, Report, ScanModule, Scope, Target};
use review_pulls::Pulls;
use scan_core::{Category, Finding, Severity};
use serde_json::json;
use tracker_core::Tracker;

use crate::integrations_webhooks::sink::Sink;
use crate::integrations_webhooks::{World, modules};

#[tokio::test]
async fn new_findings_of_all_sources_are_delivered_together_and_once() {
    let ((runtime, clock), first) = (manual_clock(), Arc::new(OnceLock::new()));
    let slot = Arc::clone(&first);
    let builder = TestForge::builder().runtime(runtime).modules(move |state| {
        let findings = slot.get_or_init(|| Findings::new(state, Config::default()));
        let (mut all, pulls) = (
            modules(state, "127.0.0.1/32"),
            Pulls::new(&Tracker::new(state)),
        );
        all.push(Box::new(ScanModule::new(findings, &pulls, Vec::new())));
        all
    });
    let forge = Box::pin(builder.start()).await;
    forge.run_jobs().await;
    let world = World {
        project: Project::create(forge).await,
        sink: Sink::start().await,
        clock,
    };
    let without_findings = json!({"events": ["*"], "branch_filter": "none"});
    world
        .hook("/repos/alice/project/hooks", "/b", without_findings)
        .await;
    let options = json!({"events": ["*", "security_findings"], "branch_filter": "none"});
    world
        .hook("/repos/alice/project/hooks", "/a", options)
        .await;
    let (findings, repository) = (first.get().unwrap(), world.repository().await);
    let view = Arc::new(View::open(&findings.state.git, &repository).await.unwrap());
    let target = Target {
        commit: view.refs().head_id().unwrap(),
        repository,
        view,
        scope: Scope::DefaultBranch,
        base: None,
    };
    let scan = async || {
        for (name, severity) in [
            ("a", Severity::Low),
            ("b", Severity::Critical),
            ("c", Severity::Info),
        ] {
            let mut report = Report::default();
            report
                .findings
                .push(Finding::new(name, Category::Code, severity, name));
            findings.record(&target, name, report).await.unwrap();
        }
        world.forge.run_jobs().await;
        world.clock.advance(findings.config.scan_delay);
    };
    scan().await;
    let payload = world.expect(&["security_findings created"]).await.remove(0);
    assert_eq!(payload["total_count"], 2);
    assert_eq!(payload["findings"][0]["severity"], "critical");
    scan().await;
    world.expect(&[]).await;
}

//! The security gate of environments.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ci_engine::{Conclusion, Engine, Job, NewRun, Status, Verdict};
use ci_testkit::{Harness, SHA};
use domain::Slice;
use domain::audit::Event;
use frontend_core::Module;
use platform_db::sql;
use platform_testkit::TestForge;
use platform_testkit::api::call;
use platform_testkit::pulls::Project;
use review_findings::{
    Config, DismissReason, Filter, Findings, Holder, ScanModule, Scope, Settings,
};
use review_pulls::Pulls;
use review_security::{GateModule, SecurityModule};
use tracker_core::Tracker;

use crate::review_security::{UNSAFE, token};

fn modules(engine: &Engine) -> Vec<Box<dyn Module>> {
    let findings = Findings::new(&engine.state, Config::default());
    let (pulls, security) = (
        Pulls::new(&Tracker::new(&engine.state)),
        SecurityModule::new(&findings),
    );
    vec![
        Box::new(pulls.tracker.clone()),
        Box::new(pulls.clone()),
        Box::new(ScanModule::new(&findings, &pulls, security.scanners())),
        Box::new(security),
        Box::new(GateModule::new(engine, &findings, Vec::new())),
    ]
}

/// Starts a forge whose environment `live` refuses high findings, and whose `open` has no rules.
async fn start() -> (Harness, Findings) {
    let h = Box::pin(Harness::start(|_| {}, modules)).await;
    let insert = "INSERT INTO ci_environments (id, repository_id, name, name_key, rules, created, updated) \
                  VALUES (5, $1, 'live', 'live', $2, 0, 0)";
    let insert = sql!(insert, h.repository.key, r#"{"block_on_findings":"high"}"#);
    h.engine.db.execute(insert).await.unwrap();
    let findings = Findings::new(&h.engine.state, Config::default());
    (h, findings)
}

/// Returns a job that deploys a commit, once it has left the gate.
async fn deploy(h: &Harness, environment: &str, commit: &str) -> Job {
    let workflow = format!(
        "on: push\njobs:\n  ship: {{runs-on: linux, environment: {environment}, steps: [run: make]}}"
    );
    let new = NewRun {
        sha: commit.to_owned(),
        ..h.new_run(&workflow)
    };
    let run = h.start_run(new).await;
    for _ in 0..3 {
        h.clock.advance(Duration::from_secs(6));
        h.forge.run_jobs().await;
    }
    h.job(&run, "ship").await
}

#[track_caller]
fn assert_refused(job: &Job, cause: &str) {
    assert_eq!(job.conclusion, Some(Conclusion::Failure), "{job:?}");
    assert!(job.message.contains(cause), "{}", job.message);
}

#[tokio::test]
async fn the_gate_judges_the_deployed_commit_and_respects_dismissals() {
    let (h, findings) = start().await;
    let clean = h.push("alice/app", "main", &[("README", "")]).await;
    let weak = h.push("alice/app", "main", &[("app.py", UNSAFE)]).await;
    let leaky = h
        .push("alice/app", "release", &[("keys.py", &token(1))])
        .await;
    assert_eq!(deploy(&h, "live", &clean).await.status, Status::Queued);
    assert_eq!(deploy(&h, "open", &leaky).await.status, Status::Queued);
    assert_refused(
        &deploy(&h, "live", &weak).await,
        "1 open security finding of at least high",
    );
    let job = deploy(&h, "live", &leaky).await;
    assert_refused(&job, "2 open security findings");
    assert!(!job.message.contains("app.py"));

    let key = h.repository.key;
    let (filter, slice) = (
        Filter::default(),
        Slice {
            limit: 10,
            offset: 0,
        },
    );
    let stored = findings
        .list(key, Scope::DefaultBranch, &filter, slice)
        .await;
    let stored = stored.unwrap().items;
    let injection = stored.iter().find(|it| it.path == "app.py").unwrap();
    let reason = Some((DismissReason::FalsePositive, ""));
    findings
        .set_dismissal(&h.repository, injection, h.alice.id, reason)
        .await
        .unwrap();
    assert_eq!(deploy(&h, "live", &weak).await.status, Status::Queued);
    assert_refused(&deploy(&h, "live", &leaky).await, "1 open");

    let line = format!("GET /repos/alice/app/security/commits/{leaky}");
    let scan = call(&h.forge, "alice", &line, 200).await.json();
    assert_eq!(scan["findings"].as_array().unwrap().len(), 1);
    assert_eq!(scan["findings"][0]["file_path"], "keys.py");
    call(&h.forge, "bob", &line, 404).await;
    call(
        &h.forge,
        "alice",
        "GET /repos/alice/app/security/commits/main",
        404,
    )
    .await;

    // The dismissal follows its file, and does not cover another function with an equal line.
    for (text, cause) in [
        (UNSAFE.to_owned(), "1 open"),
        (UNSAFE.replace("find", "other") + UNSAFE, "2 open"),
    ] {
        std::fs::remove_file(h.forge.path("alice/app").join("app.py")).ok();
        let moved = h.push("alice/app", "main", &[("moved.py", &text)]).await;
        assert_refused(&deploy(&h, "live", &moved).await, cause);
        // The scan of the default branch records the rename. The next version is too different to show it.
        h.clock.advance(Config::default().scan_delay);
        h.forge.run_jobs().await;
    }
}

#[tokio::test]
async fn the_gate_refuses_a_commit_that_cannot_be_scanned() {
    let (h, findings) = start().await;
    let clean = h.push("alice/app", "main", &[("README", "")]).await;
    assert_refused(&deploy(&h, "live", SHA).await, "is incomplete");
    let settings = Settings {
        scanning: Some(false),
        ..Settings::default()
    };
    let saved = findings.save_settings(
        Holder::Owner(h.alice.id),
        &settings,
        Event::new("test.edit", ""),
    );
    saved.await.unwrap();
    assert_refused(&deploy(&h, "live", &clean).await, "scanning is off");
}

#[tokio::test]
async fn no_failed_query_clears_a_commit_with_a_finding() {
    let ((builder, log), slot) = (TestForge::builder().query_log(), Arc::new(OnceLock::new()));
    let first = Arc::clone(&slot);
    let builder = builder.modules(move |state| {
        let config = ci_engine::Config {
            actions_upstream: String::new(),
            ..Default::default()
        };
        let engine = Engine::new(state, config);
        let mut all = modules(first.get_or_init(|| engine.clone()));
        all.insert(0, Box::new(engine));
        all
    });
    let project = Project::create(Box::pin(builder.start()).await).await;
    let commit = project.commit("main", &[("app.py", UNSAFE)]).await;
    let (engine, repository) = (slot.get().unwrap(), project.repository().await);
    let check = async || engine.check_deployment(&repository, &commit, "high").await;
    let scan_and_check = async || {
        let reset = vec![
            sql!("DELETE FROM security_commit_scans"),
            sql!("DELETE FROM jobs"),
        ];
        engine.db.execute(reset).await.unwrap();
        assert_ne!(check().await.ok(), Some(Verdict::Clear));
        project.forge.run_jobs().await;
        check().await.ok()
    };
    log.take();
    assert!(matches!(scan_and_check().await, Some(Verdict::Refused(_))));
    let mut queries = BTreeSet::from_iter(log.take());
    queries.retain(|it| it.contains(" security_"));
    assert!(queries.len() > 5, "{queries:?}");
    for query in queries {
        log.fail(&query, 0);
        assert_ne!(scan_and_check().await, Some(Verdict::Clear), "{query}");
        log.recover();
    }
}

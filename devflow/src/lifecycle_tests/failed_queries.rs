//! Runs guards, events and purges with each of their queries timing out in turn.

use std::sync::Arc;
use std::time::Duration;

use platform_testkit::{QueryLog, TestForge};
use serde::Deserialize;
use storage_node_api::migrations::APPLIED_IN_MODULE;

use super::script::Interpreter;
use super::site::Site;
use super::{assert_none, table};

/// The time after which a failed job or delivery has been retried.
const RETRY_TIME: Duration = Duration::from_secs(60);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Cases {
    setup: String,
    background_queries: Vec<String>,
    guard: Vec<Case>,
    event: Vec<Case>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    #[serde(default)]
    setup: String,
    attempt: String,
    #[serde(default)]
    check: String,
}

async fn start() -> (Cases, Interpreter, Arc<QueryLog>) {
    let cases: Cases = table::read("failed_queries.toml");
    let (builder, log) = TestForge::builder().query_log();
    let mut interpreter = Interpreter::new(Box::pin(Site::start(builder)).await);
    interpreter.run(&cases.setup).await.unwrap();
    interpreter.site.settle().await;
    (cases, interpreter, log)
}

impl Cases {
    /// Takes the logged queries, each with the number of equal ones before it.
    fn queries(&self, log: &QueryLog) -> Vec<(String, usize)> {
        let mut all = log.take();
        all.retain(|sql| !self.background_queries.iter().any(|it| sql.contains(it)));
        let earlier = |index: usize| all[..index].iter().filter(|it| **it == all[index]).count();
        (0..all.len())
            .map(|index| (all[index].clone(), earlier(index)))
            .collect()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_failed_query_opens_a_guard() {
    let (cases, mut interpreter, log) = start().await;
    let mut faults = Vec::new();
    for Case {
        name,
        setup,
        attempt,
        check,
    } in &cases.guard
    {
        let prepared = interpreter.run(setup).await;
        interpreter.site.settle().await;
        log.take();
        if let Err(mismatch) = prepared.and(interpreter.run(attempt).await) {
            faults.push(format!("{name}: {mismatch}"));
            continue;
        }
        let (command, _) = attempt.split_once(" => ").unwrap();
        let queries = cases.queries(&log);
        assert!(!queries.is_empty(), "{name}");
        for (sql, earlier) in queries {
            log.fail(&sql, earlier);
            let has_succeeded = interpreter.run(command).await.is_ok();
            log.recover();
            if has_succeeded && (check.is_empty() || interpreter.run(check).await.is_err()) {
                faults.push(format!("{name}: passed while this failed: {sql}"));
                break;
            }
        }
    }
    assert_none(faults);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_failed_query_drops_an_event() {
    let (cases, mut interpreter, log) = start().await;
    let mut faults = Vec::new();
    for case in &cases.event {
        interpreter.set("round", "control");
        interpreter.run(&case.setup).await.unwrap();
        interpreter.site.settle().await;
        log.take();
        interpreter.run(&case.attempt).await.unwrap();
        interpreter.site.settle().await;
        let queries = cases.queries(&log);
        interpreter.run(&case.check).await.unwrap();
        // Jobs run in any order, so equal queries cannot be told apart.
        for (round, (sql, _)) in queries.iter().filter(|it| it.1 == 0).enumerate() {
            interpreter.set("round", &format!("{round:03}"));
            log.fail(sql, 0);
            let has_succeeded = interpreter.run(&case.attempt).await.is_ok();
            interpreter.site.forge.run_jobs().await;
            log.recover();
            interpreter.site.clock.advance(RETRY_TIME);
            interpreter.site.settle().await;
            if has_succeeded && interpreter.run(&case.check).await.is_err() {
                faults.push(format!("{}: lost while this failed: {sql}", case.name));
            }
        }
    }
    assert_none(faults);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_purge_succeeds_despite_a_failed_query() {
    let (cases, Interpreter { mut site, .. }, log) = start().await;
    // Without the frontend's background work, every logged query is the step's.
    site.forge.stop().await;
    let repository = site
        .forge
        .forge
        .repositories
        .find("acme", "app")
        .await
        .unwrap()
        .unwrap();
    let (mut faults, mut tried) = (Vec::new(), 0);
    for step in site.purge_steps.get().unwrap() {
        // The first call changes what later ones read.
        step.purge(&repository).await.unwrap();
        log.take();
        step.purge(&repository).await.unwrap();
        for (sql, earlier) in cases.queries(&log) {
            for migration_queries in [usize::MAX, 0] {
                log.fail(&sql, earlier);
                log.fail(APPLIED_IN_MODULE, migration_queries);
                if step.purge(&repository).await.is_ok() {
                    faults.push(format!("a purge ignores the failure of {sql}"));
                }
                log.recover();
            }
            tried += 1;
        }
    }
    assert!(tried >= 10, "{tried}");
    assert_none(faults);
}

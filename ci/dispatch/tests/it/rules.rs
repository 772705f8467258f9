//! Jobs that no runner can take, and runners that cannot apply the rules for actions.

use async_trait::async_trait;
use ci_dispatch::limits::{ABSENT_AFTER, OFFLINE_AFTER, POOL_MEMORY};
use ci_dispatch::runners::RunnerScope;
use ci_engine::Conclusion::{Failure, Skipped, Success};
use ci_engine::limits::{QUEUE_CHECK_INTERVAL, QUEUE_TIMEOUT};
use ci_engine::rules::{ActionRules, LabelRules, RuleChange, SITE};
use ci_engine::{CheckMatcher, RequiredChecks, Rerun, Status};
use ci_protocol::runner::{DeclareRequest, RunnerResponse};
use ci_testkit::SHA;
use domain::{DbError, Repository};
use platform_db::{Batch, sql};
use platform_testkit::Request;

use crate::ci_dispatch::{Fixture, workflow};

fn matrix(fail_fast: bool) -> String {
    format!(
        "name: CI\non: push\njobs:
  test:
    strategy: {{fail-fast: {fail_fast}, matrix: {{os: [linux, windows, macos]}}}}
    runs-on: ${{{{ matrix.os }}}}
    steps: [run: make]
  ship: {{needs: test, runs-on: linux, steps: [run: make]}}"
    )
}

async fn set_labels(f: &Fixture, holder: i64, lists: [&str; 3]) {
    let [wait, skip, fail] =
        lists.map(|it| Vec::from_iter(it.split_whitespace().map(str::to_owned)));
    let change = RuleChange::Labels(LabelRules { wait, skip, fail });
    let (engine, mut batch) = (&f.h.engine, Batch::from(change.save(holder)));
    engine.check_queue(&mut batch).unwrap();
    engine.db.execute(batch).await.unwrap();
}

async fn description(f: &Fixture, context: &str) -> String {
    let (statuses, commit) = (&f.h.forge.forge.statuses, SHA.parse().unwrap());
    let all = statuses.latest(f.h.repository.key, &commit).await.unwrap();
    all.into_iter()
        .find(|it| it.context == context)
        .unwrap()
        .description
}

#[tokio::test]
async fn a_missing_runner_is_reported_at_once_and_failed_jobs_run_again_meanwhile() {
    let f = Fixture::start(|_| {}).await;
    f.runner("linux").await;
    let (h, run) = (&f.h, f.h.run(&matrix(false)).await);
    let (windows, status) = (
        h.job(&run, "test (windows)").await,
        "CI / test (windows) (push)",
    );
    assert_eq!(
        windows.message,
        "This repository has no runner with the label windows."
    );
    assert_eq!(description(&f, status).await, windows.message);
    assert_eq!(h.job(&run, "test (linux)").await.message, "");

    h.complete(&run, "test (linux)", Failure).await;
    let run = h.reload(&run).await;
    for which in [Rerun::All, Rerun::Job(windows.id)] {
        h.engine.rerun(&run, which, None).await.unwrap_err();
    }
    h.engine.rerun(&run, Rerun::Failed, None).await.unwrap();
    h.complete(&run, "test (linux)", Success).await;
    let first = h.engine.jobs(run.id, 1).await.unwrap();
    assert_eq!(first[3].result(), Some(Skipped));

    let task = h.take(&run, "test (windows)").await;
    assert_eq!(task.id, windows.id.0);
    assert_eq!(description(&f, status).await, "Queued or running");
    h.finish(&task, Success).await;
    set_labels(&f, h.alice.id.0, ["", "mac*", ""]).await;
    h.complete(&run, "ship", Success).await;
    assert_eq!(h.reload(&run).await.conclusion, Some(Success));
    assert!(description(&f, "CI (push)").await.contains("no runner"));
}

#[tokio::test]
async fn a_waiting_run_advances_only_when_its_runners_or_rules_change() {
    let f = Fixture::start(|_| {}).await;
    let (h, run) = (&f.h, f.h.run(&workflow("desk", 1)).await);
    let after = async |time| {
        h.forge.run_jobs().await;
        h.clock.advance(time);
        h.forge.run_jobs().await;
        h.job(&run, "test").await
    };
    assert!(after(OFFLINE_AFTER).await.message.contains("has no runner"));
    let next = sql!("SELECT min(run_at) FROM jobs WHERE name = 'ci.advance'");
    let next: u64 = h.engine.db.fetch_one(next).await.unwrap();
    assert!(next > h.engine.db.now().plus(QUEUE_TIMEOUT / 2).millis());

    f.runner("desk").await;
    assert_eq!(after(QUEUE_CHECK_INTERVAL).await.message, "");
    assert!(after(OFFLINE_AFTER).await.message.contains("offline"));

    let other = h.run(&workflow("mac", 1)).await;
    assert!(h.job(&other, "test").await.lacks_runner());
    set_labels(&f, SITE, ["", "", "*"]).await;
    assert_eq!(h.job(&other, "test").await.conclusion, Some(Failure));
    assert_eq!(h.job(&run, "test").await.status, Status::Queued);
}

#[derive(Debug)]
struct RequireMacos;

#[async_trait]
impl RequiredChecks for RequireMacos {
    async fn matcher(&self, _: &Repository) -> Result<CheckMatcher, DbError> {
        Ok(Box::new(|context: &str, _: &str| {
            context == "CI / test (macos) (push)"
        }))
    }
}

#[tokio::test]
async fn a_required_check_fails_instead_of_being_skipped_and_cancels_nothing() {
    let f = Fixture::start(|_| {}).await;
    f.runner("linux").await;
    f.h.engine.set_required_checks(RequireMacos);
    set_labels(&f, SITE, ["", "*", ""]).await;
    let jobs = f.h.jobs(&f.h.run(&matrix(true)).await).await;
    let results = Vec::from_iter(jobs.iter().map(|it| it.conclusion));
    assert_eq!(results, [None, Some(Skipped), Some(Failure), None]);
    assert!(jobs[2].message.contains("required check"));
    set_labels(&f, f.h.repository.key.0, ["windows", "", ""]).await;
    assert!(f.h.jobs(&f.h.run(&matrix(true)).await).await[1].lacks_runner());
}

#[tokio::test]
async fn a_required_check_fails_if_a_rule_skips_a_job_that_it_needs() {
    let f = Fixture::start(|_| {}).await;
    f.runner("linux").await;
    f.h.engine.set_required_checks(RequireMacos);
    set_labels(&f, SITE, ["", "*", ""]).await;
    let text = "name: CI\non: push\njobs:
  build: {runs-on: macos, steps: [run: make]}
  pack: {needs: build, runs-on: linux, steps: [run: make]}
  test: {name: test (macos), needs: pack, runs-on: linux, steps: [run: make]}";
    let jobs = f.h.jobs(&f.h.run(text).await).await;
    let results = Vec::from_iter(jobs.iter().map(|it| it.conclusion));
    assert_eq!(results, [Some(Skipped), Some(Skipped), Some(Failure)]);
    let status = description(&f, "CI / test (macos) (push)").await;
    assert!(status.contains("lack of a runner"), "{status}");
}

#[tokio::test]
async fn jobs_wait_for_offline_and_autoscaled_runners_that_they_may_use() {
    let f = Fixture::start(|_| {}).await;
    let (h, site, runners) = (&f.h, RunnerScope::Instance, &f.dispatch.runners);
    set_labels(&f, SITE, ["", "", "*"]).await;
    f.runner("desk").await;
    let token = f.token(site, None).await;
    let once = f.register(&token, "once", true).await.unwrap();
    let once = runners.get(site, once.id()).await.unwrap();
    runners.delete(&once, Batch::new()).await.unwrap();
    let poll = Request::get("/api/actions/queue?labels=pod");
    let poll = poll.header("Authorization", &format!("Bearer {token}"));
    assert_eq!(h.forge.send(poll).await.status, 200);
    let closed = f.group(site, "closed", Some(Vec::new())).await.unwrap();
    for (scope, group) in [(site, Some(closed)), (RunnerScope::Owner(h.bob.id), None)] {
        let token = f.token(scope, group).await;
        f.register(&token, "other", true).await.unwrap();
    }
    for (time, waiting, failing) in [
        (OFFLINE_AFTER, "desk", "other [desk,pod]"),
        (ABSENT_AFTER, "once pod", "desk"),
        (POOL_MEMORY, "", "pod"),
    ] {
        h.forge.run_jobs().await;
        h.clock.advance(time);
        for (labels, status) in [(waiting, Status::Queued), (failing, Status::Completed)] {
            for label in labels.split_whitespace() {
                let job = h.job(&h.run(&workflow(label, 1)).await, "test").await;
                assert_eq!(job.status, status, "{label}");
                assert_eq!(
                    job.message.contains("offline"),
                    labels == "desk" && status == Status::Queued
                );
            }
        }
    }
}

#[tokio::test]
async fn actions_run_only_on_runners_that_apply_the_present_rules() {
    let f = Fixture::start(|_| {}).await;
    let (h, runner) = (&f.h, f.runner("x").await);
    for (version, blocked, allow_unchecked_runners, refusal) in [
        ("v0.2", "c/d", false, "cannot apply the site's rules"),
        ("v0.2", "c/d", true, ""),
        ("devflow 1+policy", "c/d", false, ""),
        ("devflow 1+policy", "a/b", false, "is blocked"),
    ] {
        let declare = DeclareRequest {
            version: version.to_owned(),
            labels: vec!["x".to_owned()],
        };
        let _: RunnerResponse = runner.call("Declare", &declare).await.unwrap();
        let run = h
            .run(&workflow("x", 1).replace("run: make", "uses: a/b@v1"))
            .await;
        let rules = ActionRules {
            blocked: vec![blocked.to_owned()],
            allow_unchecked_runners,
            ..ActionRules::default()
        };
        let save = RuleChange::Actions(rules).save(SITE);
        h.engine.db.execute(save).await.unwrap();
        assert_eq!(runner.poll().await.is_some(), refusal.is_empty());
        assert!(h.job(&run, "test").await.message.contains(refusal));
    }
}

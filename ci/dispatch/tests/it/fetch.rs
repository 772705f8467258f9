use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ci_dispatch::runners::{RunnerChange, RunnerScope};
use ci_engine::{Conclusion, Policy, Scope, Status};
use ci_protocol::runner::TaskResult;
use ci_protocol::{SERVICE_PATH, TOKEN_HEADER, UUID_HEADER};
use ci_testkit::context;
use frontend_core::Module;
use futures_util::poll;
use platform_db::Batch;
use platform_testkit::Request;
use tokio::task::JoinSet;
use tower::ServiceExt;

use crate::ci_dispatch::{Fixture, metric, until, workflow};

#[tokio::test]
async fn a_runner_gets_the_jobs_of_its_scope_labels_and_group() {
    let f = Fixture::start(|_| {}).await;
    let (alice, app) = (RunnerScope::Owner(f.h.alice.id), f.h.repository.key);
    let other = ci_testkit::create_repository(&f.h.forge, &f.h.alice, "other", true)
        .await
        .key;
    let mut groups = Vec::new();
    for (name, repositories) in [
        ("Fast", None),
        ("App", Some(vec![app])),
        ("Other", Some(vec![other])),
    ] {
        groups.push(Some(f.group(alice, name, repositories).await.unwrap()));
    }
    let cases = [
        (
            RunnerScope::Instance,
            None,
            "A:docker://node:22,x",
            "a",
            true,
        ),
        (RunnerScope::Instance, None, "b", "[b, gpu]", false),
        (alice, None, "c,d", "[D, c]", true),
        (RunnerScope::Owner(f.h.bob.id), None, "e", "e", false),
        (
            RunnerScope::Repository(app),
            None,
            "f",
            "{group: Default, labels: f}",
            true,
        ),
        (RunnerScope::Repository(other), None, "g", "g", false),
        (alice, groups[0], "h", "{group: fast}", true),
        (alice, groups[1], "i", "i", true),
        (alice, groups[2], "j", "j", false),
        (alice, groups[0], "k", "{group: app, labels: k}", false),
        (alice, None, "l", "{group: fast, labels: l}", false),
    ];
    for (scope, group, labels, runs_on, is_match) in cases {
        let job = f.h.job(&f.h.run(&workflow(runs_on, 1)).await, "test").await;
        let token = f.token(scope, group).await;
        let list = Request::get(&format!("/api/actions/queue?labels={labels}"));
        let list =
            f.h.forge
                .send(list.header("Authorization", &format!("Bearer {token}")))
                .await;
        let jobs = Vec::from_iter(
            is_match.then(|| serde_json::json!({"id": job.id, "labels": job.labels.0})),
        );
        assert_eq!(list.json(), serde_json::json!({"jobs": jobs}), "{runs_on}");
        let task = f
            .register(&token, labels, false)
            .await
            .unwrap()
            .poll()
            .await;
        assert_eq!(
            task.map(|task| task.id),
            is_match.then_some(job.id.0),
            "{runs_on}"
        );
    }
    assert_eq!(
        f.h.forge.get("/api/actions/queue?labels=a").await.status,
        401
    );
}

#[tokio::test]
async fn jobs_start_by_priority_and_age_behind_any_number_of_others() {
    let f = Fixture::start(|_| {}).await;
    let mut runs = Vec::new();
    for (runs_on, count, priority) in [
        ("windows", 130, 9),
        ("linux", 1, 0),
        ("linux", 1, 5),
        ("linux", 1, 0),
    ] {
        let policy = Policy {
            priority: Some(priority),
            ..Policy::default()
        };
        f.h.engine
            .db
            .execute(policy.save(Scope::Owner(f.h.alice.id)))
            .await
            .unwrap();
        runs.push(f.h.run(&workflow(runs_on, count)).await.id.to_string());
    }
    let runner = f.runner("linux").await;
    for index in [2, 1, 3] {
        let task = runner.poll().await.unwrap();
        assert_eq!(
            [context(&task, "run_id"), context(&task, "server_url")],
            [&runs[index], "http://forge.example"]
        );
    }
    assert_eq!(runner.fetch_within(800).await, Ok(None));
    until(async || {
        f.dispatch.flush().await;
        [
            "ci_jobs_queued",
            "ci_jobs_running",
            "ci_runners_online",
            "ci_runners_busy",
        ]
        .map(|it| f.metric(it))
            == [130, 3, 1, 1]
    })
    .await;
}

#[tokio::test]
async fn a_job_outlives_requests_that_cannot_deliver_it() {
    let f = Fixture::start(|_| {}).await;
    let (leaving, staying) = (f.runner("linux").await, f.runner("linux").await);
    // The test polls these requests itself, so that it decides how far they get.
    let routes = f
        .dispatch
        .protocol_routes()
        .with_state(Arc::clone(&f.h.engine.state));
    let new_call = || {
        let request = http::Request::post(format!("{SERVICE_PATH}/FetchTask"))
            .header(UUID_HEADER, &leaving.runner.uuid)
            .header(TOKEN_HEADER, &leaving.runner.token)
            .header("content-type", "application/proto")
            .header("connect-timeout-ms", "60000");
        let request = request.body(axum::body::Body::empty()).unwrap();
        Box::pin(routes.clone().oneshot(request))
    };
    for case in [
        "dropped with an offer",
        "dropped during the claim",
        "disabled while waiting",
    ] {
        let (mut call, offers) = (new_call(), f.metric("ci_job_offers_total"));
        until(async || poll!(&mut call).is_pending() && f.metric("ci_runners_waiting") == 1).await;
        let job = f.h.job(&f.h.run(&workflow("linux", 1)).await, "test").await;
        until(async || f.metric("ci_job_offers_total") > offers).await;
        if case == "disabled while waiting" {
            let runner = f
                .dispatch
                .runners
                .get(RunnerScope::Instance, leaving.id())
                .await
                .unwrap();
            let change = RunnerChange {
                is_disabled: Some(true),
                group: None,
            };
            f.dispatch
                .runners
                .update(&runner, change, Batch::new())
                .await
                .unwrap();
            let call = tokio::spawn(call);
            assert_eq!(staying.fetch().await.id, job.id.0, "{case}");
            f.dispatch.close();
            assert!([200, 503].contains(&call.await.unwrap().unwrap().status().as_u16()));
        } else {
            assert!(case == "dropped with an offer" || poll!(&mut call).is_pending());
            drop(call);
            assert_eq!(staying.fetch().await.id, job.id.0, "{case}");
        }
    }
    assert_eq!(
        staying.fetch_within(60_000).await.unwrap_err(),
        "503 unavailable"
    );
}

#[tokio::test]
async fn an_ephemeral_runner_gets_one_job_and_is_deleted() {
    let f = Fixture::start(|_| {}).await;
    let token = f.token(RunnerScope::Instance, None).await;
    let register = async || f.register(&token, "linux", true).await.unwrap();
    let (runner, forced, lost, permanent) = (
        register().await,
        register().await,
        register().await,
        f.runner("mac").await,
    );
    let run = f.h.run(&workflow("linux", 3)).await;
    let (first, second) = tokio::join!(runner.poll(), runner.poll());
    let task = first.xor(second).unwrap();
    assert_eq!(runner.poll().await, None);
    assert_eq!(
        runner.update(&task, TaskResult::Success).await,
        Ok(TaskResult::Success)
    );
    assert_eq!(
        runner.fetch_within(1).await.unwrap_err(),
        "401 unauthenticated"
    );

    forced.poll().await.unwrap();
    f.h.engine.cancel_run(&run, "Stopped.", true).await.unwrap();
    assert_eq!(f.h.reload(&run).await.status, Status::Completed);
    assert_eq!(
        forced.fetch_within(1).await.unwrap_err(),
        "401 unauthenticated"
    );

    f.h.clock.advance(Duration::from_secs(3 * 60 * 60));
    f.h.forge.run_jobs().await;
    assert_eq!(
        lost.fetch_within(1).await.unwrap_err(),
        "401 unauthenticated"
    );
    assert_eq!(permanent.poll().await, None);
}

/// Queues jobs for idle runners on two frontends.
async fn each_job_runs_once(runners: usize, runs: usize, jobs_per_run: usize) {
    let f = Fixture::start(|_| {}).await;
    let second = f.h.forge.add_frontend("second").await;
    let total = |name: &str| f.metric(name) + metric(&second.frontend.metrics(), name);
    let (done, mut tasks) = (Arc::new(Mutex::new(Vec::new())), JoinSet::<()>::new());
    for index in 0..runners {
        let (mut runner, done) = (f.runner("linux").await, Arc::clone(&done));
        runner.address = [runner.address, second.http][index % 2];
        tasks.spawn(async move {
            loop {
                let task = runner.fetch().await;
                runner.update(&task, TaskResult::Success).await.unwrap();
                done.lock().unwrap().push(task.id);
            }
        });
    }
    let mut started = Vec::new();
    for (count, repetitions) in [(1, 1), (jobs_per_run, runs)] {
        until(async || total("ci_runners_waiting") == runners).await;
        for _ in 0..repetitions {
            started.push((f.h.run(&workflow("linux", count)).await, count));
        }
        let expected: usize = started.iter().map(|it| it.1).sum();
        until(async || {
            assert!(tasks.try_join_next().is_none(), "a runner failed");
            done.lock().unwrap().len() >= expected
        })
        .await;
        // Each frontend offers a job to one runner, and again if that request has just ended.
        assert!(total("ci_job_offers_total") <= 3 * expected + 1);
    }
    let mut queued = BTreeSet::new();
    for (run, _) in &started {
        assert_eq!(f.h.reload(run).await.conclusion, Some(Conclusion::Success));
        queued.extend(f.h.jobs(run).await.iter().map(|job| job.id.0));
    }
    let mut done = done.lock().unwrap().clone();
    done.sort_unstable();
    assert_eq!(done, Vec::from_iter(queued));
}

#[tokio::test]
async fn some_jobs_run_once_each() {
    Box::pin(each_job_runs_once(12, 2, 15)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: runs 1,000 jobs on 100 runners"]
async fn a_thousand_jobs_run_once_each() {
    Box::pin(each_job_runs_once(100, 20, 50)).await;
}

#[tokio::test]
async fn an_owner_at_its_limit_of_running_jobs_does_not_hold_up_others() {
    let f = Fixture::start(|config| config.max_running_jobs = 2).await;
    let run = f.h.run(&workflow("linux", 3)).await;
    let other = ci_testkit::create_repository(&f.h.forge, &f.h.bob, "other", true).await;
    let later =
        f.h.engine
            .start_run(&other, f.h.new_run(&workflow("linux", 1)));
    Box::pin(later).await.unwrap();
    f.h.forge.run_jobs().await;
    let runner = f.runner("linux").await;
    let mut tasks = Vec::new();
    for repository in ["alice/app", "alice/app", "bob/other"] {
        let task = runner.poll().await.unwrap();
        assert_eq!(context(&task, "repository"), repository);
        tasks.push(task);
    }
    assert_eq!(runner.poll().await, None);

    // The claim itself is guarded, in case another frontend has read the queue earlier.
    let jobs = f.h.jobs(&run).await;
    let queued = jobs.iter().find(|job| job.status == Status::Queued);
    let assignee = ci_engine::Assignee {
        id: 1,
        name: "late",
        server_url: "http://forge.example",
    };
    let claim = f.h.engine.assign(queued.unwrap(), assignee, Batch::new());
    assert_eq!(Box::pin(claim).await.unwrap(), None);
    runner.update(&tasks[0], TaskResult::Success).await.unwrap();
    assert_eq!(
        context(&runner.poll().await.unwrap(), "repository"),
        "alice/app"
    );
}
